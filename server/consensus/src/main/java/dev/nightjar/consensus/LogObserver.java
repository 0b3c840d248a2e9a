/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

/** Observes log writes and replication for metrics. Methods must not block. */
public interface LogObserver {

    /** Ignores all events. */
    LogObserver NONE = new LogObserver() {
        @Override
        public void onWrite(long bytes, long nanos) {}

        @Override
        public void onSync(long nanos) {}
    };

    /** Called on the log thread after a batch of entries has been written. */
    void onWrite(long bytes, long nanos);

    /** Called on the log thread after an fsync. */
    void onSync(long nanos);

    /** Called on any thread when the leader sends a heartbeat more than one interval late, by {@code nanos}. */
    default void onLateHeartbeat(MemberId follower, long nanos) {}

    /** Called on any thread when this member has failed to save a snapshot, so that its log was not truncated. */
    default void onSnapshotSaveFailure() {}

    /** Called on any thread when this member starts sending a snapshot. */
    default Transfer onSnapshotSend(MemberId follower) {
        return installed -> {};
    }

    /** Called on any thread when this member starts receiving a snapshot. */
    default Transfer onSnapshotReceive(MemberId leader) {
        return installed -> {};
    }

    /** Observes the outcome of a snapshot transfer. */
    @FunctionalInterface
    interface Transfer {
        /** Called when the transfer ends, with whether the receiver installed the snapshot. */
        void onComplete(boolean installed);

        /**
         * Called after {@link #onComplete} if the receiver responded with a failure, as opposed to being unreachable.
         */
        default void onRejected() {}
    }
}
