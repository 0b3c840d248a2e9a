/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Runs the shell blocks of the guides as they are written. */
@NullMarked
package dev.nightjar.integration.manual.guide;

import org.jspecify.annotations.NullMarked;
