/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.state.ApiError;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The outcome of a command. Results hold copies, so they can be passed to any thread. {@code revision} is always the
 * store's revision after the command.
 */
public sealed interface Result {

    /** Returns the bytes that the result holds of the {@link ResponseBudget}. */
    default long reservedBytes() {
        return 0;
    }

    /** Returns the error of a failed command, otherwise null. */
    default @Nullable ApiError errorOrNull() {
        return this instanceof Failed failed ? failed.error() : null;
    }

    /** Closes the resources of a result that is not delivered. */
    default void discard() {
        // most results have none
    }

    /** The command succeeded and returns no data, or its response is not needed. */
    record Ok(long revision) implements Result {}

    /** A put, with the encoded KeyValue that it replaced if that was requested and existed. */
    record Put(long revision, byte @Nullable [] previous, long reservedBytes) implements Result {
        public Put(long revision, byte @Nullable [] previous) {
            this(revision, previous, 0);
        }
    }

    /** A range delete, with the encoded KeyValues that it deleted, in key order, if they were requested. */
    record Deleted(long revision, long deleted, List<byte[]> previous, long reservedBytes) implements Result {}

    /** A transaction. The response has no outer header. */
    record Txn(long revision, TxnResponse response, long reservedBytes) implements Result {}

    /** The result of a put, delete or transaction with a large response. The receiver owns {@code response}. */
    record Deferred(long revision, DeferredResponse response, long reservedBytes) implements Result {
        @Override
        public void discard() {
            response.close();
        }
    }

    record Compacted(long revision) implements Result {}

    /** A membership change, with all members after it, sorted by ID. */
    record MembersChanged(List<Member> members) implements Result {}

    /** An alarm request, with the alarms that it listed, activated or deactivated. */
    record Alarms(long revision, List<AlarmMember> alarms) implements Result {}

    /** A lease command. {@code ttlSeconds} is 0 unless a lease was granted. */
    record Leased(long revision, long ttlSeconds) implements Result {}

    /**
     * A successful login.
     *
     * @param authRevision the auth revision at which the login was applied
     * @param token the token that all members store; empty if they store none
     */
    record LoggedIn(long revision, long authRevision, String token) implements Result {
        /** Omits the token, which is a secret. */
        @Override
        public String toString() {
            return "LoggedIn[revision=" + revision + ", authRevision=" + authRevision + "]";
        }
    }

    /** The command changed nothing, except that a lease with millions of keys may have lost some of them. */
    record Failed(ApiError error) implements Result {}
}
