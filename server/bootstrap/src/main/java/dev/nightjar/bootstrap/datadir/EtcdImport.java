/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import com.google.gson.JsonParser;
import dev.nightjar.bootstrap.memory.MemoryPools;
import dev.nightjar.config.ResourceBudget;
import dev.nightjar.config.Version;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.jraft.RaftFiles;
import dev.nightjar.formats.MemberJsonParser;
import dev.nightjar.formats.bbolt.Database;
import dev.nightjar.formats.bbolt.MalformedDatabaseException;
import dev.nightjar.formats.snapshot.DatabaseSummary;
import dev.nightjar.formats.snapshot.EtcdWal;
import dev.nightjar.formats.snapshot.StateSize;
import dev.nightjar.formats.snapshot.StoreRestore;
import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.LockFile;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import dev.nightjar.proto.etcdserverpb.Member;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.AtomicMoveNotSupportedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongConsumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Converts etcd's data directory in place, if its database provably holds the whole state of the cluster: after a
 * restore, or if the only member has applied its whole log. Member and cluster IDs are kept, so the Raft term and
 * index continue etcd's: clients such as Patroni take a member with a lower term for a stale one. Not thread-safe.
 *
 * <p>While the marker {@value #MARKER} exists, the member's files are written next to etcd's, which have other names.
 * Moving the database to {@value #ORIGINAL} commits the import. After a crash before that, etcd can still start, and
 * Nightjar starts over. After a later crash, Nightjar moves the remaining files.
 */
public final class EtcdImport implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(EtcdImport.class);

    static final String MARKER = "importing";
    static final String ORIGINAL = "etcd-original";

    /** For a restore that loses no change. */
    private static final String KEEP_REVISION = "--bump-revision=0";

    /** The free space that a member needs, besides its store and a segment merge, to accept writes. */
    private static final long HEADROOM_BYTES = DiskReserve.BASE_BYTES + DiskReserve.MARGIN_BYTES;

    private static final long PROGRESS_INTERVAL_BYTES = 32 << 20;

    /** Verifies the other members of a restored cluster. */
    @FunctionalInterface
    public interface PeerCheck {
        /** Returns whether one of the peers is running etcd as a member of this cluster. */
        boolean runsEtcd(long clusterId, List<Member> peers) throws IOException;
    }

    private final Path dataDir;
    private final Path root;
    private final @Nullable Path logDirectory;
    private final Path wal;
    private final ResourceBudget budget;
    private final Arena arena = Arena.ofConfined();
    private final DirectoryGuard guard = new DirectoryGuard(_ -> {});
    private final EtcdWalLocks walLocks = new EtcdWalLocks();

    private List<String> memberFlags;

    private EtcdImport(Path dataDir, @Nullable Path logDirectory, List<String> memberFlags, ResourceBudget budget) {
        this.budget = budget;
        this.dataDir = dataDir;
        this.root = dataDir.resolve(DataDirectory.MEMBER);
        this.logDirectory = logDirectory;
        this.wal = DataDirectory.findWal(root, logDirectory);
        this.memberFlags = memberFlags;
    }

    /**
     * Imports etcd's data if the directory holds any, or finishes an interrupted import.
     *
     * @param logDirectory {@code --wal-dir}, or null for the default
     * @param memberFlags the flags that {@code snapshot restore} needs to recreate this member, as {@code --name=value}
     * @throws UnusableFilesException if the data cannot be imported, with the commands to use instead
     */
    public static void runIfNeeded(
            Path dataDir, @Nullable Path logDirectory, List<String> memberFlags, ResourceBudget budget, PeerCheck peers)
            throws UnusableFilesException {
        try (EtcdImport task = new EtcdImport(dataDir, logDirectory, memberFlags, budget)) {
            task.run(peers);
        } catch (IOException e) {
            throw UnusableFilesException.of(dataDir, e);
        }
    }

    /** Returns whether a data directory holds an etcd database that has not been imported. */
    public static boolean isPending(Path dataDir) {
        return Files.isRegularFile(EtcdData.database(dataDir.resolve(DataDirectory.MEMBER)));
    }

    private void run(PeerCheck peers) throws IOException, UnusableFilesException {
        boolean interrupted = Files.exists(root.resolve(MARKER));
        boolean initialized = Identity.existsIn(dataDir);
        if (EtcdData.hasDatabase(root) && (interrupted || !initialized)) {
            if (!interrupted) {
                requireNoEarlierMigration();
            }
            verifyAndImport(peers);
        } else if (interrupted && initialized) {
            try (LockFile _ = DataDirectory.lock(root)) {
                moveOriginal();
            }
        } else if (!initialized) {
            EtcdData.requireAbsent(dataDir, logDirectory);
        }
    }

    private void requireNoEarlierMigration() throws IOException, UnusableFilesException {
        List<String> found = DataDirectory.memberFiles(dataDir);
        if (Files.exists(root.resolve(ORIGINAL))) {
            found.add(dataDir.relativize(root.resolve(ORIGINAL)).toString());
        }
        if (!found.isEmpty()) {
            throw refusal("it also contains files of an earlier Nightjar member. Move them away: "
                    + DataDirectory.abbreviate(found));
        }
        if (!EtcdData.walFiles(wal).isEmpty()) {
            FileOwnership.requireUnused(root, logDirectory);
        }
    }

    private void verifyAndImport(PeerCheck peers) throws IOException, UnusableFilesException {
        LOG.atInfo().addKeyValue("data-dir", dataDir).log("found etcd data; verifying it");
        guard.add(EtcdData.database(root));
        EtcdWal log = lockAndReadWal();
        try (FileChannel channel = FileChannel.open(EtcdData.database(root))) {
            MemorySegment file = map(channel);
            DatabaseSummary database = DatabaseSummary.read(file);
            requireNotEmptied(database);
            List<Member> members = requireWholeCluster(log, database, peers);
            requireComplete(log, database);
            StateSize size = StateSize.estimate(Database.open(file, _ -> {}));
            String shortage = new MemoryPools(budget).checkImport(size);
            if (shortage != null) {
                throw refusal(shortage);
            }
            guard.requireInPlace();
            try (LockFile _ = DataDirectory.lock(root)) {
                convert(file, database, log, members);
            }
        } catch (MalformedDatabaseException e) {
            throw refusal(EtcdData.database(root) + ": " + e.getMessage() + ". To restore a backup instead, run: "
                    + restoreCommand("backup.db"));
        }
    }

    /** Returns whether a data directory holds files of etcd. */
    public static boolean hasEtcdData(Path dataDir) throws UnusableFilesException {
        try {
            return EtcdData.existsIn(dataDir);
        } catch (IOException e) {
            throw UnusableFilesException.of(dataDir, e);
        }
    }

    private EtcdWal lockAndReadWal() throws IOException, UnusableFilesException {
        List<Path> files = EtcdData.walFiles(wal);
        Path defaultWal = root.resolve(DataDirectory.WAL);
        if (files.isEmpty() && !EtcdData.walFiles(defaultWal).isEmpty()) {
            throw refusal("its WAL is not in --wal-dir. Move the content of " + wal + " away, and move the files of "
                    + defaultWal + " there");
        }
        if (files.isEmpty()) {
            throw refusal("etcd's WAL is not in " + wal + ". Use the same --wal-dir as etcd or etcdutl did. "
                    + databaseOnlyAdvice());
        }
        List<FileChannel> lockedFiles = new ArrayList<>();
        for (Path file : files) {
            FileChannel locked = walLocks.tryLock(file);
            if (locked == null) {
                throw refusal("it is used by another process. Stop etcd first");
            }
            lockedFiles.add(locked);
        }
        EtcdWal log = new EtcdWal();
        for (int i = 0; i < files.size(); i++) {
            try {
                log.read(map(lockedFiles.get(i)).asByteBuffer());
            } catch (IOException e) {
                throw refusal(files.get(i) + " is damaged: " + e.getMessage()
                        + ". After a crash, start etcd, stop it with SIGTERM, and try again. " + databaseOnlyAdvice());
            }
        }
        return log;
    }

    private MemorySegment map(FileChannel file) throws IOException {
        return file.map(FileChannel.MapMode.READ_ONLY, 0, file.size(), arena);
    }

    private void requireNotEmptied(DatabaseSummary database) throws UnusableFilesException {
        Path original = EtcdData.database(root.resolve(ORIGINAL));
        if (Files.exists(original) && database.appliedIndex() == 0) {
            throw refusal("etcd has created an empty database after an interrupted import. To put the original database"
                    + " back, run: " + moveCommand(original, EtcdData.database(root)));
        }
    }

    /** Returns the members, if none of them can have data that this one lacks. */
    private List<Member> requireWholeCluster(EtcdWal log, DatabaseSummary database, PeerCheck check)
            throws IOException, UnusableFilesException {
        boolean restored = !log.restoredMembers().isEmpty();
        List<Member> members = parseMembers(restored ? log.restoredMembers() : database.members());
        Member self = members.stream()
                .filter(member -> member.getID() == log.memberId())
                .findAny()
                .orElse(null);
        if (self == null) {
            throw refusal("its database does not list this member. If the member was removed, delete " + root
                    + " and add it again. " + snapshotAdvice());
        }
        if (log.isSingleMember(members.stream().map(Member::getID).toList())) {
            return List.of(self);
        }
        memberFlags =
                flagsOf(self, members, log.clusterId()); // --initial-cluster lacks the members that were added later
        List<Member> peers =
                members.stream().filter(member -> !member.equals(self)).toList();
        if (!restored || check.runsEtcd(log.clusterId(), peers)) {
            throw refusal("it is one member of an etcd cluster, and the others may have newer data."
                    + " etcd and Nightjar members cannot be mixed. If the others are lost, start etcd once with"
                    + " --force-new-cluster, stop it, and try again. " + snapshotAdvice());
        }
        return members;
    }

    private static List<Member> parseMembers(List<String> members) throws MalformedDatabaseException {
        try {
            return members.stream()
                    .map(json ->
                            MemberJsonParser.parse(JsonParser.parseString(json).getAsJsonObject()))
                    .toList();
        } catch (RuntimeException e) {
            throw new MalformedDatabaseException("the file is damaged: a member cannot be read", e);
        }
    }

    /** Leaves out members that have never started, which have no name. The token is the same on all members, and differs from the old one so that a member which is not restored cannot join. */
    private static List<String> flagsOf(Member self, List<Member> members, long clusterId) {
        String cluster = members.stream()
                .filter(member -> !member.getName().isEmpty())
                .flatMap(member -> member.getPeerURLsList().stream().map(url -> member.getName() + "=" + url))
                .collect(Collectors.joining(","));
        return List.of(
                "--name=" + self.getName(),
                "--initial-advertise-peer-urls=" + String.join(",", self.getPeerURLsList()),
                "--initial-cluster=" + cluster,
                "--initial-cluster-token=from-" + Long.toHexString(clusterId));
    }

    private void requireComplete(EtcdWal log, DatabaseSummary database) throws IOException, UnusableFilesException {
        String indexes = " (WAL at entry " + log.lastIndex() + ", database at " + database.appliedIndex() + "). ";
        if (database.appliedIndex() < log.lastCommandIndex()) {
            throw refusal("its WAL holds entries that are not in its database" + indexes
                    + "Start etcd, stop it with SIGTERM, and try again. " + snapshotAdvice());
        }
        if (database.appliedIndex() > log.lastIndex()) {
            throw refusal("its WAL does not belong to its database" + indexes + databaseOnlyAdvice());
        }
        List<Path> snapshots = EtcdData.snapshots(root);
        String v2Store = snapshots.isEmpty() ? "" : Files.readString(snapshots.getLast(), StandardCharsets.ISO_8859_1);
        if (log.hasV2Writes() || v2Store.contains("\"Path\":\"/1/")) {
            throw refusal("it holds keys of the v2 API, which Nightjar does not serve. To migrate without them, run: "
                    + restoreCommand(databasePath(), "--skip-hash-check", KEEP_REVISION));
        }
    }

    private void convert(MemorySegment file, DatabaseSummary database, EtcdWal log, List<Member> members)
            throws IOException, UnusableFilesException {
        long startNanos = System.nanoTime();
        Identity identity = new Identity(log.clusterId(), new MemberId(log.memberId()));
        // If etcdutl has restored this member, it starts like one that Nightjar has restored, because its peers may
        // have been restored by Nightjar.
        StartingPoint start = log.restoredMembers().isEmpty()
                ? StartingPoint.ofImport(new RaftFiles.Origin(log.lastIndex(), log.term()))
                : StartingPoint.ofSnapshot(
                        Files.getLastModifiedTime(EtcdData.database(root)).toMillis(), System.currentTimeMillis());
        MemberInitializer member = new MemberInitializer(dataDir, logDirectory, identity, members, guard);
        MemberInitializer.Restored restored;
        try {
            member.deleteInitialState();
            requireFreeSpace(database);
            FileOwnership.requireUnused(root, logDirectory);
            FileSystem.real().writeAtomically(root.resolve(MARKER), "");
            Database source = Database.open(file, new ProgressLog(database.pageBytes()));
            restored = member.writeInitialState(StoreRestore.from(source, Version.ETCD), start);
            if (!walLocks.isUnchanged()) {
                throw refusal("etcd has written to it during the import. Stop etcd, and try again");
            }
            DataDirectory.writeFormat(root, identity);
        } catch (IOException | UnusableFilesException | RuntimeException e) {
            member.deleteInitialState();
            Files.deleteIfExists(root.resolve(MARKER));
            Files.deleteIfExists(root.resolve(DataDirectory.LOCK));
            throw e;
        }
        moveOriginal();
        LOG.atInfo()
                .addKeyValue("keys", restored.keys())
                .addKeyValue("revision", restored.revision())
                .addKeyValue("original", root.resolve(ORIGINAL))
                .addKeyValue("took", Duration.ofNanos(System.nanoTime() - startNanos))
                .log("imported etcd data");
    }

    private void requireFreeSpace(DatabaseSummary database) throws IOException, UnusableFilesException {
        long neededBytes =
                database.storeBytes() + Math.min(database.storeBytes(), SegmentLog.SEGMENT_BYTES) + HEADROOM_BYTES;
        List<Path> originals = new ArrayList<>(EtcdData.walFiles(wal));
        originals.add(EtcdData.database(root));
        for (Path file : originals) {
            boolean mayBeCopied = !file.toRealPath().startsWith(root.toRealPath());
            neededBytes += mayBeCopied ? Files.size(file) : 0;
        }
        long freeBytes = FileSystem.real().usableBytes(root);
        if (freeBytes < neededBytes) {
            throw refusal("there is not enough free space: the import needs " + Math.ceilDiv(neededBytes, 1 << 20)
                    + " MiB, and " + (freeBytes >> 20) + " MiB are free. Free up space or enlarge the volume");
        }
    }

    /** Moves etcd's files into a directory with the layout of its {@code member}. Can be repeated after a crash. */
    private void moveOriginal() throws IOException {
        FileSystem files = FileSystem.real();
        Path original = root.resolve(ORIGINAL);
        for (String name : List.of("", DataDirectory.SNAP, DataDirectory.WAL)) {
            files.createDirectoriesDurably(original.resolve(name));
        }
        if (EtcdData.hasDatabase(root)) {
            move(EtcdData.database(root), EtcdData.database(original));
        }
        Placeholders.write(root, wal);
        for (Path file : EtcdData.snapshots(root)) {
            move(file, original.resolve(DataDirectory.SNAP).resolve(file.getFileName()));
        }
        for (Path file : EtcdData.spareWalFiles(wal)) {
            Files.delete(file);
        }
        for (Path file : EtcdData.walFiles(wal)) {
            move(file, original.resolve(DataDirectory.WAL).resolve(file.getFileName()));
        }
        for (Path directory : List.of(
                original.resolve(DataDirectory.SNAP),
                original.resolve(DataDirectory.WAL),
                root.resolve(DataDirectory.SNAP),
                wal)) {
            files.syncDirectory(directory);
        }
        Files.deleteIfExists(root.resolve(MARKER));
        files.syncDirectory(root);
    }

    /** Moves a file atomically, also to another file system. The caller syncs both directories. */
    private static void move(Path source, Path target) throws IOException {
        try {
            Files.move(source, target, StandardCopyOption.ATOMIC_MOVE);
        } catch (AtomicMoveNotSupportedException e) {
            FileSystem files = FileSystem.real();
            Path temporary = target.resolveSibling(target.getFileName() + FileSystem.TEMPORARY_SUFFIX);
            Files.copy(source, temporary, StandardCopyOption.REPLACE_EXISTING, StandardCopyOption.COPY_ATTRIBUTES);
            try (FileHandle file = files.open(temporary, FileSystem.OpenMode.READ_WRITE)) {
                file.sync();
            }
            files.rename(temporary, target);
            files.syncDirectory(target.resolveSibling(""));
            Files.delete(source);
        }
    }

    private UnusableFilesException refusal(String reason) {
        return new UnusableFilesException(
                "the data directory " + dataDir + " belongs to an etcd server and cannot be imported: " + reason);
    }

    private String snapshotAdvice() {
        return "To migrate with a snapshot, start etcd, stop all writers, run `etcdctl snapshot save move.db`, stop all"
                + " members, and restore that same file on each. On this member, run: "
                + restoreCommand("move.db", KEEP_REVISION);
    }

    private String databaseOnlyAdvice() {
        return "To use the database alone, which may lack the latest writes (in a cluster, use a copy of the same file"
                + " on every member), run: " + restoreCommand(databasePath(), "--skip-hash-check");
    }

    private String databasePath() {
        return EtcdData.database(root).toAbsolutePath().toString();
    }

    /** The directories are swapped last: without {@code member}, a supervisor would restart the server empty. */
    private String restoreCommand(String... source) {
        Path restored = unusedPath("restored");
        List<String> arguments = new ArrayList<>(List.of(source));
        arguments.add("--data-dir=" + restored);
        if (!wal.toAbsolutePath().startsWith(root.toAbsolutePath())) {
            arguments.add("--wal-dir=" + wal.toAbsolutePath());
        }
        arguments.addAll(memberFlags);
        return "nightjar snapshot restore "
                + arguments.stream().map(EtcdData::quote).collect(Collectors.joining(" "))
                + " && " + moveCommand(root, unusedPath("member.etcd"))
                + " && " + moveCommand(restored.resolve(DataDirectory.MEMBER), root)
                + " && rmdir " + EtcdData.quote(restored.toString());
    }

    private static String moveCommand(Path source, Path target) {
        return "mv " + EtcdData.quote(source.toAbsolutePath().toString()) + " "
                + EtcdData.quote(target.toAbsolutePath().toString());
    }

    private Path unusedPath(String name) {
        Path path = dataDir.resolve(name);
        for (int i = 2; Files.exists(path); i++) {
            path = dataDir.resolve(name + i);
        }
        return path.toAbsolutePath();
    }

    @Override
    public void close() throws IOException {
        arena.close();
        walLocks.close();
    }

    private static final class ProgressLog implements LongConsumer {
        private final long totalBytes;
        private long readBytes;
        private long nextLogBytes;

        ProgressLog(long totalBytes) {
            this.totalBytes = totalBytes;
        }

        @Override
        public void accept(long bytes) {
            if (readBytes >= nextLogBytes) {
                nextLogBytes += Math.max(PROGRESS_INTERVAL_BYTES, totalBytes / 50);
                LOG.atInfo()
                        .addKeyValue("percent", 100 * readBytes / totalBytes)
                        .addKeyValue("total-bytes", totalBytes)
                        .log("importing etcd data");
            }
            readBytes += bytes;
        }
    }
}
