/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

/** Process exit codes, identical to etcdctl's, which lacks {@link #DIFFERS}. */
public enum ExitCode {
    SUCCESS(0),
    /** The server rejected the request, or another error occurred. */
    ERROR(1),
    /** No endpoint is usable, or authentication failed. */
    BAD_CONNECTION(2),
    /** Standard input is malformed. */
    INVALID_INPUT(3),
    /** An output format or option value is not supported. */
    UNSUPPORTED(4),
    /** A watch or snapshot stream was aborted. */
    INTERRUPTED(5),
    /** Reading input or writing output failed. */
    IO(6),
    /** A dry run has found differences. */
    DIFFERS(7),
    /** The command-line arguments are invalid. */
    BAD_ARGUMENTS(128);

    private final int code;

    ExitCode(int code) {
        this.code = code;
    }

    /** Returns the process exit status. */
    public int code() {
        return code;
    }
}
