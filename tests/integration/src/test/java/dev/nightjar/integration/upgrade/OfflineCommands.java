/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.backup.Archive;
import dev.nightjar.backup.Branch;
import dev.nightjar.backup.Catalog;
import dev.nightjar.backup.Restore;
import dev.nightjar.backup.RestoreTarget;
import dev.nightjar.bootstrap.Bootstrap;
import dev.nightjar.bootstrap.datadir.MemberInitializer;
import dev.nightjar.bootstrap.datadir.StartingPoint;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.config.ArchiveUrl;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.Version;
import dev.nightjar.formats.bbolt.Database;
import dev.nightjar.formats.snapshot.RestoreSource;
import dev.nightjar.formats.snapshot.SnapshotFile;
import dev.nightjar.formats.snapshot.StoreRestore;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.offline.StoreCheck;
import dev.nightjar.mvcc.storage.engine.ReadOnlyLog;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Does the work of the launcher's offline commands in this JVM, which saves a process for each. Stateless. */
final class OfflineCommands {
    private static final Restore.Listener FAIL_ON_WARNING = new Restore.Listener() {
        @Override
        public void onStart(Branch.Chain chain) {}

        @Override
        public void onRead(long bytes) {}

        @Override
        public void onWarning(String message) {
            throw new AssertionError(message);
        }
    };

    private OfflineCommands() {}

    /** Like {@code backup restore --bump-revision=0}, from the archive of a server with {@code backupFlags}. */
    static void restoreBackup(Map<String, String> backupFlags, Map<String, String> memberFlags) throws IOException {
        try (Archive archive = open(backupFlags)) {
            var _ = latest(archive).run(0, source -> restore(source, memberFlags));
        }
    }

    /** Like {@code backup verify}. */
    static Restore.Verified verifyBackup(Map<String, String> backupFlags, Path scratch) throws IOException {
        try (Archive archive = open(backupFlags)) {
            return latest(archive)
                    .verify(Files.createTempDirectory(scratch, "verify"))
                    .written();
        }
    }

    /** Like {@code snapshot restore --bump-revision=0}. */
    static void restoreSnapshot(Path file, Map<String, String> memberFlags) throws IOException {
        MemorySegment database = SnapshotFile.verifyChecksum(MemorySegment.ofArray(Files.readAllBytes(file)));
        var _ = restore(StoreRestore.from(Database.open(database), Version.ETCD), memberFlags);
    }

    /** Like {@code store verify}, which also compares the index snapshot with the segments. */
    static void verifyStore(Path store) throws IOException {
        var _ = StoreCheck.check(
                FileSystem.real(),
                store,
                result -> assertThat(result.findings()).as(result.subject()).noneMatch(found -> found.isDamage()));
    }

    static int readDigest(Path store) throws IOException {
        try (ReadOnlyLog log = Objects.requireNonNull(ReadOnlyLog.open(FileSystem.real(), store))) {
            return log.last().digest();
        }
    }

    private static Archive open(Map<String, String> flags) throws IOException {
        String keyFile = flags.get("backup-key-file");
        ArchiveUrl url = ArchiveUrl.parse(Objects.requireNonNull(flags.get("backup-url")));
        return Archive.open(url, keyFile == null ? null : Path.of(keyFile), List.of());
    }

    /** Fails if the archive has several branches. */
    private static Restore latest(Archive archive) throws IOException {
        return new Restore(archive, Catalog.list(archive).select(null), RestoreTarget.LATEST, FAIL_ON_WARNING);
    }

    private static MemberInitializer.Restored restore(RestoreSource source, Map<String, String> flags)
            throws IOException {
        try {
            ServerConfig config = ServerConfig.of(flags);
            ServerConfig.Member member = config.member();
            Bootstrap cluster = Bootstrap.forNewCluster(config.cluster().initial(), member.name());
            return new MemberInitializer(member.dataDir(), member.walDir(), cluster.identity(), cluster.members())
                    .restore(source, StartingPoint.ofRestore(0, System.currentTimeMillis()));
        } catch (ConfigException | UnusableFilesException e) {
            throw new AssertionError("cannot restore with " + flags, e);
        }
    }
}
