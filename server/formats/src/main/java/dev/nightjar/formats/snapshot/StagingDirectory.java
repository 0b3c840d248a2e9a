/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import dev.nightjar.formats.bbolt.Database;
import dev.nightjar.formats.snapshot.StoreRestore.RestoredState;
import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.StoreWriter;
import dev.nightjar.mvcc.hash.HistoryDigest;
import dev.nightjar.mvcc.rows.RowTypes;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.apply.StagingArea;
import dev.nightjar.state.auth.LoginListener;
import dev.nightjar.state.cluster.StandbyRegistry.StagedFile;
import dev.nightjar.state.lease.LeaseTable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** A {@link StagingArea} in a directory, which is created when it is needed. Confined to the apply thread. */
public final class StagingDirectory implements StagingArea {

    private static final String FILE_PREFIX = "staged-";
    private static final String STORE = "store";
    private static final String CHECKPOINT = "checkpoint";

    /** The rows that a snapshot of the source replaces, and the row that describes the staged file. */
    private static final Set<Integer> REPLACED_ROWS =
            Set.of(RowTypes.LEASE, RowTypes.RAISED_REVISION, RowTypes.TIME_JUMP, RowTypes.STAGED_FILE);

    private final FileSystem files;
    private final Path directory;
    private final long segmentBytes;
    private final LongSupplier storeIds;

    /**
     * @param segmentBytes the size of the member's store segments
     * @param storeIds supplies random numbers
     */
    public StagingDirectory(FileSystem files, Path directory, long segmentBytes, LongSupplier storeIds) {
        this.storeIds = storeIds;
        this.files = files;
        this.directory = directory;
        this.segmentBytes = segmentBytes;
    }

    private Path path(StagedFile file) {
        return directory.resolve(FILE_PREFIX + file.id());
    }

    @Override
    public void append(StagedFile file, ByteBuffer data) throws IOException {
        boolean first = file.bytes() == 0;
        files.createDirectoriesDurably(directory);
        try (FileHandle handle =
                files.open(path(file), first ? FileSystem.OpenMode.OVERWRITE : FileSystem.OpenMode.READ_WRITE)) {
            files.writeWithRetry(handle, data, file.bytes());
            handle.sync();
        }
        if (first) {
            files.syncDirectory(directory);
        }
    }

    @Override
    public MemorySegment map(StagedFile file, Arena arena) throws IOException {
        try (FileHandle handle = files.open(path(file), FileSystem.OpenMode.READ)) {
            if (handle.size() < file.bytes()) {
                throw new IOException(path(file) + " is truncated");
            }
            return handle.map(file.bytes(), arena);
        }
    }

    @Override
    public Path restore(StagedFile file, StoreWriter current, Entry command) throws IOException {
        deleteTree(directory.resolve(STORE));
        Path checkpoint = directory.resolve(CHECKPOINT);
        deleteTree(checkpoint);
        files.createDirectories(checkpoint);

        var options =
                new SegmentLog.Options(files, directory.resolve(STORE), segmentBytes, storeIds.getAsLong(), _ -> {});
        try (Arena arena = Arena.ofConfined()) {
            Database source = Database.open(SnapshotFile.verifyChecksum(map(file, arena)));
            StoreRestore restore = StoreRestore.from(source, SourceSnapshot.ANY_VERSION);
            restore.writeHistory(SegmentLog.open(options), 0);
            LeaseTable leases = new LeaseTable();
            try (MvccStore store =
                    MvccStore.open(SegmentLog.open(options), Runnable::run, /* maxListedBytes= */ 0, leases)) {
                restore.writeHistoryRows(store);
                store.startTimes(command.snapshot().getTimeMs());
                store.setDigest(HistoryDigest.afterRaise(current.currentDigest(), store.currentRevision()));
                store.copyRows(current, type -> !REPLACED_ROWS.contains(type));
                writeRegistries(source, store, new Registries(store, leases, LoginListener.NONE), command);
                store.rollSegment();
                store.checkpoint(checkpoint);
            }
        }
        return checkpoint;
    }

    private static void writeRegistries(Database source, StoreWriter store, Registries registries, Entry command)
            throws IOException {
        var state = new RestoredState(store, registries, command.index(), command.term());
        source.read(Buckets.LEASE, (_, value) -> {
            StoredLease lease = StoredLease.parse(Buckets.copyValue(Buckets.LEASE, value));
            registries.lessor().hold(lease.id(), lease.ttlSeconds());
            state.commitIfFull();
        });
        registries.auth().replace(StoreRestore.readAuth(source));
        registries.standby().set(command.snapshot().getState());
        state.commit();
    }

    @Override
    public void retainOnly(@Nullable StagedFile file) throws IOException {
        for (String name : files.exists(directory) ? files.list(directory) : List.<String>of()) {
            Path path = directory.resolve(name);
            boolean own = name.startsWith(FILE_PREFIX) || name.equals(STORE) || name.equals(CHECKPOINT);
            if (own && (file == null || !path.equals(path(file)))) {
                deleteTree(path);
            }
        }
    }

    private void deleteTree(Path path) throws IOException {
        if (Files.isDirectory(path)) {
            for (String name : files.list(path)) {
                deleteTree(path.resolve(name));
            }
        }
        files.deleteIfExists(path);
    }
}
