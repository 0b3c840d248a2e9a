/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import dev.nightjar.fs.FileErrors;
import java.io.IOException;
import java.nio.file.Path;

/** Thrown if a member's files cannot be used. The message is meant for the operator. */
public final class UnusableFilesException extends Exception {
    private static final long serialVersionUID = 1L;

    UnusableFilesException(String message) {
        super(message);
    }

    UnusableFilesException(String message, Throwable cause) {
        super(message, cause);
    }

    static UnusableFilesException of(Path dataDirectory, IOException cause) {
        return new UnusableFilesException(
                "cannot use the data directory " + dataDirectory + ": " + FileErrors.describe(cause), cause);
    }
}
