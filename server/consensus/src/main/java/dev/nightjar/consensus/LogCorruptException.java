/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import java.io.IOException;

/** A log file has corruption that a crash cannot explain. The member must not start. */
public final class LogCorruptException extends IOException {
    private static final long serialVersionUID = 1L;

    private final String file;

    private final long offset;

    private final String reason;

    public LogCorruptException(String file, long offset, String reason) {
        super("consensus log is corrupt: " + file + " at offset " + offset + ": " + reason);
        this.file = file;
        this.offset = offset;
        this.reason = reason;
    }

    public String reason() {
        return reason;
    }

    public String file() {
        return file;
    }

    /** Returns the byte offset of the corruption in the file. */
    public long offset() {
        return offset;
    }
}
