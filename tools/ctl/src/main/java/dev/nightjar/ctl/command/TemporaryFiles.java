/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import java.io.IOException;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.Files;

/** Holds keys and values, which can exceed the heap. */
public final class TemporaryFiles {
    private TemporaryFiles() {}

    /** Opens a new file that only its owner can read, and that is deleted when it is closed. */
    public static SeekableByteChannel open() throws IOException {
        return Files.newByteChannel(Files.createTempFile("nightjar-keys", null), READ, WRITE, DELETE_ON_CLOSE);
    }

    public static CtlException failure(Exception cause) {
        return new CtlException(
                ExitCode.IO,
                "cannot keep the keys in a temporary file: " + cause.getMessage() + "; check TMPDIR",
                cause);
    }
}
