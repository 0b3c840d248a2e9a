/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a member's continuous backup.
 *
 * @param keyFile null if files are not encrypted
 * @param oldKeyFiles further keys for reading
 * @param interval between uploads of changes
 * @param baseInterval the age at which a base is replaced
 * @param retention how far back a restore must remain possible
 * @param shutdownTimeout how long a member that stops tries to upload its last changes
 * @param history the value of {@code --backup-restore-history}; empty if it is not set
 * @param revisionBump what a restore at start adds to the revision; null for the default
 */
public record BackupConfig(
        ArchiveUrl url,
        @Nullable Path keyFile,
        List<String> oldKeyFiles,
        Duration interval,
        Duration baseInterval,
        Duration retention,
        Duration shutdownTimeout,
        Restore restore,
        String history,
        @Nullable Long revisionBump) {

    public boolean restoresAtStart() {
        return restore == Restore.IF_EXISTS || restore == Restore.ALWAYS;
    }

    /** Whether a member without data restores itself when it starts. */
    public enum Restore {
        /** The flag is not set. A cluster that bootstraps itself refuses to start empty if a backup exists. */
        UNSET,
        NEVER,
        /** It starts empty only if the location exists and holds no backup. */
        IF_EXISTS,
        /** It never starts empty. */
        ALWAYS
    }
}
