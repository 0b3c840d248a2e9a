/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import dev.nightjar.mvcc.StoreWriter;
import dev.nightjar.proto.internal.StagedSnapshot;
import dev.nightjar.state.cluster.StandbyRegistry.StagedFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** A member's files for data that a standby transfers in several log entries. Confined to the apply thread. */
public interface StagingArea {

    /** Durably appends to a file. A replay of the log may repeat this. */
    void append(StagedFile file, ByteBuffer data) throws IOException;

    /** Maps a file until the arena is closed. */
    MemorySegment map(StagedFile file, Arena arena) throws IOException;

    /**
     * Restores a file that holds the source's snapshot, and returns a checkpoint of the result.
     *
     * @param current the store that it is to replace, whose members, alarms and epochs are kept
     * @param command the entry that the checkpoint ends with
     */
    Path restore(StagedFile file, StoreWriter current, Entry command) throws IOException;

    /** Deletes all files except {@code file}, or all of them if it is null. */
    void retainOnly(@Nullable StagedFile file) throws IOException;

    /** The log entry that completes a staged snapshot. */
    record Entry(long index, long term, StagedSnapshot snapshot) {}
}
