/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Finds the limits of a server in a given memory. Start with {@link dev.nightjar.bench.capacity.CapacityScenario}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.bench.capacity;
