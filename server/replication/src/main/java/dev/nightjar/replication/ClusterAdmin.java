/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.replication.membership.MemberStatusCollector;
import dev.nightjar.replication.membership.MembershipRequests;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.MemberChange;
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
        ApiError error = membership.submitAutomatic(change).join().errorOrNull();
        if (error == null) {
            observer.onMembershipChanged(change);
        }
        return error;
    }
}
