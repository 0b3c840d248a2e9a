/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotStorage;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotWriter;
import dev.nightjar.common.fs.OwnerOnlyFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Comparator;
import java.util.stream.Stream;

/**
 * JRaft creates a snapshot's directory and metadata file with the process's umask, so this writer creates them first.
 */
final class OwnerOnlySnapshotWriter extends LocalSnapshotWriter {
    private volatile boolean synced;

    private OwnerOnlySnapshotWriter(Path directory, LocalSnapshotStorage storage, RaftOptions options) {
        super(directory.toString(), storage, options);
    }

    /** Begins a snapshot in a directory, deleting what an unfinished one left there. */
    static OwnerOnlySnapshotWriter begin(Path directory, LocalSnapshotStorage storage, RaftOptions options)
            throws IOException {
        if (Files.exists(directory)) {
            try (Stream<Path> paths = Files.walk(directory)) {
                for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                    Files.delete(path);
                }
            }
        }
        OwnerOnlyFiles.createDirectories(directory);
        return new OwnerOnlySnapshotWriter(directory, storage, options);
    }

    /** Creates the temporary file that JRaft writes the metadata to and then renames. */
    static void prepareMetadata(Path snapshot) throws IOException {
        Path temporary = snapshot.resolve(JRAFT_SNAPSHOT_META_FILE + ".tmp");
        OwnerOnlyFiles.open(temporary, StandardOpenOption.CREATE, StandardOpenOption.WRITE)
                .close();
    }

    /**
     * Writes the metadata once, in {@link Snapshots#register}. JRaft syncs again when it closes the writer, and would
     * stop the member if the disk were full by then.
     */
    @Override
    public boolean sync() throws IOException {
        if (!synced) {
            prepareMetadata(Path.of(getPath()));
            synced = super.sync();
        }
        return synced;
    }
}
