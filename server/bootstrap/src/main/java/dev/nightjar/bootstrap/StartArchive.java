/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import dev.nightjar.backup.Archive;
import dev.nightjar.backup.ArchiveHistories;
import dev.nightjar.backup.ArchiveHistories.Copy;
import dev.nightjar.backup.Branch;
import dev.nightjar.backup.Catalog;
import dev.nightjar.backup.Restore;
import dev.nightjar.backup.RestoreTarget;
import dev.nightjar.backup.Upload;
import dev.nightjar.bootstrap.datadir.MemberInitializer;
import dev.nightjar.bootstrap.datadir.StartingPoint;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.config.BackupConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.fs.FileErrors;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The archive as a starting member uses it: as evidence, and to restore from. Not thread-safe. */
final class StartArchive implements Restore.Listener, AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(StartArchive.class);

    private final BackupConfig config;
    private final Archive archive;

    // The result of the last listing.
    private final Map<Copy, Branch> branches = new LinkedHashMap<>();
    private @Nullable Catalog catalog;

    StartArchive(BackupConfig config) throws BootstrapException {
        this.config = config;
        try {
            archive = Archive.open(config.url(), config.keyFile(), config.oldKeyFiles());
        } catch (IOException e) {
            throw new BootstrapException("cannot open the backup: " + FileErrors.describe(e), e);
        }
    }

    Evidence.Backup read() {
        branches.clear();
        catalog = null;
        try {
            Catalog listed = Catalog.listRecent(archive);
            List<Branch> all = listed.branches();
            List<Branch> live = listed.withoutAbandoned(all);
            ArchiveHistories histories = ArchiveHistories.of(listed, all);
            List<Copy> current = new ArrayList<>();
            Map<Copy, List<List<ServerUrl>>> voters = new HashMap<>();
            for (int i = 0; i < all.size(); i++) {
                Branch branch = all.get(i);
                Copy copy = histories.copies().get(i);
                branches.put(copy, branch);
                voters.put(
                        copy,
                        listed.readVoters(branch).stream()
                                .map(MembersClient::parseUrls)
                                .filter(urls -> !urls.isEmpty())
                                .toList());
                if (live.contains(branch) && live.stream().noneMatch(other -> other.supersedes(branch))) {
                    current.add(copy);
                }
            }
            catalog = listed;
            return new Evidence.Backup("", true, histories, current, voters);
        } catch (NoSuchFileException e) {
            return Evidence.Backup.unreadable(String.valueOf(e.getMessage()), false);
        } catch (IOException e) {
            return Evidence.Backup.unreadable(FileErrors.describe(e), true);
        }
    }

    /** Fills an empty data directory, and abandons the other branches. Returns the upload at which the member starts. */
    Upload restore(Copy history, MemberInitializer member, InstantSource clock)
            throws BootstrapException, UnusableFilesException {
        Branch branch = Objects.requireNonNull(branches.get(history));
        Restore restore = new Restore(archive, branch, RestoreTarget.LATEST, this);
        // The clock is read after the listing. Otherwise an upload that the previous server makes in between would
        // appear to be in the future.
        long nowMillis = clock.millis();
        try {
            StartingPoint start = StartingPoint.ofBackupNow(Objects.requireNonNull(catalog), nowMillis);
            Long bump = config.revisionBump();
            long revision = bump == null
                    ? start.revision()
                    : bump == 0 ? 0 : branch.newest().revision() + bump;
            var result = restore.resume(
                    start.origin().index(), revision, nowMillis, source -> member.restoreAtStart(source, start));
            LOG.atInfo()
                    .addKeyValue("backup-url", config.url().toString())
                    .addKeyValue("restored", result.describe())
                    .addKeyValue("keys", result.written().keys())
                    .addKeyValue("revision", result.written().revision())
                    .log("restored the backup");
        } catch (IOException e) {
            throw new BootstrapException("cannot restore the backup: " + FileErrors.describe(e), e);
        }
        abandon(branches.keySet().stream()
                .filter(other -> !other.equals(history))
                .toList());
        return restore.resumedAt();
    }

    /**
     * The member already has its data, so a failure is only logged; the operator must then choose a history at the next
     * restore.
     */
    void abandon(List<Copy> histories) {
        for (Copy history : histories) {
            Branch branch = Objects.requireNonNull(branches.get(history));
            if (Objects.requireNonNull(catalog).isAbandoned(branch)) {
                continue;
            }
            var line = LOG.atWarn().addKeyValue("history", branch.name()).addKeyValue("end", history.description());
            try {
                archive.abandon(branch);
                line.log("marked a history of the backup as abandoned; 'nightjar backup log --history' still shows its"
                        + " changes");
            } catch (IOException e) {
                line.addKeyValue("error", FileErrors.describe(e))
                        .log("cannot mark a history of the backup as abandoned");
            }
        }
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

    @Override
    public void close() {
        archive.close();
    }
}
