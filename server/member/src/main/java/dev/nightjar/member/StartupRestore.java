/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.member;

import dev.nightjar.backup.Archive;
import dev.nightjar.backup.BackupConfig;
import dev.nightjar.backup.Branch;
import dev.nightjar.backup.Catalog;
import dev.nightjar.backup.Restore;
import dev.nightjar.backup.RestoreTarget;
import dev.nightjar.backup.Upload;
import dev.nightjar.node.datadir.MemberInitializer;
import dev.nightjar.node.datadir.StartingPoint;
import dev.nightjar.node.datadir.UnusableFilesException;
import java.io.IOException;
import java.time.InstantSource;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Restores the first member of a cluster from its archive before it starts; see {@code --backup-restore}. */
public final class StartupRestore implements Restore.Listener {
    private static final Logger LOG = LoggerFactory.getLogger(StartupRestore.class);

    private StartupRestore() {}

    /**
     * Fills an empty data directory, unless the configuration allows an empty archive and that is what it finds.
     *
     * @return the upload at which the member starts; null if it starts empty
     * @throws IOException if the archive cannot be read, restored or written
     */
    public static @Nullable Upload run(
            BackupConfig config, Archive archive, MemberInitializer member, InstantSource clock)
            throws IOException, UnusableFilesException {
        Catalog catalog = Catalog.list(archive);
        List<Branch> branches =
                config.restore() == BackupConfig.Restore.IF_EXISTS ? catalog.branches() : catalog.nonEmptyBranches();
        if (branches.size() > 1) {
            throw new IOException(
                    config.url()
                            + " holds more than one history; restore one with 'nightjar backup restore --history', and back it up to a new URL");
        }
        if (branches.isEmpty()) {
            LOG.atWarn()
                    .addKeyValue("backup-url", config.url().toString())
                    .log("found no backup to restore; starting empty");
            return null;
        }
        Restore restore = new Restore(archive, branches.getFirst(), RestoreTarget.LATEST, new StartupRestore());
        // After the listing, or an upload that the previous server makes meanwhile would look like a wrong clock.
        long nowMillis = clock.millis();
        StartingPoint start = StartingPoint.ofBackupNow(catalog, nowMillis);
        var result = restore.resume(
                start.origin().index(), start.revision(), nowMillis, source -> member.restoreAtStart(source, start));
        LOG.atInfo()
                .addKeyValue("backup-url", config.url().toString())
                .addKeyValue("restored", result.describe())
                .addKeyValue("keys", result.written().keys())
                .addKeyValue("revision", result.written().revision())
                .log("restored the backup");
        return restore.resumedAt();
    }

    @Override
    public void onStart(Branch.Chain chain) {
        LOG.atInfo()
                .addKeyValue("bytes", chain.bytes())
                .addKeyValue("revision", chain.end().revision())
                .log("restoring the backup");
    }

    @Override
    public void onRead(long bytes) {}

    @Override
    public void onWarning(String message) {
        LOG.atWarn().addKeyValue("error", message).log("found a damaged file in the backup");
    }
}
