/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The rules of the architecture, and a check for unused settings. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.layering;
