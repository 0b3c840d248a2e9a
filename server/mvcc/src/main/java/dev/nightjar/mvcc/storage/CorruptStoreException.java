/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage;

import java.io.IOException;
import java.nio.file.Path;

/** Thrown when stored bytes differ from what was written. The store does not open, and a running member stops. */
public final class CorruptStoreException extends IOException {
    private static final long serialVersionUID = 1L;
    private final String file;
    private final long offset;
    private final String description;

    public CorruptStoreException(Path file, long offset, String description) {
        super(file + ", offset " + offset + ": " + description);
        this.file = file.toString();
        this.offset = offset;
        this.description = description;
    }

    public String file() {
        return file;
    }

    /** Returns the byte offset of the invalid frame or header. */
    public long offset() {
        return offset;
    }

    /** Returns the message without file and offset. */
    public String description() {
        return description;
    }
}
