/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The replicated state machine. Methods are called on the apply thread, except for {@link #checkSnapshotFile},
 * {@link #checkSnapshot} and {@link #lastApplied}.
 */
public interface StateMachine {

    /** Applies all entries of a batch, which may be empty, in order. An exception stops the member permanently. */
    void apply(Entries entries);

    /**
     * Saves a point-in-time copy of the state into an existing empty directory. The point in time must be fixed before
     * this method returns; the files may be written asynchronously.
     *
     * @return completes when all files are written and synced
     */
    CompletableFuture<Void> saveSnapshot(Path directory) throws IOException;

    /**
     * Validates one file of the leader's snapshot as soon as it has arrived, while it is in the page cache. Called on the
     * download thread.
     *
     * @param name the file's path within the snapshot
     * @throws IOException if the file is corrupt, in which case the snapshot is downloaded again
     */
    default void checkSnapshotFile(String name, Path file) throws IOException {}

    /**
     * Validates a snapshot whose files have all passed {@link #checkSnapshotFile}, before it replaces the local one.
     * Called on the download thread. It should not read them again, because the leader sees no progress meanwhile.
     *
     * @throws IOException if the snapshot is corrupt, in which case it is downloaded again
     */
    default void checkSnapshot(Path directory) throws IOException {}

    /**
     * Replaces the state with a snapshot. Also called with the latest snapshot on every start, so an implementation
     * should do nothing if it has already applied {@code lastIncludedIndex}. That index may belong to an internal Raft
     * entry, and thus be slightly above the last one that the snapshot's state machine saw.
     */
    void loadSnapshot(Path directory, long lastIncludedIndex) throws IOException;

    /**
     * Returns the last applied entry, including those applied before a restart. The member stops if its own log or a
     * leader conflicts with it. Must be thread-safe.
     */
    default Applied lastApplied() {
        return new Applied(0, 0);
    }

    /** Index and term of an applied entry; both are 0 if nothing has been applied. */
    record Applied(long index, long term) {
        /**
         * Returns whether no log can contain both this entry and the given one, since terms never decrease along a log.
         */
        public boolean conflictsWith(long otherIndex, long otherTerm) {
            return index > 0
                    && otherTerm > 0
                    && ((otherIndex <= index && otherTerm > term) || (otherIndex >= index && otherTerm < term));
        }
    }

    /** Called when the leader or the term changes. */
    void onLeaderChange(ConsensusStatus status);

    /** Called when the member has stopped permanently, for example because a log write or {@link #apply} failed. */
    void onError(Throwable cause);

    /** A cursor over a batch of committed entries. */
    interface Entries {
        /** Advances to the next entry. Returns false at the end of the batch. */
        boolean next();

        /** Returns the entry's index. Indexes have gaps, because internal Raft entries are skipped. */
        long index();

        long term();

        /** Returns the entry's payload, which is valid until the next call to {@link #next}. */
        ByteBuffer command();

        /** Returns the attached proposal, or null if the entry was proposed on another member or is being replayed. */
        @Nullable
        Proposal proposal();
    }
}
