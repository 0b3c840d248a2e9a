/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.offline;

import dev.nightjar.mvcc.StoreReplay;
import dev.nightjar.mvcc.index.IndexCompaction;
import dev.nightjar.mvcc.index.IndexSnapshot;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.index.ReplayCompaction;
import dev.nightjar.mvcc.rows.Row;
import dev.nightjar.mvcc.rows.Rows;
import dev.nightjar.mvcc.storage.IndexSnapshotReader;
import dev.nightjar.mvcc.storage.engine.ReadOnlyLog;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The index and rows of a store that no server has open, built as at startup. Not thread-safe. */
record OfflineIndex(KeyIndex index, Rows rows) implements AutoCloseable {

    /**
     * Loads the snapshot, if any, and replays the log.
     *
     * @param snapshot consumed but not closed; null to replay the whole log
     */
    static OfflineIndex load(ReadOnlyLog log, @Nullable IndexSnapshotReader snapshot) throws IOException {
        Rows rows = new Rows();
        KeyIndex index = snapshot == null ? new KeyIndex() : IndexSnapshot.load(snapshot, rows);
        OfflineIndex loaded = new OfflineIndex(index, rows);
        boolean complete = false;
        try {
            StoreReplay replay = new StoreReplay(loaded.index, loaded.rows);
            ReplayCompaction compaction = new ReplayCompaction(index, log::drop);
            log.replay(
                    snapshot,
                    snapshot != null
                            ? replay
                            : (address, record) -> {
                                if (record.type().isChange()) {
                                    compaction.beforeChange(
                                            record.revision(), log.last().compactedRevision());
                                }
                                replay.record(address, record);
                            });
            IndexCompaction.compactAll(index, log.last().compactedRevision(), log::drop);
            complete = true;
            return loaded;
        } finally {
            if (!complete) {
                loaded.close();
            }
        }
    }

    List<Row> allRows() {
        List<Row> all = new ArrayList<>();
        rows.all().forEachRemaining(all::add);
        return all;
    }

    @Override
    public void close() {
        index.close();
    }
}
