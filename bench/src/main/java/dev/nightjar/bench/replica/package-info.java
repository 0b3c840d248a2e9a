/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The cost and the capacity of read replicas. Start at {@link dev.nightjar.bench.replica.ReplicaScenario}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.bench.replica;
