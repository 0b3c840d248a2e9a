/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

/** Told about the work of the log, for metrics. Must return at once. */
public interface LogObserver {

    /** An observer that looks away. */
    LogObserver NONE = new LogObserver() {
        @Override
        public void written(long bytes, long nanos) {}

        @Override
        public void synced(long nanos) {}
    };

    /** A group of entries of {@code bytes} bytes was written to the file in {@code nanos} nanoseconds. On the log thread. */
    void written(long bytes, long nanos);

    /** A group was made durable in {@code nanos} nanoseconds. On the log thread. */
    void synced(long nanos);

    /**
     * This member leads and has sent a heartbeat so many nanoseconds too late, more than an interval: something has held
     * it up, and the follower might give it up. Any thread.
     */
    default void heartbeatLate(MemberId follower, long nanos) {}

    /** Another member begins to load a snapshot from this one. Any thread. */
    default Transfer snapshotTo(MemberId follower) {
        return arrived -> {};
    }

    /** This member begins to load a snapshot from another one. Any thread. */
    default Transfer snapshotFrom(MemberId leader) {
        return arrived -> {};
    }

    /** Is told how a snapshot's way has ended. */
    @FunctionalInterface
    interface Transfer {
        /** @param arrived whether the snapshot is in place where it was to go */
        void ended(boolean arrived);

        /** Called after {@link #ended} if the receiver responded with a failure, as opposed to being unreachable. */
        default void rejected() {}
    }
}
