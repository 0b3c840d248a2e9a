/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.testing;

import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.WriteTxn;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import dev.nightjar.state.lease.LeaseTable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/** Helpers for tests that use a store without a server. */
public final class TestStore {

    private TestStore() {}

    public static MvccStore open(Path directory) throws IOException {
        return open(directory, new LeaseTable());
    }

    public static MvccStore open(Path directory, LeaseTable leases) throws IOException {
        return MvccStore.open(
                SegmentLog.open(new SegmentLog.Options(
                        FileSystem.real(), directory, SegmentLog.SEGMENT_BYTES, 1, Runnable::run)),
                leases);
    }

    /** Puts the given number of eight-digit keys in one revision. */
    public static void fill(MvccStore store, int keys, String value) {
        WriteTxn txn = store.begin();
        for (int i = 0; i < keys; i++) {
            txn.put(
                    "%08d".formatted(i).getBytes(StandardCharsets.UTF_8),
                    ByteBuffer.wrap(value.getBytes(StandardCharsets.UTF_8)),
                    0);
        }
        txn.end();
        commit(store);
    }

    /** Commits and publishes the pending writes as one log entry. */
    public static void commit(MvccStore store) {
        var _ = store.commit(store.appliedIndex() + 1, 1);
        store.publish();
    }

    /** Compacts to the current revision. Returns false if open reads prevented the compaction from finishing. */
    public static boolean compact(MvccStore store) {
        if (store.compactedRevision() < store.currentRevision()) {
            store.compact(store.currentRevision());
            commit(store);
        }
        while (store.compaction().compactIndexStep(Long.MAX_VALUE)) {
            // run to completion
        }
        return store.compaction().indexCompactedRevision() == store.compactedRevision();
    }
}
