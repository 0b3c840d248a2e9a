/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.maintenance;

/** Receives the durations of storage operations for metrics. Each method is called on the thread that did the work. */
public interface MaintenanceObserver {
    MaintenanceObserver NONE = new MaintenanceObserver() {};

    /** The whole replicated state was hashed ({@code Hash}). */
    default void onHash(long nanos) {}

    /** The keys were hashed up to a revision ({@code HashKV}). */
    default void onHashKv(long nanos) {}

    /** Applied entries were committed to the store as one frame. */
    default void onCommit(long nanos) {}

    default void onCompactionSlice(long nanos) {}

    /** A compaction has finished in the index; segment merges reclaim its disk space later. */
    default void onCompactionFinished(long nanos) {}

    default void onMergeSlice(long nanos) {}

    default void onSnapshotSaved(long nanos) {}

    /** A snapshot from the leader is about to replace the store. */
    default void onSnapshotInstallStarted() {}

    /** The installation has succeeded or failed. */
    default void onSnapshotInstallFinished(long nanos) {}

    /** A backup was sent to a client. */
    default void onBackupSent(long nanos) {}

    default void onDefragmentStarted() {}

    /** A defragmentation has succeeded or failed. */
    default void onDefragmentFinished(long nanos) {}
}
