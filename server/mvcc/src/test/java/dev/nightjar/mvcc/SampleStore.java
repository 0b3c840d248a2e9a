/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static dev.nightjar.mvcc.StoreTestUtil.bytes;
import static dev.nightjar.mvcc.StoreTestUtil.commit;
import static dev.nightjar.mvcc.StoreTestUtil.delete;
import static dev.nightjar.mvcc.StoreTestUtil.put;

import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.mvcc.stamp.Author;
import dev.nightjar.mvcc.stamp.Stamp;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;

/** A small store in {@code /store} with every kind of record and file, and a checkpoint of it. */
final class SampleStore {
    private static final Path CHECKPOINT = Path.of("/checkpoint");
    static final int ROW_TYPE = 3;

    private SampleStore() {}

    static FaultyFileSystem create() throws IOException {
        FaultyFileSystem files = new FaultyFileSystem();
        files.createDirectories(CHECKPOINT);
        try (MvccStore store = MvccStore.open(StoreTestUtil.log(files, "/store"))) {
            write(store);
        }
        return files;
    }

    private static void write(MvccStore store) throws IOException {
        put(store, "oldest", "survives a merge");
        StoreTestUtil.overwrite(store, 30);
        StoreTestUtil.compactAndMerge(store);
        StoreTestUtil.putMany(store, 20, "batch");
        store.startTimes(1_800_000_000_000L);
        put(store, "large", "0123456789".repeat(900));
        put(store, "large", "9876543210".repeat(500));
        WriteTxn txn = store.begin(new Stamp(1_800_000_000_001L, Author.user("alice")));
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
        store.checkpoint(CHECKPOINT);
        store.putRow(ROW_TYPE, bytes("role"), bytes("permission"));
        put(store, "key5", "in the active segment");
    }
}
