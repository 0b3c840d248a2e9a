/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import java.io.IOException;
import java.nio.file.Path;

/** A directory of a running member is no longer at its path. Whatever is there now must be left alone. */
public final class DirectoryMovedException extends IOException {
    private static final long serialVersionUID = 1L;

    DirectoryMovedException(Path path) {
        super(path.toAbsolutePath() + " was moved, deleted or replaced while the server was running");
    }
}
