/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.api.v1.MemberStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.apply.MemberChange;
import dev.nightjar.core.apply.Result;
import dev.nightjar.server.node.membership.MemberStatusCollector;
import dev.nightjar.server.peer.PeerNetwork;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** Changes the membership and reports on the other members. Thread-safe. */
public interface ClusterAdmin {
    /** Changes the membership; completes once the change has taken effect, or with {@link Result.Failed}. */
    CompletableFuture<Result> changeMembers(MemberChange change);

    /** See {@link PeerNetwork#connectedSinceNanos}. */
    long connectedSinceNanos(MemberId member);

    /** See {@link MemberStatusCollector#collect}. */
    CompletableFuture<Map<MemberId, MemberStatus>> memberStatuses();
}
