/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.MemberChange;
import dev.nightjar.server.node.membership.MemberStatusCollector;
import dev.nightjar.server.node.membership.MembershipRequests;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/** What changes the membership and reports on the other members. */
public record ClusterAdmin(
        MembershipRequests membership,
        MemberStatusCollector statuses,
        ToLongFunction<MemberId> connectedSinceNanos,
        AutomaticActionObserver observer) {

    /** Makes a change that no client has requested. Blocks, and returns the error or null. */
    public @Nullable ApiError changeAutomatically(MemberChange change) {
        ApiError error = membership.submit(change).join().errorOrNull();
        if (error == null) {
            observer.onMembershipChanged(change);
        }
        return error;
    }
}
