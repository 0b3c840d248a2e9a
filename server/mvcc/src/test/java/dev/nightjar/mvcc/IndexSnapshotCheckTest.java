/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static dev.nightjar.mvcc.CheckedStore.SNAPSHOT;
import static dev.nightjar.mvcc.CheckedStore.corruptions;
import static dev.nightjar.mvcc.CheckedStore.createStore;
import static dev.nightjar.mvcc.StoreTestUtil.bytes;
import static dev.nightjar.mvcc.StoreTestUtil.commit;
import static dev.nightjar.mvcc.StoreTestUtil.log;
import static dev.nightjar.mvcc.StoreTestUtil.put;
import static dev.nightjar.mvcc.StoreTestUtil.putMany;
import static dev.nightjar.mvcc.StoreTestUtil.writeSnapshot;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.offline.StoreCheck;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Offline checks of an index snapshot that is corrupt or disagrees with the log. */
@Tag("full")
class IndexSnapshotCheckTest {

    private final FaultyFileSystem files = new FaultyFileSystem();

    @Test
    @Tag("heavy")
    void bit_flip_in_the_snapshot_is_corruption() throws IOException {
        createStore(files);
        int size = files.content(SNAPSHOT).length;
        int step = Boolean.getBoolean("nightjar.fullSize") ? 5 : 23;
        for (int offset = 0; offset < size; offset += step) {
            FaultyFileSystem damaged = files.copy();
            // Bytes 12 to 15 of the file are padding.
            if (offset < 12 || offset >= 16) {
                damaged.flip(SNAPSHOT, offset, 0x20);
                assertThat(corruptions(damaged))
                        .as("offset %d", offset)
                        .singleElement()
                        .matches(finding -> finding.file().equals(SNAPSHOT.toString()));
            }
        }
    }

    @Test
    void lower_format_version_is_corruption() throws IOException {
        createStore(files);
        files.flip(SNAPSHOT, 8, files.content(SNAPSHOT)[8] ^ 1); // sets the format version to 1
        assertThat(corruptions(files)).hasSize(1);
    }

    @Test
    void snapshot_that_disagrees_with_the_log_is_corruption() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putMany(store, 40, "v");
            put(store, "000003", "w");
            KeyIndex index = store.state().index;
            byte[] key = bytes("000003");
            index.restore(key, index.wordOf(key, 3), index.find(key, 3), 2, 9);
            writeSnapshot(store);
        }
        assertThat(corruptions(files))
                .singleElement()
                .matches(finding -> finding.file().equals(SNAPSHOT.toString())
                        && finding.description().contains("\"000003\"")
                        && finding.description().contains("version 9"));
    }

    @Test
    void extra_keys_are_reported_up_to_a_limit() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            put(store, "known", "v");
            KeyIndex index = store.state().index;
            for (int i = 0; i < 2 * StoreCheck.MAX_DIFFERENCES; i++) {
                index.put(bytes("z" + i), 2, index.find(bytes("known"), 2));
            }
            writeSnapshot(store);
        }
        assertThat(corruptions(files))
                .hasSize(StoreCheck.MAX_DIFFERENCES)
                .allMatch(finding -> finding.description().contains("but not in the log"));
    }

    @Test
    void missing_rows_are_reported() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            store.putRow(3, bytes("id"), bytes("body"));
            commit(store);
            store.state().rows.remove(3, bytes("id"));
            writeSnapshot(store);
        }
        assertThat(corruptions(files))
                .singleElement()
                .matches(finding -> finding.description().contains("0 rows, the log 1"));
    }
}
