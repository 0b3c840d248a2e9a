/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Membership changes. There are two lists of members: the replicated {@link dev.nightjar.state.cluster.MemberRegistry},
 * which clients see, and JRaft's configuration, which decides who votes.
 *
 * <p>Start at {@link dev.nightjar.replication.membership.MembershipRequests};
 * {@link dev.nightjar.replication.membership.MembershipReconciler} keeps the two lists consistent. Depends on
 * {@code replication.proposal} and {@code bootstrap.datadir}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.replication.membership;
