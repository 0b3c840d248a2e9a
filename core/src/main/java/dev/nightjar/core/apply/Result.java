/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import dev.nightjar.api.etcdserverpb.AlarmMember;
import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.api.etcdserverpb.TxnResponse;
import dev.nightjar.core.ApiError;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What became of a command. Immutable, holds copies, so it may go to any thread. */
public sealed interface Result {

    /** What the result's copies of key-values hold of the {@link ResponseBudget} until they are given back. */
    default long heldBytes() {
        return 0;
    }

    /** The result is not wanted any more, and has not been given to anybody. */
    default void drop() {
        // most results hold nothing but memory
    }

    /**
     * A put was stored.
     *
     * @param revision the revision it made
     * @param previous the encoded KeyValue before it, if asked for and if there was one
     */
    record Put(long revision, byte @Nullable [] previous, long heldBytes) implements Result {
        /** Without copies, or with some that are not counted. */
        public Put(long revision, byte @Nullable [] previous) {
            this(revision, previous, 0);
        }
    }

    /**
     * A range was deleted.
     *
     * @param revision the store's revision afterwards
     * @param deleted number of keys
     * @param previous their encoded KeyValues in key order, empty if not asked for
     */
    record Deleted(long revision, long deleted, List<byte[]> previous, long heldBytes) implements Result {
        /** Without copies, or with some that are not counted. */
        public Deleted(long revision, long deleted, List<byte[]> previous) {
            this(revision, deleted, previous, 0);
        }
    }

    /**
     * A transaction was executed.
     *
     * @param revision the store's revision afterwards
     * @param response the answer without its outer header
     */
    record Txn(long revision, TxnResponse response, long heldBytes) implements Result {
        /** Without copies, or with some that are not counted. */
        public Txn(long revision, TxnResponse response) {
            this(revision, response, 0);
        }
    }

    /**
     * A put, a delete or a transaction was carried out; most of its answer is still to be read.
     *
     * @param revision the store's revision afterwards
     * @param answer taken over by whoever gets the result
     */
    record Deferred(long revision, LongAnswer answer, long heldBytes) implements Result {
        @Override
        public void drop() {
            answer.close();
        }
    }

    /** The command was carried out, and nobody waits for its answer; {@code revision} is the store's. */
    record Unanswered(long revision) implements Result {}

    /** The history below a revision was given up; {@code revision} is the store's. */
    record Compacted(long revision) implements Result {}

    /** A member's attributes were stored; {@code revision} is the store's. */
    record MemberStored(long revision) implements Result {}

    /** A member came, changed or went; {@code members} are all that there are now, ascending by id. */
    record MembersChanged(List<Member> members) implements Result {}

    /**
     * An alarm request was carried out.
     *
     * @param revision the store's revision
     * @param alarms the alarms that it is about
     */
    record Alarms(long revision, List<AlarmMember> alarms) implements Result {}

    /**
     * A command about leases was carried out.
     *
     * @param revision the store's revision
     * @param ttlSeconds what a renewal of a new lease gives, otherwise 0
     */
    record Leased(long revision, long ttlSeconds) implements Result {}

    /**
     * Renewals were recorded.
     *
     * @param ttlSeconds the TTL of each lease, in the order of the command; 0 for a lease that did not exist
     */
    record Renewed(long[] ttlSeconds) implements Result {}

    /**
     * A downgrade was begun or taken back.
     *
     * @param revision the store's revision
     */
    record VersionSet(long revision) implements Result {}

    /** Users or roles were changed; {@code revision} is the store's. */
    record AuthChanged(long revision) implements Result {}

    /**
     * A user logged in.
     *
     * @param revision the store's revision
     * @param authRevision that of users and roles; the password was right if it was compared at this one
     * @param token what all members know, empty if they need not
     */
    record LoggedIn(long revision, long authRevision, String token) implements Result {
        /** Without the token, which is a secret. */
        @Override
        public String toString() {
            return "LoggedIn[revision=" + revision + ", authRevision=" + authRevision + "]";
        }
    }

    /** The command changed nothing, except that a lease with millions of keys may have lost a part of them. */
    record Failed(ApiError error) implements Result {}
}
