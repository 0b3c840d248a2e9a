/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Tests of multi-member behaviour: discovery, joining, learners, failover, and leases and watches across leader
 * changes. Start with {@code ThreeMemberClusterTest}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.cluster;
