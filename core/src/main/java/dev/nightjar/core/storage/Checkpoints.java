/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage;

import dev.nightjar.common.fs.FileSystem;
import java.io.IOException;
import java.nio.file.Path;

/** Looks at the directory of a checkpoint without making a store of it. Any thread. */
public final class Checkpoints {
    private Checkpoints() {}

    /** The index of the consensus log's entry at which it ends, as its manifest says; its files are not checked. */
    public static long appliedIndexOf(FileSystem files, Path checkpoint) throws IOException {
        return endOf(files, checkpoint).appliedIndex();
    }

    /** The state at its end, as its manifest says. */
    public static FrameInfo endOf(FileSystem files, Path checkpoint) throws IOException {
        return Checkpoint.read(files, checkpoint).last();
    }

    /**
     * Checks every byte of its records.
     *
     * @throws CorruptStoreException naming file and offset, if a store would refuse it
     */
    public static void check(FileSystem files, Path checkpoint) throws IOException {
        var _ = Checkpoint.requireWhole(files, checkpoint);
    }
}
