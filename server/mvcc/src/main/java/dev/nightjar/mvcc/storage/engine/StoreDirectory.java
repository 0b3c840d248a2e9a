/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.engine.CheckResult.Finding;
import dev.nightjar.mvcc.storage.segment.SegmentHeader;
import dev.nightjar.mvcc.storage.segment.SegmentName;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The locked directory of a store. Not thread-safe, except for {@link #deleteStale(Path)}.
 *
 * <pre>
 *   LOCK            locked while the store is open
 *   format          the format version and the name of the current data directory
 *   data-00000001/  the segments and the index snapshot
 * </pre>
 *
 * <p>A Raft snapshot is installed atomically by building a second data directory and then replacing {@code format}.
 * Files with other names are ignored and never deleted.
 */
final class StoreDirectory implements AutoCloseable {

    /** See {@link Recovery#writeCorruptionMarker}. */
    static final String CORRUPTION_MARKER = "corrupt";

    private static final Logger LOG = LoggerFactory.getLogger(StoreDirectory.class);
    private static final String LOCK = "LOCK";
    private static final String FORMAT = "format";
    private static final String KIND = "store";
    private static final String DATA = "data";
    private static final Pattern DATA_NAME = Pattern.compile("data-(\\d{8})");

    private final FileSystem files;
    private final Path root;
    private final Closeable lock;
    private volatile @Nullable Path data;

    private StoreDirectory(FileSystem files, Path root, Closeable lock) {
        this.files = files;
        this.root = root;
        this.lock = lock;
    }

    /** Creates the directory if needed, locks it, and deletes stale data directories. */
    static StoreDirectory open(FileSystem files, Path root) throws IOException {
        files.createDirectoriesDurably(root);
        StoreDirectory directory = new StoreDirectory(files, root, files.lock(root.resolve(LOCK)));
        try {
            directory.load();
            return directory;
        } catch (IOException | RuntimeException e) {
            directory.close();
            throw e;
        }
    }

    private void load() throws IOException {
        data = currentData(files, root);
        deleteStale();
    }

    /** Deletes all data directories but the current one. */
    void deleteStale() throws IOException {
        for (String name : files.list(root)) {
            Path path = root.resolve(name);
            if (DATA_NAME.matcher(name).matches() && !path.equals(data)) {
                deleteStale(path);
            }
        }
    }

    /** Returns the current data directory, or null if there is no format file. */
    private static @Nullable Path currentData(FileSystem files, Path root) throws IOException {
        Path formatFile = root.resolve(FORMAT);
        if (!files.exists(formatFile)) {
            return null;
        }
        String name = TextFile.read(files, formatFile, KIND).get(DATA);
        if (name == null || !files.exists(root.resolve(name))) {
            throw new CorruptStoreException(formatFile, 0, "the data directory " + name + " is missing");
        }
        return root.resolve(name);
    }

    /**
     * What {@link #open} would find.
     *
     * @param data the current data directory, or null if the store was never completely created
     * @param findings the directories that would be deleted
     */
    record Inspection(@Nullable Path data, List<Finding> findings) {}

    /**
     * Inspects a directory without locking or changing it.
     *
     * @throws CorruptStoreException if {@link #open} would reject it
     */
    static Inspection inspect(FileSystem files, Path root) throws IOException {
        Path data = currentData(files, root);
        List<Finding> findings = new ArrayList<>();
        for (String name : files.exists(root) ? files.list(root) : List.<String>of()) {
            Path path = root.resolve(name);
            if (DATA_NAME.matcher(name).matches() && !path.equals(data) && !holdsOnlyOtherFiles(files, path)) {
                if (data == null) {
                    requireNoData(files, root, path);
                }
                findings.add(
                        Finding.repairable(path, 0, "stale data directory, left by an interrupted snapshot install"));
            }
        }
        return new Inspection(data, findings);
    }

    private static boolean holdsOnlyOtherFiles(FileSystem files, Path directory) throws IOException {
        return !files.list(directory).isEmpty() && dataFiles(files, directory).isEmpty();
    }

    private static void requireNoData(FileSystem files, Path root, Path directory) throws IOException {
        if (holdsData(files, directory)) {
            throw new CorruptStoreException(
                    root.resolve(FORMAT), 0, "the file is missing, though " + directory + " holds data");
        }
    }

    /**
     * Deletes a data directory that is not current. It remains, until a later start, if it holds other files, such as
     * the {@code .nfsXXXX} names that NFS gives to deleted files that are still mapped.
     */
    void deleteStale(Path directory) throws IOException {
        if (data == null) {
            requireNoData(files, root, directory);
        }
        for (String name : dataFiles(files, directory)) {
            files.delete(directory.resolve(name));
        }
        try {
            files.delete(directory);
        } catch (DirectoryNotEmptyException e) {
            LOG.atWarn()
                    .addKeyValue("path", directory)
                    .log("did not delete an obsolete store directory, because it contains unknown files");
        }
    }

    /** Returns whether a store creates an entry of this name in its root. */
    static boolean isOwnName(String name) {
        return name.equals(LOCK)
                || withoutTemporarySuffix(name).equals(FORMAT)
                || DATA_NAME.matcher(name).matches();
    }

    /** Returns the names of the store's unfinished files in a data directory. */
    static List<String> temporaryFiles(FileSystem files, Path directory) throws IOException {
        List<String> names = dataFiles(files, directory);
        names.removeIf(name -> !name.endsWith(SegmentName.TEMPORARY_SUFFIX));
        return names;
    }

    /** Returns the names of the store's files in a data directory, finished or not. */
    private static List<String> dataFiles(FileSystem files, Path directory) throws IOException {
        List<String> names = new ArrayList<>();
        for (String name : files.list(directory)) {
            String finalName = withoutTemporarySuffix(name);
            if (SegmentName.parse(finalName) != null
                    || finalName.equals(IndexSnapshotManager.NAME)
                    || finalName.equals(CORRUPTION_MARKER)) {
                names.add(name);
            }
        }
        return names;
    }

    private static String withoutTemporarySuffix(String name) {
        return name.endsWith(SegmentName.TEMPORARY_SUFFIX)
                ? name.substring(0, name.length() - SegmentName.TEMPORARY_SUFFIX.length())
                : name;
    }

    /** An interrupted creation leaves at most one segment, without frames. */
    private static boolean holdsData(FileSystem files, Path directory) throws IOException {
        List<String> names = dataFiles(files, directory);
        if (names.size() > 1) {
            return true;
        }
        for (String name : names) {
            try (FileHandle file = files.open(directory.resolve(name), OpenMode.READ)) {
                if (file.size() > SegmentHeader.BYTES) {
                    return true;
                }
            }
        }
        return false;
    }

    /** Returns the current data directory, or null if the store has not been created yet. */
    @Nullable
    Path data() {
        return data;
    }

    /** Creates an empty data directory, which is not current until {@link #switchTo}. */
    Path createNext() throws IOException {
        int number = 1;
        for (String name : files.list(root)) {
            var matcher = DATA_NAME.matcher(name);
            if (matcher.matches()) {
                number = Math.max(number, Integer.parseInt(matcher.group(1)) + 1);
            }
        }
        Path next = root.resolve(String.format(Locale.ROOT, "data-%08d", number));
        files.createDirectories(next);
        return next;
    }

    /** Makes {@code next} the current data directory. Its files must be durable. */
    void switchTo(Path next) throws IOException {
        files.syncDirectory(next);
        files.syncDirectory(root);
        TextFile.write(files, root.resolve(FORMAT), KIND, Map.of(DATA, String.valueOf(next.getFileName())));
        data = next;
    }

    @Override
    public void close() throws IOException {
        lock.close();
    }
}
