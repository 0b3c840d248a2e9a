/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.v1.SourceAddress;
import java.util.List;

/** How an {@link StandbyAction.Operation} has ended. */
public sealed interface OperationResult {

    enum Done implements OperationResult {
        COMPLETE,
        INCOMPLETE;

        public static Done of(boolean complete) {
            return complete ? COMPLETE : INCOMPLETE;
        }
    }

    /** @param message for operators */
    record Failed(FailureKind kind, String message) implements OperationResult {

        public static Failed diverged(String reason) {
            return new Failed(
                    FailureKind.DIVERGED, "the source was restored, emptied or replaced, or is corrupt: " + reason);
        }

        public static Failed wentBack(long from, long to) {
            return diverged("its revision has gone back from " + from + " to " + to);
        }
    }

    /** @param etcd false if the source is Nightjar */
    record Connected(boolean etcd) implements OperationResult {}

    /** No member could be used, and every known address has been tried. */
    record Unreachable(Failed error, List<SourceAddress> addresses) implements OperationResult {}

    /**
     * What the connected member has reported.
     *
     * @param revision from a linearizable read
     * @param raftIndex an index whose entries {@code revision} includes
     * @param fileBytes the size of a snapshot
     * @param usedBytes the size of the keys and their history
     * @param fences the member IDs of the {@code CORRUPT} alarms
     * @param acceptsWrites whether a test has shown that the source accepts writes; false if no test was made
     */
    record SourceStatus(
            long revision,
            long compactedRevision,
            long raftIndex,
            long fileBytes,
            long usedBytes,
            List<Long> fences,
            List<Member> members,
            boolean acceptsWrites)
            implements OperationResult {}

    /** The result of a comparison. If the data differs, the operation fails instead. */
    enum Verdict implements OperationResult {
        EQUAL,
        /** The source has compacted what would be compared. */
        UNKNOWN,
        NO_FOLLOWER
    }

    /** Why a stream of changes has ended although the source works. */
    enum StreamEnd implements OperationResult {
        /** The watch was canceled, because it was behind or the standby did not read it. */
        BEHIND,
        RESPONSE_TOO_LARGE,
        NO_SPACE
    }

    /** The source's auth revision when its permissions were last copied. */
    record AuthRevision(long revision) implements OperationResult {}

    /** @param keys a description for operators */
    record ChangedKeys(String keys) implements OperationResult {
        public static final String TOO_MUCH_DATA = "too much data to list the keys";
    }
}
