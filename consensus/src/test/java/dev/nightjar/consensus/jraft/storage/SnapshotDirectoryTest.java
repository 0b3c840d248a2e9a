/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.storage;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotStorage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SnapshotDirectoryTest {
    /** JRaft stops the node if closing fails, as it would if the disk filled up after the metadata was written. */
    @Test
    void closing_a_writer_does_not_write_the_metadata_again(@TempDir Path directory) throws IOException {
        RaftOptions options = new RaftOptions();
        var storage = new LocalSnapshotStorage(directory.toString(), null, options);
        SnapshotMeta meta = SnapshotMeta.newBuilder()
                .setLastIncludedIndex(7)
                .setLastIncludedTerm(1)
                .build();
        Path temporary = directory.resolve("temp");
        try (var writer = SnapshotDirectory.Writer.create(temporary, storage, options)) {
            SnapshotDirectory.writeMetadata(writer, meta);
            Files.createDirectory(temporary.resolve("__raft_snapshot_meta.tmp")); // fails any further write
        }

        try (SnapshotReader reader = storage.open()) {
            assertThat(reader.load()).isEqualTo(meta);
        }
    }
}
