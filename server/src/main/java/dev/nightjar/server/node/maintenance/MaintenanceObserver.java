/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.maintenance;

/** Is told how long the store's own work takes; on the thread that does it. */
public interface MaintenanceObserver {
    /** Nobody. */
    MaintenanceObserver NONE = new MaintenanceObserver() {};

    /** All that is replicated was hashed. */
    default void hashed(long nanos) {}

    /** The keys were hashed up to a revision. */
    default void hashedRevision(long nanos) {}

    /** What log entries asked for was written to the store, in one frame. */
    default void committed(long nanos) {}

    /** A piece of a compaction was done: of forgetting what is superseded. */
    default void compactionStep(long nanos) {}

    /** A compaction is done; its disk space comes back later. */
    default void compacted(long nanos) {}

    /** A piece of giving back disk space was done. */
    default void packingStep(long nanos) {}

    /** A snapshot of this member's log was saved. */
    default void snapshotSaved(long nanos) {}

    /** A snapshot of another member begins to take the place of the store. */
    default void installing() {}

    /** It has done so, or failed. */
    default void installed(long nanos) {}

    /** A snapshot was sent to a client. */
    default void snapshotSent(long nanos) {}

    /** A defragmentation begins. */
    default void defragmenting() {}

    /** A defragmentation has ended, however it did. */
    default void defragmented(long nanos) {}
}
