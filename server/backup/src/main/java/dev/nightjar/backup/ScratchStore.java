/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import dev.nightjar.formats.snapshot.RestoreSource;
import dev.nightjar.formats.snapshot.SnapshotFile;
import dev.nightjar.formats.snapshot.StoreBackup;
import dev.nightjar.formats.snapshot.StoreRestore.RestoredState;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.OwnerOnlyFiles;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.auth.LoginListener;
import dev.nightjar.state.lease.LeaseTable;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.Comparator;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A restored store in a temporary directory, which is deleted on close. Not thread-safe. */
public final class ScratchStore implements AutoCloseable {
    private final Path directory;
    private final MvccStore store;
    private final Registries registries;

    private ScratchStore(Path directory, MvccStore store, Registries registries) {
        this.directory = directory;
        this.store = store;
        this.registries = registries;
    }

    /** @param revisionBump see {@link RestoreSource#writeHistory} */
    public static ScratchStore restore(Path parent, RestoreSource source, long revisionBump) throws IOException {
        Path directory = Files.createTempDirectory(parent, "nightjar-restore-");
        MvccStore store = null;
        ScratchStore restored = null;
        try {
            var options = new SegmentLog.Options(FileSystem.real(), directory, SegmentLog.SEGMENT_BYTES, 1, _ -> {});
            source.writeHistory(SegmentLog.open(options), revisionBump);
            LeaseTable leases = new LeaseTable();
            store = MvccStore.open(SegmentLog.open(options), leases);
            Registries registries = new Registries(store, leases, LoginListener.NONE);
            RestoredState state = new RestoredState(store, registries, 1, 1);
            source.writeMetadata(state);
            state.commit();
            restored = new ScratchStore(directory, store, registries);
            return restored;
        } finally {
            if (restored == null) {
                delete(store, directory);
            }
        }
    }

    public StoreReader store() {
        return store;
    }

    public Registries registries() {
        return registries;
    }

    /** Writes the store as an etcd snapshot. The file appears only when it is complete. */
    public void saveSnapshot(Path file) throws IOException {
        Path partial = directory.resolve("snapshot");
        try (StoreBackup backup = StoreBackup.take(store, registries);
                FileChannel channel =
                        OwnerOnlyFiles.open(partial, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            boolean measuring = true;
            while (measuring) {
                measuring = backup.encoder().measure();
            }
            MessageDigest digest = SnapshotFile.digest();
            OutputStream out = new DigestOutputStream(Channels.newOutputStream(channel), digest);
            ByteBuffer chunk = ByteBuffer.allocate(1 << 20);
            for (long bytes = backup.encoder().sizeBytes(); bytes > 0; bytes -= chunk.position()) {
                backup.encoder().read(chunk.clear());
                out.write(chunk.array(), 0, chunk.position());
            }
            out.write(digest.digest());
            channel.force(true);
        }
        Files.move(partial, file);
        FileSystem.real()
                .syncDirectory(Objects.requireNonNull(file.toAbsolutePath().getParent()));
    }

    @Override
    public void close() throws IOException {
        delete(store, directory);
    }

    private static void delete(@Nullable MvccStore store, Path directory) throws IOException {
        try {
            if (store != null) {
                store.close();
            }
        } finally {
            deleteTree(directory);
        }
    }

    /** Deletes a directory with its content. */
    public static void deleteTree(Path directory) throws IOException {
        try (Stream<Path> paths = Files.walk(directory)) {
            for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                Files.deleteIfExists(path);
            }
        }
    }
}
