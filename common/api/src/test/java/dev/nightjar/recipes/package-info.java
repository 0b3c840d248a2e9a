/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Tests of sessions, without a server. */
@NullMarked
package dev.nightjar.recipes;

import org.jspecify.annotations.NullMarked;
