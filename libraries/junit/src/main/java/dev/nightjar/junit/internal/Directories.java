/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;

/** Best-effort deletion of temporary directories that may still be modified concurrently. */
final class Directories {
    private Directories() {}

    static void delete(Path directory) {
        for (File child : children(directory)) {
            delete(child.toPath());
        }
        directory.toFile().delete();
    }

    /**
     * Schedules the current files for deletion after all shutdown hooks have run. May be called from a shutdown hook.
     */
    static void deleteOnExit(Path directory) {
        directory.toFile().deleteOnExit(); // in reverse order of registration
        for (File child : children(directory)) {
            deleteOnExit(child.toPath());
        }
    }

    private static File[] children(Path directory) {
        File[] children =
                Files.isSymbolicLink(directory) ? null : directory.toFile().listFiles();
        return children == null ? new File[0] : children;
    }
}
