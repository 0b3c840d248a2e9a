/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Best-effort deletion of temporary directories that may still be modified concurrently. */
final class Directories {
    private static final String PREFIX = "nightjar-junit-";
    private static final Pattern NAME = Pattern.compile(PREFIX + "(\\d{1,18})-\\d+");

    private Directories() {}

    /** Creates a temporary directory that is named after this process. */
    static Path create() throws IOException {
        Path directory = Files.createTempDirectory(
                        PREFIX + ProcessHandle.current().pid() + "-")
                .toAbsolutePath();
        // Windows cannot delete the files of a cluster that runs until the JVM exits. Elsewhere, containers with
        // separate process IDs may share the temporary directory.
        if (File.separatorChar == '\\') {
            deleteAbandoned(directory.resolveSibling(""));
        }
        return directory;
    }

    /** Deletes the directories that {@link #create} has made for processes that have ended. */
    static void deleteAbandoned(Path parent) {
        for (File child : children(parent)) {
            Matcher name = NAME.matcher(child.getName());
            if (name.matches()
                    && ProcessHandle.of(Long.parseLong(name.group(1))).isEmpty()) {
                delete(child.toPath());
            }
        }
    }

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
