/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Builds the contents of {@code nightjar-runtime}. This code runs during the build and is not published. */
@NullMarked
package dev.nightjar.runtime;

import org.jspecify.annotations.NullMarked;
