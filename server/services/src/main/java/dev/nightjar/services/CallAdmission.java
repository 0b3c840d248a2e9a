/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.state.ApiError;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.memory.ConnectionAccount;
import dev.nightjar.wire.memory.StreamReservation;
import dev.nightjar.wire.memory.StreamReservation.Admission;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Admits the calls of one method to the server's long-lived memory. The first call of a connection also admits the
 * connection. Immutable; its methods run on the call's event loop.
 *
 * @param longLived whether a call may last until its client ends it
 * @param essential whether it is served even if its connection cannot be admitted
 */
record CallAdmission(boolean longLived, boolean essential) {
    /** With the methods for root and for anyone, these keep leases alive and let an operator repair a full member. */
    private static final Set<String> ESSENTIAL_METHODS = Set.of(
            "Authenticate",
            "LeaseKeepAlive",
            "LeaseRevoke",
            "LeaseLeases",
            "LeaseTimeToLive",
            "Unlock",
            "Resign",
            "Range",
            "RangeStream",
            "DeleteRange",
            "Compact",
            "Status",
            "MemberList",
            "Alarm");

    static CallAdmission of(MethodDescriptor<?, ?> method, AccessPolicy policy) {
        boolean streaming =
                !method.getType().serverSendsOneMessage() && !"RangeStream".equals(method.getBareMethodName());
        return new CallAdmission(
                streaming || policy == AccessPolicy.LOCK_WITH_LEASE,
                !policy.isForUsers() || ESSENTIAL_METHODS.contains(method.getBareMethodName()));
    }

    /** @param finish ends the call if it is evicted later */
    Verdict admit(RawCall call, Runnable retry, Consumer<Status> finish) {
        ConnectionAccount connection = call.memory().connection();
        if (!connection.isAuthenticated() || (connection.isAdmitted() && !longLived)) {
            return Verdict.PASS;
        }
        Admission admission = admit(call, 0, essential ? null : retry, finish);
        if (admission == Admission.GRANTED || essential) {
            return Verdict.PASS;
        }
        ApiError error = longLived ? ApiError.NO_MEMORY_FOR_STREAM : ApiError.NO_MEMORY_FOR_CONNECTION;
        return admission == Admission.WAITING ? Verdict.WAIT : new Verdict.Reject(Statuses.status(error));
    }

    /** Also asks for the memory of a watcher; see {@link StreamReservation#admit}. */
    Admission admit(RawCall call, long bytes, @Nullable Runnable retry, Consumer<Status> finish) {
        StreamReservation stream = call.memory().stream();
        stream.onEvicted(() -> finish.accept(Statuses.status(ApiError.NO_MEMORY_FOR_STREAM)));
        return stream.admit(longLived, bytes, retry);
    }
}
