/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import dev.nightjar.bootstrap.handshake.PeerIdentities;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.LockFile;
import dev.nightjar.fs.OwnerOnlyFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The locked data directory of a member. All state is in the subdirectory {@code member}, which this package calls the
 * root, because procedures written for etcd delete or replace just that. It may hold foreign files, see
 * {@link DirectoryKind}. Not thread-safe.
 *
 * <pre>
 *   wal/      the Raft log, unless --wal-dir is set
 *   store/    the segments of the key-value store
 *   snap/     Raft snapshots, which are hard links to segments or copies of them
 *   reserve   space reserved for a full disk, see {@link DiskReserve}
 *   LOCK      locked while a process uses the directory
 *   format    the layout version, cluster ID and member ID
 *   owner     ties the log, store and snapshots to this directory, see {@link FileOwnership}
 *   restored  exists from a restore until the first start
 *   peers     the runs of this member and its peers, see {@link PeerIdentities}
 *   founding  a marker that exists during {@link MemberInitializer#bootstrap}
 * </pre>
 *
 * <p>{@link Placeholders} and {@link EtcdImport} add further entries.
 */
public final class DataDirectory implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DataDirectory.class);

    /**
     * Covers all that has no version of its own: the rows of the store, the bodies of commands, and which files exist.
     * Format 1, up to release 0.5.0, has a subset of them.
     */
    private static final int CURRENT_FORMAT = 2;

    private static final Pattern VERSION = Pattern.compile("nightjar (\\d{1,9})\n");
    private static final Pattern FORMAT =
            Pattern.compile("nightjar [1-9]\\d{0,8}\ncluster ([0-9a-f]{1,16})\nmember ([0-9a-f]{1,16})\n");
    /** The number of files that a message lists. */
    private static final int MAX_NAMES_LISTED = 5;

    public static final String FORMAT_FILE = "format";
    static final String LOCK = "LOCK";
    static final String WAL = "wal";
    static final String STORE = "store";
    static final String SNAP = "snap";
    static final String RESERVE = "reserve";
    static final String STANDBY = "standby";
    public static final String BOOTSTRAP_MARKER = "founding";
    static final String RESTORE_MARKER = "restored";
    static final String MEMBER = "member";
    static final String REMOVED_MEMBER = "member.removed";
    static final List<String> SUBDIRECTORIES = List.of(WAL, STORE, SNAP);

    /** Holds self-signed certificates. As in etcd, it is next to {@link #MEMBER}. */
    private static final String FIXTURES = "fixtures";

    /** Exists in the root of a fresh volume, which is often mounted directly at the data directory. */
    private static final String LOST_AND_FOUND = "lost+found";

    private final Path root;

    private final @Nullable Path logDirectory;

    private final Identity identity;
    private final LockFile lock;
    private final FileOwnership ownership;

    private DataDirectory(Path root, @Nullable Path logDirectory, Identity initialIdentity, LockFile lock)
            throws IOException, UnusableFilesException {
        if (!Files.exists(root.resolve(FORMAT_FILE))) {
            FileOwnership.requireUnused(root, logDirectory);
            writeFormat(root, initialIdentity);
        }
        Path wal = findWal(root, logDirectory);
        warnAboutForeignFiles(root, wal);
        this.root = root;
        this.logDirectory = logDirectory;
        this.lock = lock;
        this.identity = readFormat(root);
        this.ownership = FileOwnership.acquire(root, logDirectory, identity);
        try {
            upgradeFormat(root, identity);
            Placeholders.write(root, wal);
        } catch (IOException | RuntimeException e) {
            ownership.close();
            throw e;
        }
        restrictExisting(root, wal);
    }

    /**
     * Opens and locks a data directory, creating it if needed.
     *
     * @param logDirectory {@code --wal-dir}, or null for the default
     * @param initialIdentity the identity to record if the directory is new
     * @throws UnusableFilesException if the directory holds etcd's data, is incomplete or is in use
     */
    public static DataDirectory open(Path dataDir, @Nullable Path logDirectory, Identity initialIdentity)
            throws UnusableFilesException {
        Path root = dataDir.resolve(MEMBER);
        try {
            if (Identity.existsIn(dataDir)) {
                EtcdData.requireNotMixed(dataDir);
            } else {
                requireNoData(dataDir, logDirectory);
                create(dataDir);
            }
            LockFile lock = lock(root);
            try {
                return new DataDirectory(root, logDirectory, initialIdentity, lock);
            } catch (IOException | UnusableFilesException | RuntimeException e) {
                lock.close();
                throw e;
            }
        } catch (IOException e) {
            throw UnusableFilesException.of(dataDir, e);
        }
    }

    /** Creates the data directory and its root with owner-only permissions, unless they exist. */
    static void create(Path dataDir) throws IOException {
        FileSystem.real().createDirectoriesDurably(dataDir);
        FileSystem.real().createDirectoriesDurably(dataDir.resolve(MEMBER));
    }

    /** Returns the directory with the {@code format} file. It is the data directory only in layouts that are refused. */
    static Path findRoot(Path dataDir) {
        return Files.isRegularFile(dataDir.resolve(FORMAT_FILE)) ? dataDir : dataDir.resolve(MEMBER);
    }

    static Path findWal(Path root, @Nullable Path logDirectory) {
        return logDirectory == null ? root.resolve(WAL) : logDirectory;
    }

    /** Returns the directories of a member whose log is in {@code wal}. */
    static Map<DirectoryKind, Path> directories(Path root, Path wal) {
        return new EnumMap<>(Map.of(
                DirectoryKind.DATA,
                root,
                DirectoryKind.LOG,
                wal,
                DirectoryKind.STORE,
                root.resolve(STORE),
                DirectoryKind.SNAPSHOTS,
                root.resolve(SNAP)));
    }

    /**
     * Restricts Nightjar's files to their owner if a copy left them accessible to others. The data
     * directory itself, {@code --wal-dir} and link targets belong to the operator and keep their modes.
     */
    private static void restrictExisting(Path root, Path wal) {
        IOException failure = null;
        for (Map.Entry<DirectoryKind, Path> directory : directories(root, wal).entrySet()) {
            try {
                restrictOwnFiles(directory.getKey(), directory.getValue());
            } catch (IOException e) {
                failure = e;
            }
        }
        if (failure != null) {
            LOG.atWarn()
                    .addKeyValue("data-dir", root)
                    .addKeyValue("error", failure.toString())
                    .log("cannot restrict the permissions of the data files to their owner");
        }
    }

    private static void restrictOwnFiles(DirectoryKind kind, Path directory) throws IOException {
        if (kind == DirectoryKind.DATA) {
            OwnerOnlyFiles.restrict(directory);
            if (Files.exists(directory.resolveSibling(FIXTURES))) {
                restrictTree(directory.resolveSibling(FIXTURES));
            }
        }
        for (String name : Placeholders.namesIn(kind)) {
            restrictTree(directory.resolve(name));
        }
        for (String name : kind.ownNames(directory)) {
            if (SUBDIRECTORIES.contains(name)) {
                OwnerOnlyFiles.restrict(directory.resolve(name));
            } else {
                restrictTree(directory.resolve(name));
            }
        }
    }

    /** Skips hidden entries, which are not Nightjar's and may be as large as the {@code .snapshot} of an NFS server. */
    private static void restrictTree(Path path) throws IOException {
        OwnerOnlyFiles.restrict(path);
        if (Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) {
            try (DirectoryStream<Path> children = Files.newDirectoryStream(path)) {
                for (Path child : children) {
                    if (!Files.isHidden(child)) {
                        restrictTree(child);
                    }
                }
            }
        }
    }

    static LockFile lock(Path root) throws IOException, UnusableFilesException {
        return lock(root, "data", "");
    }

    /** Locks an existing directory. If it is in use, the error names its {@code kind} and ends with the advice. */
    static LockFile lock(Path directory, String kind, String advice) throws IOException, UnusableFilesException {
        try {
            return LockFile.exclusive(directory.resolve(LOCK));
        } catch (LockFile.HeldException e) {
            String holder = e.isByThisProcess() ? "server in this process" : "process";
            throw new UnusableFilesException(
                    "the " + kind + " directory " + directory + " is used by another " + holder + advice);
        }
    }

    /** Rejects a directory without a {@code format} file that holds the data of etcd or of an incomplete member. */
    static void requireNoData(Path dataDir, @Nullable Path logDirectory) throws IOException, UnusableFilesException {
        EtcdData.requireAbsent(dataDir, logDirectory);
        List<String> found = memberFiles(dataDir);
        if (!found.isEmpty()) {
            throw new UnusableFilesException("the data directory " + dataDir + " is incomplete: a restore into it was"
                    + " interrupted, or its format file is lost. Remove it and restore again or, if these files are not"
                    + " Nightjar's, move them away: " + abbreviate(found));
        }
    }

    /**
     * Returns the relative paths of the entries that a new member would overwrite or mistake for its own.
     * Subdirectories count only by their content, since they may have been prepared as mount points or links.
     */
    static List<String> memberFiles(Path dataDir) throws IOException {
        Path root = dataDir.resolve(MEMBER);
        List<String> found = new ArrayList<>();
        for (Map.Entry<DirectoryKind, Path> directory :
                directories(root, root.resolve(WAL)).entrySet()) {
            for (String name : directory.getKey().ownNames(directory.getValue())) {
                Path entry = directory.getValue().resolve(name);
                boolean prepared = SUBDIRECTORIES.contains(name) && Files.isDirectory(entry);
                boolean holdsNoData = name.equals(LOCK) || name.endsWith(".tmp");
                if (!prepared && !holdsNoData) {
                    found.add(dataDir.relativize(entry).toString());
                }
            }
        }
        return found;
    }

    static String abbreviate(List<String> names) {
        String listed = names.stream().limit(MAX_NAMES_LISTED).collect(Collectors.joining(", "));
        return names.size() <= MAX_NAMES_LISTED
                ? listed
                : listed + " and " + (names.size() - MAX_NAMES_LISTED) + " more";
    }

    /** Durably writes the {@code format} file, which marks the directory as initialized. */
    static void writeFormat(Path root, Identity identity) throws IOException {
        FileSystem.real().writeAtomically(root.resolve(FORMAT_FILE), formatText(identity));
    }

    /** Makes earlier releases refuse the directory, before it has anything that they would misread. */
    private static void upgradeFormat(Path root, Identity identity) throws IOException {
        if (!Files.readString(root.resolve(FORMAT_FILE)).equals(formatText(identity))) {
            writeFormat(root, identity);
        }
    }

    private static String formatText(Identity identity) {
        return "nightjar " + CURRENT_FORMAT + "\ncluster " + Long.toHexString(identity.clusterId()) + "\nmember "
                + identity.memberId() + "\n";
    }

    static Identity readFormat(Path root) throws IOException, UnusableFilesException {
        Path file = root.resolve(FORMAT_FILE);
        String text = Files.readString(file, StandardCharsets.ISO_8859_1);
        Matcher matcher = FORMAT.matcher(text);
        Matcher version = VERSION.matcher(text);
        if (version.lookingAt() && Integer.parseInt(version.group(1)) > CURRENT_FORMAT) {
            throw new UnusableFilesException(
                    file + " has format " + version.group(1) + "; this version reads formats up to " + CURRENT_FORMAT);
        }
        if (!matcher.matches()) {
            throw new UnusableFilesException(file + " has an unknown format: it begins with \""
                    + text.lines().findFirst().orElse("") + "\"");
        }
        return new Identity(Long.parseUnsignedLong(matcher.group(1), 16), MemberId.parse(matcher.group(2)));
    }

    /** Logs one line for each directory that holds foreign files, however many they are. */
    private static void warnAboutForeignFiles(Path root, Path wal) throws IOException {
        Path dataDir = root.resolveSibling("");
        List<String> outside = new ArrayList<>(FileSystem.real().list(dataDir));
        outside.removeAll(List.of(FIXTURES, Volume.FORCE_MARKER, Volume.SET_ASIDE_MARKER));
        outside.removeIf(Volume::isRemovedData);
        warnAboutForeignFiles(dataDir, outside, root, wal);
        for (Map.Entry<DirectoryKind, Path> directory : directories(root, wal).entrySet()) {
            List<String> names = directory.getKey().foreignNames(directory.getValue());
            names.removeAll(Placeholders.namesIn(directory.getKey()));
            names.remove(EtcdImport.ORIGINAL);
            warnAboutForeignFiles(directory.getValue(), names, root, wal);
        }
    }

    private static void warnAboutForeignFiles(Path directory, List<String> names, Path root, Path wal) {
        names.removeAll(List.of(LOST_AND_FOUND, childTowards(directory, wal), childTowards(directory, root)));
        if (!names.isEmpty()) {
            LOG.atWarn()
                    .addKeyValue("filename", abbreviate(names))
                    .addKeyValue("data-dir", directory)
                    .log("found invalid file under data directory");
        }
    }

    /** Returns the name of the entry of {@code directory} that is or contains {@code path}, or "" if there is none. */
    private static String childTowards(Path directory, Path path) {
        Path parent = directory.toAbsolutePath().normalize();
        Path child = path.toAbsolutePath().normalize();
        return child.startsWith(parent) ? parent.relativize(child).getName(0).toString() : "";
    }

    public Identity identity() {
        return identity;
    }

    public Path wal() {
        return ownership.wal();
    }

    /** Returns {@code --wal-dir}, or null if it is not set. */
    @Nullable
    Path logDirectory() {
        return logDirectory;
    }

    FileOwnership ownership() {
        return ownership;
    }

    Path root() {
        return root;
    }

    Path store() {
        return root.resolve(STORE);
    }

    public Path snapshots() {
        return root.resolve(SNAP);
    }

    Path reserve() {
        return root.resolve(RESERVE);
    }

    /** Unlocks the directory. */
    @Override
    public void close() throws IOException {
        try (lock) {
            ownership.close();
        }
    }
}
