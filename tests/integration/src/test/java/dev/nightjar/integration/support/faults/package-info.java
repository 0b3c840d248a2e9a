/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Clusters with injected faults, and clients that record what they observe. Start with {@code ClusterRound}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.support.faults;
