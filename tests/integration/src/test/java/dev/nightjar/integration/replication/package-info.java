/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Consistency and availability of a cluster during faults. Start with {@code ThreeMemberClusterTest}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.replication;
