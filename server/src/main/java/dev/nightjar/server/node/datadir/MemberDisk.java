/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.datadir;

import dev.nightjar.consensus.log.DiskFiles;
import dev.nightjar.consensus.log.LogFiles;
import dev.nightjar.core.storage.FileSystem;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Predicate;

/** What a member's files lie on: the machine's own disk, unless a test has another. Any thread. */
public interface MemberDisk {
    MemberDisk REAL = new MemberDisk() {};

    /**
     * A directory of the consensus log.
     *
     * @param room is asked when a write failed that must not fail, and tells whether to try again
     */
    default LogFiles log(Path directory, Predicate<IOException> room) throws IOException {
        return DiskFiles.at(directory, room);
    }

    /** What the store is on; {@code room} as above. */
    default FileSystem store(Predicate<IOException> room) {
        return FileSystem.real(room);
    }

    /** Bytes that this process may still write, much if that is not known. */
    default long usableBytes(Path directory) {
        File file = directory.toFile();
        // File systems that do not tell say that all is 0.
        return file.getTotalSpace() == 0 ? Long.MAX_VALUE : file.getUsableSpace();
    }
}
