/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Measures the memory of a server process, and detects leaks. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.support.memory;
