/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.common.fs;

/** How {@link FileSystem#open} opens a file. All modes except {@link #READ} allow both reads and writes. */
public enum OpenMode {
    /** Opens an existing file for reading. */
    READ,
    /** Opens an existing file. */
    READ_WRITE,
    /** Opens an existing file for one writer and concurrent readers. Interrupting a reader does not close the file. */
    SHARED,
    /** Creates a file that must not exist yet. */
    CREATE_NEW,
    /** Creates a file, or truncates an existing one. */
    OVERWRITE;

    /** Returns whether opening in this mode changes the file system. */
    public boolean creates() {
        return this == CREATE_NEW || this == OVERWRITE;
    }
}
