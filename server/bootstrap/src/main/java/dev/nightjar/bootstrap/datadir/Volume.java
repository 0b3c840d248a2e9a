/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import dev.nightjar.consensus.RaftLogCheck;
import dev.nightjar.consensus.jraft.RaftFiles;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.offline.StoreRows;
import dev.nightjar.mvcc.rows.Row;
import dev.nightjar.mvcc.rows.RowTypes;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.engine.ReadOnlyLog;
import dev.nightjar.state.cluster.EpochRegistry;
import dev.nightjar.state.cluster.History;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds out what the volume of a member holds before the member starts.
 *
 * @param logDirectory {@code --wal-dir}, or null for the default
 */
public record Volume(Path dataDir, @Nullable Path logDirectory) {

    /**
     * Exists while {@code --force-new-cluster} stays set after it was handled. The file remains when the member's
     * directory is moved aside.
     */
    static final String FORCE_MARKER = "force-new-cluster.done";

    /** Holds the value of {@code --set-aside} that was handled last. It is stored like {@link #FORCE_MARKER}. */
    static final String SET_ASIDE_MARKER = "set-aside.done";

    /** Bounds the search for other data, so that a large volume does not delay the start. */
    private static final int MAX_DEPTH = 3;

    private static final int MAX_ENTRIES = 2000;

    /**
     * Returns the member's history. It includes the entries that the log adds to the last applied term, and has the
     * highest term that the member has seen or that a recovery has given it. Reads the whole store.
     */
    public History readHistory() throws UnusableFilesException {
        try (OfflineDataDirectory directory = OfflineDataDirectory.open(dataDir, logDirectory);
                ReadOnlyLog store = ReadOnlyLog.open(FileSystem.real(), directory.store())) {
            FrameInfo applied = store == null ? FrameInfo.INITIAL : store.last();
            List<Row> rows = store == null ? List.of() : StoreRows.read(store, RowTypes.EPOCH);
            RaftLogCheck log = checkLog(directory);
            long index = log.lastTerm() == applied.appliedTerm() ? log.lastIndex() : 0;
            return new History(
                    EpochRegistry.decode(rows).toHistory(applied).epochs(),
                    Math.max(applied.appliedTerm(), RaftFiles.readTerm(directory.snapshots())),
                    Math.max(applied.appliedIndex(), index),
                    applied.revision());
        } catch (IOException e) {
            throw UnusableFilesException.of(dataDir, e);
        }
    }

    private static RaftLogCheck checkLog(OfflineDataDirectory directory) throws IOException {
        return FileOwnership.hasLog(directory.wal())
                ? RaftFiles.checkLog(directory.wal(), directory.snapshots())
                : new RaftLogCheck(1, 0, 0, List.of());
    }

    private boolean hasEntry() throws IOException, UnusableFilesException {
        try (OfflineDataDirectory directory = OfflineDataDirectory.open(dataDir, logDirectory);
                ReadOnlyLog store = ReadOnlyLog.open(FileSystem.real(), directory.store())) {
            return checkLog(directory).lastIndex() > 0
                    || (store != null && store.last().appliedIndex() > 0);
        }
    }

    /** Returns whether an initialized member has a snapshot or an entry, or may have one in a log that is missing. */
    public boolean hasState() throws UnusableFilesException {
        try {
            return Identity.hasSnapshot(dataDir)
                    || (logDirectory != null && !FileOwnership.hasLog(logDirectory))
                    || hasEntry();
        } catch (IOException e) {
            throw UnusableFilesException.of(dataDir, e);
        }
    }

    public boolean isForceHandled() {
        return Files.exists(dataDir.resolve(FORCE_MARKER));
    }

    public void setForceHandled(boolean handled) throws UnusableFilesException {
        try {
            if (handled && !isForceHandled()) {
                FileSystem.real().writeAtomically(dataDir.resolve(FORCE_MARKER), "");
            } else if (!handled) {
                Files.deleteIfExists(dataDir.resolve(FORCE_MARKER));
            }
        } catch (IOException e) {
            throw UnusableFilesException.of(dataDir, e);
        }
    }

    /** Returns the value of {@code --set-aside} that was handled last, or an empty text. */
    public String readSetAside() throws UnusableFilesException {
        try {
            Path marker = dataDir.resolve(SET_ASIDE_MARKER);
            return Files.exists(marker) ? Files.readString(marker) : "";
        } catch (IOException e) {
            throw UnusableFilesException.of(dataDir, e);
        }
    }

    /** @param value an empty text if the flag is not set */
    public void writeSetAside(String value) throws UnusableFilesException {
        if (value.equals(readSetAside())) {
            return;
        }
        try {
            if (value.isEmpty()) {
                Files.delete(dataDir.resolve(SET_ASIDE_MARKER));
            } else {
                DataDirectory.create(dataDir);
                FileSystem.real().writeAtomically(dataDir.resolve(SET_ASIDE_MARKER), value);
            }
        } catch (IOException e) {
            throw UnusableFilesException.of(dataDir, e);
        }
    }

    /** Returns a directory into which this member has moved its data, or null. */
    public @Nullable Path findRemovedData() {
        File[] children = dataDir.toFile().listFiles((_, name) -> isRemovedData(name));
        return Stream.of(children == null ? new File[0] : children)
                .map(File::toPath)
                .filter(removed -> Files.exists(removed.resolve(DataDirectory.FORMAT_FILE)))
                .max(Comparator.naturalOrder())
                .orElse(null);
    }

    static boolean isRemovedData(String name) {
        return name.startsWith(DataDirectory.REMOVED_MEMBER);
    }

    /**
     * Returns a data directory that another deployment has probably left on this volume, or null. It looks inside the data
     * directory and next to it, and through the whole parent if that is a mount point.
     */
    public @Nullable Path findOtherData() throws UnusableFilesException {
        Path own = dataDir.toAbsolutePath().normalize();
        Path parent = own.getParent();
        try {
            List<Path> candidates = new ArrayList<>(descendants(own, MAX_DEPTH - 1));
            if (parent != null && parent.getParent() != null && MemberInitializer.isLinkOrMount(parent)) {
                candidates.addAll(descendants(parent, MAX_DEPTH));
            } else if (parent != null) {
                descendants(parent, 1).stream()
                        .filter(path -> path.equals(parent) || path.toString().endsWith(".etcd"))
                        .forEach(candidates::add);
            }
            return candidates.stream()
                    .filter(path -> !path.equals(own) && holdsOtherData(path, own))
                    .findFirst()
                    .orElse(null);
        } catch (IOException e) {
            throw UnusableFilesException.of(dataDir, e);
        }
    }

    /** Members of Nightjar may share a volume, each with a directory that is named for it. */
    private static boolean holdsOtherData(Path directory, Path own) {
        boolean isDefault = directory.endsWith("default.etcd");
        boolean isNightjar = Files.exists(directory.resolve(DataDirectory.MEMBER, DataDirectory.FORMAT_FILE));
        try {
            return isNightjar
                    ? isDefault || directory.startsWith(own) || own.startsWith(directory)
                    : (isDefault && !Files.isExecutable(directory))
                            || EtcdData.hasDatabase(directory.resolve(DataDirectory.MEMBER));
        } catch (IOException _) {
            return true; // it has a member directory of another user
        }
    }

    /** Lists the directories breadth first, from the given one. Skips links and what cannot be read. */
    private static List<Path> descendants(Path top, int depth) {
        List<Path> found = new ArrayList<>(List.of(top));
        for (int i = 0; i < found.size() && found.get(i).getNameCount() - top.getNameCount() < depth; i++) {
            File[] children = found.get(i).toFile().listFiles();
            Stream.of(children == null ? new File[0] : children)
                    .map(File::toPath)
                    .filter(child -> Files.isDirectory(child, LinkOption.NOFOLLOW_LINKS))
                    .limit(MAX_ENTRIES - found.size())
                    .forEach(found::add);
        }
        return found;
    }
}
