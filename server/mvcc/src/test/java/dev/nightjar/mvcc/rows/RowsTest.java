/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.rows;

import static dev.nightjar.mvcc.StoreTestUtil.bytes;
import static dev.nightjar.mvcc.StoreTestUtil.commit;
import static dev.nightjar.mvcc.StoreTestUtil.compactAndMerge;
import static dev.nightjar.mvcc.StoreTestUtil.log;
import static dev.nightjar.mvcc.StoreTestUtil.put;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.StoreTestUtil;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Rewriting large numbers of rows. {@code StoreFaultTest} covers crash safety. */
class RowsTest {
    private static final int ROWS = 20_000;
    private static final int BATCH = 1000;

    private final FaultyFileSystem files = new FaultyFileSystem();

    private static byte[] id(int number) {
        return bytes("row%05d".formatted(number));
    }

    private static String text(byte[] id) {
        return new String(id, UTF_8);
    }

    private static void putAll(MvccStore store, String body) {
        for (int i = 0; i < ROWS; i++) {
            store.putRow(1, id(i), bytes(body));
            if (i % BATCH == BATCH - 1) {
                commit(store);
            }
        }
    }

    @Test
    void row_rewrite_is_spread_over_small_frames() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putAll(store, "first");
            long live = store.sizeBytes();
            putAll(store, "other");
            store.putRow(1, id(7), bytes("other")); // obsolete rows now outweigh live ones
            long written = 0;
            for (int i = 0; i < 100; i++) {
                long before = store.sizeBytes();
                put(store, "key", "v");
                assertThat(store.sizeBytes() - before).isLessThan(Rows.MIN_CHUNK_BYTES + 500);
                written += store.sizeBytes() - before;
            }
            assertThat(written).isGreaterThan(live);
            store.removeRow(1, id(7));
            compactAndMerge(store);
            assertThat(store.sizeBytes()).isLessThan(2 * live);
        }
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            assertThat(StoreTestUtil.rows(store, 1)).hasSize(ROWS - 1).allMatch(row -> row.endsWith("=other"));
        }
    }

    @Test
    @Tag("full")
    void row_rewrite_keeps_up_with_large_frames() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putAll(store, "0");
            long live = store.sizeBytes();
            for (int i = 1; i < 10; i++) {
                putAll(store, "" + i);
            }
            compactAndMerge(store);
            assertThat(store.sizeBytes()).isLessThan(4 * live);
        }
    }

    @Test
    void iterator_returns_each_stable_row_exactly_once() {
        Rows rows = new Rows();
        Set<String> stable = new TreeSet<>();
        for (int i = 0; i < 300; i++) {
            rows.put(i % 5, id(i), bytes("x"));
            if (i % 2 == 0) {
                stable.add(i % 5 + "/" + text(id(i)));
            }
        }
        List<String> seen = new ArrayList<>();
        Iterator<Row> iterator = rows.all();
        for (int i = 299; iterator.hasNext(); i -= 2) {
            Row row = iterator.next();
            seen.add(row.type() + "/" + text(row.id()));
            rows.remove(Math.floorMod(i, 5), id(i));
            rows.put(Math.floorMod(i, 7), id(1000 + i), bytes("new"));
        }
        assertThat(seen).doesNotHaveDuplicates().containsAll(stable);
    }
}
