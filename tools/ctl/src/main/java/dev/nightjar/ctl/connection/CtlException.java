/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import java.io.Serial;

/** Terminates a command with an exit code and an error message. An empty message is not printed. */
public final class CtlException extends RuntimeException {

    @Serial
    private static final long serialVersionUID = 1L;

    private final int code;

    public CtlException(ExitCode exitCode, String message) {
        super(message);
        this.code = exitCode.code();
    }

    /** Creates an exception that propagates the exit code of a subprocess. */
    public CtlException(int code, String message) {
        super(message);
        this.code = code;
    }

    public CtlException(ExitCode exitCode, String message, Throwable cause) {
        super(message, cause);
        this.code = exitCode.code();
    }

    /** Returns the process exit status. */
    public int code() {
        return code;
    }

    /** Returns the message, never null. */
    public String text() {
        return String.valueOf(getMessage());
    }

    public static CtlException badArguments(String message) {
        return new CtlException(ExitCode.BAD_ARGUMENTS, message);
    }

    /** Restores the thread's interrupt status and returns the exception to throw. */
    public static CtlException interrupted(InterruptedException cause) {
        Thread.currentThread().interrupt();
        return new CtlException(ExitCode.INTERRUPTED, "interrupted", cause);
    }
}
