/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import static dev.nightjar.core.mvcc.StoreTestUtil.bytes;
import static dev.nightjar.core.mvcc.StoreTestUtil.commit;
import static dev.nightjar.core.mvcc.StoreTestUtil.delete;
import static dev.nightjar.core.mvcc.StoreTestUtil.put;
import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.nightjar.common.fs.FileHandle;
import dev.nightjar.common.fs.FileSystem.OpenMode;
import dev.nightjar.core.storage.FaultyFileSystem;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Base64;
import java.util.Objects;
import java.util.zip.GZIPInputStream;

/** A small store in {@code /store} with every kind of record and file, and a checkpoint of it. */
enum SampleStore {
    CURRENT {
        @Override
        FaultyFileSystem create() throws IOException {
            FaultyFileSystem files = new FaultyFileSystem();
            files.createDirectories(CHECKPOINT);
            try (MvccStore store = MvccStore.open(StoreTestUtil.log(files, "/store"))) {
                write(store, CHECKPOINT);
            }
            return files;
        }
    },

    /** The files that {@link #write} produced before records had checksums: paths and their gzipped content. */
    WITHOUT_RECORD_CHECKSUMS {
        @Override
        FaultyFileSystem create() throws IOException {
            FaultyFileSystem files = new FaultyFileSystem();
            try (InputStream resource = SampleStore.class.getResourceAsStream("without-record-checksums.txt")) {
                String text = new String(Objects.requireNonNull(resource).readAllBytes(), US_ASCII);
                for (String entry : text.split("\\R\\R", -1)) {
                    String[] parts = entry.split("\\R", 2);
                    restore(files, Path.of(parts[0]), Base64.getMimeDecoder().decode(parts[1]));
                }
            }
            return files;
        }
    };

    static final Path CHECKPOINT = Path.of("/checkpoint");
    static final int ROW_TYPE = 3;

    abstract FaultyFileSystem create() throws IOException;

    static void write(MvccStore store, Path checkpoint) throws IOException {
        put(store, "oldest", "survives a merge");
        StoreTestUtil.overwrite(store, 30);
        StoreTestUtil.compactAndMerge(store);
        StoreTestUtil.putMany(store, 20, "batch");
        put(store, "large", "0123456789".repeat(900));
        put(store, "large", "9876543210".repeat(500));
        WriteTxn txn = store.begin();
        txn.put(bytes("leased"), ByteBuffer.wrap(bytes("value")), 77);
        txn.end();
        store.putRow(ROW_TYPE, bytes("user"), bytes("password"));
        commit(store);
        delete(store, "key3");
        boolean more = true;
        while (more) {
            more = store.compaction().indexSnapshotStep();
        }
        put(store, "key4", "newest");
        store.rollSegment();
        store.checkpoint(checkpoint);
        store.putRow(ROW_TYPE, bytes("role"), bytes("permission"));
        put(store, "key5", "in the active segment");
    }

    private static void restore(FaultyFileSystem files, Path path, byte[] gzipped) throws IOException {
        files.createDirectories(Objects.requireNonNull(path.getParent()));
        try (InputStream content = new GZIPInputStream(new ByteArrayInputStream(gzipped));
                FileHandle file = files.open(path, OpenMode.CREATE_NEW)) {
            file.write(ByteBuffer.wrap(content.readAllBytes()), 0);
            file.sync();
        }
    }
}
