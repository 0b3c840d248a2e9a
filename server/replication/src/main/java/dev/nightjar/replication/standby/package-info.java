/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Connects the standby module to a member. */
@NullMarked
package dev.nightjar.replication.standby;

import org.jspecify.annotations.NullMarked;
