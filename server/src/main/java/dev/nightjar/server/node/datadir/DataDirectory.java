/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.datadir;

import dev.nightjar.common.fs.FileHandle;
import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.common.fs.OwnerOnlyFiles;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.node.datadir.Ownership.OwnerFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The locked data directory of a member. A directory with foreign content is rejected and left unchanged. Not
 * thread-safe.
 *
 * <pre>
 *   wal/      the Raft log, unless --wal-dir is set
 *   store/    the segments of the key-value store
 *   snap/     Raft snapshots, which are hard links to segments
 *   fixtures/ self-signed certificates
 *   reserve   space reserved for a full disk, see {@link DiskReserve}
 *   LOCK      locked while a process uses the directory
 *   format    the layout version, cluster ID and member ID
 *   owner     ties the log, store and snapshots to this directory, see {@link Ownership}
 *   peers     the runs of this member and its peers, see {@link PeerIdentities}
 *   founding  a marker that exists during {@link MemberInitializer#bootstrap}
 * </pre>
 */
public final class DataDirectory implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DataDirectory.class);
    private static final Pattern VERSION = Pattern.compile("nightjar (\\d+)\n");
    private static final Pattern FORMAT =
            Pattern.compile("nightjar 1\ncluster ([0-9a-f]{1,16})\nmember ([0-9a-f]{1,16})\n");
    /** The number of foreign files that an error message lists. */
    private static final int MAX_NAMES_LISTED = 5;

    private static final String FORMAT_TEMP_FILE = "format.tmp";
    private static final Set<String> TEMPORARY_NAMES =
            Set.of(FORMAT_TEMP_FILE, OwnerFile.NAME + ".tmp", PeerIdentities.NAME + ".tmp");
    static final String FORMAT_FILE = "format";
    static final String LOCK = "LOCK";
    static final String WAL = "wal";
    static final String STORE = "store";
    static final String SNAP = "snap";
    static final String RESERVE = "reserve";
    static final String BOOTSTRAP_MARKER = "founding";
    private static final String FIXTURES = "fixtures";

    /** Exists in the root of a fresh volume, which is often mounted directly at the data directory. */
    static final String LOST_AND_FOUND = "lost+found";

    private static final Set<String> KNOWN_NAMES = Set.of(
            WAL,
            STORE,
            SNAP,
            RESERVE,
            BOOTSTRAP_MARKER,
            FIXTURES,
            LOCK,
            FORMAT_FILE,
            LOST_AND_FOUND,
            OwnerFile.NAME,
            PeerIdentities.NAME);

    private final Path root;

    private final @Nullable Path logDirectory;

    private final Identity identity;
    private final DirectoryLock lock;
    private final Ownership ownership;

    private DataDirectory(Path root, @Nullable Path logDirectory, Identity initialIdentity, DirectoryLock lock)
            throws IOException, UnusableFilesException {
        if (!Files.exists(root.resolve(FORMAT_FILE))) {
            Ownership.requireUnused(root, logDirectory);
            writeFormat(root, initialIdentity);
        }
        warnAboutUnknownFiles(root, listExceptLog(root, logDirectory));
        this.root = root;
        this.logDirectory = logDirectory;
        this.lock = lock;
        this.identity = readFormat(root);
        this.ownership = Ownership.acquire(root, logDirectory, identity);
        restrictExisting(root, ownership.wal());
    }

    /**
     * Opens and locks a data directory, creating it if needed.
     *
     * @param logDirectory {@code --wal-dir}, or null for the default
     * @param initialIdentity the identity to record if the directory is new
     * @throws UnusableFilesException if the directory has foreign content or is in use
     */
    public static DataDirectory open(Path root, @Nullable Path logDirectory, Identity initialIdentity)
            throws UnusableFilesException {
        try {
            create(root);
            rejectForeignFiles(root, listExceptLog(root, logDirectory));
            DirectoryLock lock = lock(root);
            try {
                return new DataDirectory(root, logDirectory, initialIdentity, lock);
            } catch (IOException | UnusableFilesException | RuntimeException e) {
                lock.close();
                throw e;
            }
        } catch (IOException e) {
            throw UnusableFilesException.of(root, e);
        }
    }

    /** Creates the directory with owner-only permissions, unless it exists. */
    static void create(Path root) throws IOException {
        if (!Files.exists(root)) {
            OwnerOnlyFiles.createDirectories(root);
        }
    }

    /**
     * Restricts files to their owner if an older version or a copy left them accessible to others. The data directory
     * itself, {@code --wal-dir} and link targets belong to the operator and keep their modes.
     */
    private static void restrictExisting(Path root, Path wal) {
        IOException failure = null;
        try {
            restrictChildren(wal);
        } catch (IOException e) {
            failure = e;
        }
        for (String name : KNOWN_NAMES) {
            Path entry = root.resolve(name);
            try {
                if (Files.exists(entry)) {
                    restrictTree(entry);
                }
            } catch (IOException e) {
                failure = e;
            }
        }
        if (failure != null) {
            LOG.atWarn()
                    .addKeyValue("data-dir", root)
                    .addKeyValue("error", failure.toString())
                    .log("cannot make data files owner-only");
        }
    }

    private static void restrictTree(Path path) throws IOException {
        if (path.endsWith(LOST_AND_FOUND)) {
            return;
        }
        OwnerOnlyFiles.restrict(path);
        if (Files.isDirectory(path)) {
            restrictChildren(path);
        }
    }

    private static void restrictChildren(Path directory) throws IOException {
        for (String name : names(directory)) {
            Path child = directory.resolve(name);
            if (!Files.isSymbolicLink(child)) {
                restrictTree(child);
            }
        }
    }

    static DirectoryLock lock(Path root) throws IOException, UnusableFilesException {
        return DirectoryLock.acquire(root, "data", "");
    }

    static void rejectForeignFiles(Path root, Set<String> names) throws UnusableFilesException {
        if (names.contains(FORMAT_FILE)) {
            return;
        }
        Set<String> foreign = new TreeSet<>(names);
        foreign.removeAll(Set.of(LOCK, FIXTURES, LOST_AND_FOUND));
        if (foreign.contains("member")) {
            throw new UnusableFilesException("the data directory " + root
                    + " belongs to an etcd server. To migrate its data, stop etcd and restore into a new directory: "
                    + "nightjar snapshot restore " + root.resolve("member/snap/db")
                    + " --skip-hash-check --data-dir=DIRECTORY");
        }
        if (!foreign.isEmpty() && KNOWN_NAMES.containsAll(foreign)) {
            throw new UnusableFilesException("the data directory " + root
                    + " is incomplete: a restore into it was interrupted. Remove it and restore again");
        }
        if (!foreign.isEmpty()) {
            throw new UnusableFilesException(
                    "the data directory " + root + " is not empty and not Nightjar's: it holds " + abbreviate(foreign));
        }
    }

    private static String abbreviate(Set<String> names) {
        String listed = names.stream().limit(MAX_NAMES_LISTED).collect(Collectors.joining(", "));
        return names.size() <= MAX_NAMES_LISTED
                ? listed
                : listed + " and " + (names.size() - MAX_NAMES_LISTED) + " more";
    }

    /** Durably writes the {@code format} file, which marks the directory as initialized. */
    static void writeFormat(Path root, Identity identity) throws IOException {
        String text = "nightjar 1\ncluster " + Long.toHexString(identity.clusterId()) + "\nmember "
                + identity.memberId() + "\n";
        FileSystem files = FileSystem.real();
        Path temporary = root.resolve(FORMAT_TEMP_FILE);
        try (FileHandle file = files.open(temporary, FileSystem.OpenMode.OVERWRITE)) {
            file.writeFully(StandardCharsets.US_ASCII.encode(text), 0);
            file.sync();
        }
        files.rename(temporary, root.resolve(FORMAT_FILE));
        files.syncDirectory(root);
    }

    static Identity readFormat(Path root) throws IOException, UnusableFilesException {
        Path file = root.resolve(FORMAT_FILE);
        String text = Files.readString(file, StandardCharsets.ISO_8859_1);
        Matcher matcher = FORMAT.matcher(text);
        Matcher version = VERSION.matcher(text);
        if (version.lookingAt() && !version.group(1).equals("1")) {
            throw new UnusableFilesException(
                    file + " has format " + version.group(1) + "; this version reads format 1 only");
        }
        if (!matcher.matches()) {
            throw new UnusableFilesException(file + " has an unknown format: it begins with \""
                    + text.lines().findFirst().orElse("") + "\"");
        }
        return new Identity(Long.parseUnsignedLong(matcher.group(1), 16), MemberId.parse(matcher.group(2)));
    }

    private static void warnAboutUnknownFiles(Path root, Set<String> names) {
        for (String name : names) {
            if (!KNOWN_NAMES.contains(name)) {
                LOG.atWarn()
                        .addKeyValue("filename", name)
                        .addKeyValue("data-dir", root)
                        .log("found invalid file under data directory");
            }
        }
    }

    /** Lists a data directory, omitting a {@code --wal-dir} that is inside it. */
    static Set<String> listExceptLog(Path root, @Nullable Path logDirectory) throws IOException {
        Set<String> names = names(root);
        if (logDirectory != null) {
            Path log = logDirectory.toAbsolutePath().normalize();
            names.removeIf(
                    name -> log.startsWith(root.resolve(name).toAbsolutePath().normalize()));
        }
        return names;
    }

    static Set<String> names(Path root) throws IOException {
        try (Stream<Path> entries = Files.list(root)) {
            return entries.map(entry -> entry.getFileName().toString())
                    .filter(name -> !TEMPORARY_NAMES.contains(name))
                    .collect(Collectors.toCollection(TreeSet::new));
        }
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

    Ownership ownership() {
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
