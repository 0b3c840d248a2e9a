/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The replicated cluster state: members, removed members, alarms, epochs and the cluster version. The apply thread
 * writes it, and any thread may read an immutable view.
 *
 * <p>Start at {@link dev.nightjar.state.cluster.MemberRegistry}. Depends on {@code mvcc} and the API messages.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.state.cluster;
