/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import dev.nightjar.fs.FileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Predicate;

/** The file systems of a member's log and store; an injection point for tests. Thread-safe. */
public interface MemberDisk {
    MemberDisk REAL = new MemberDisk() {};

    /** Returns the file system of the Raft log; see {@link FileSystem#reclaimSpace} for the argument. */
    default FileSystem log(Predicate<IOException> spaceReclaimer) {
        return FileSystem.real(spaceReclaimer);
    }

    /** Returns the file system of the store. */
    default FileSystem store(Predicate<IOException> spaceReclaimer) {
        return FileSystem.real(spaceReclaimer);
    }

    /** See {@link FileSystem#usableBytes}. */
    default long usableBytes(Path directory) {
        return log(_ -> false).usableBytes(directory);
    }
}
