/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc.offline;

import dev.nightjar.core.mvcc.IndexCompaction;
import dev.nightjar.core.mvcc.IndexImageReader;
import dev.nightjar.core.mvcc.KeyIndex;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.core.mvcc.StoreReplay;
import dev.nightjar.core.mvcc.rows.Rows;
import dev.nightjar.core.storage.ImageReader;
import dev.nightjar.core.storage.log.StoredLog;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Index and rows as a start would have them, of a log that no server has open. One thread.
 *
 * @param index what the keys are
 * @param rows the small state beside them
 */
record OfflineIndex(KeyIndex index, Rows rows) implements AutoCloseable {

    /**
     * Builds them from an image and what follows it, or from all records.
     *
     * @param image null to read all records; read to its end here, not closed
     */
    static OfflineIndex load(StoredLog log, @Nullable ImageReader image) throws IOException {
        Rows rows = new Rows();
        KeyIndex index = image == null
                ? new KeyIndex()
                : IndexImageReader.load(image, rows, MvccStore.NO_HELPER).index();
        OfflineIndex loaded = new OfflineIndex(index, rows);
        boolean complete = false;
        try {
            log.replay(image, new StoreReplay(loaded.index, loaded.rows));
            loaded.forgetCompacted(log);
            complete = true;
            return loaded;
        } finally {
            if (!complete) {
                loaded.close();
            }
        }
    }

    private void forgetCompacted(StoredLog log) {
        IndexCompaction all = new IndexCompaction(index, log.last().compactedRevision());
        while (!all.isDone()) {
            all.step();
            for (long place : all.dropped()) {
                log.release(place);
            }
        }
    }

    @Override
    public void close() {
        index.close();
    }
}
