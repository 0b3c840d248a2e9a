/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Consistency checks under random kills, partitions, disk faults and membership changes. Start with {@code
 * ClusterRound} for clusters and {@code KillTest} for a single server.
 */
@NullMarked
package dev.nightjar.integration.fault.injection;

import org.jspecify.annotations.NullMarked;
