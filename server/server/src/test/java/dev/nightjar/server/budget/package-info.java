/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Tests of the resource budget. */
@NullMarked
package dev.nightjar.server.budget;

import org.jspecify.annotations.NullMarked;
