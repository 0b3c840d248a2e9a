/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.match;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.watch.MemoryStore;
import dev.nightjar.watch.model.EventBatch;
import dev.nightjar.watch.model.WatchOptions;
import dev.nightjar.watch.source.EventHistory;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

class MatchesTest {
    private static final WatchOptions PLAIN = new WatchOptions(false, false, false, false, false);
    private static final WatchOptions PREV_KV = new WatchOptions(false, false, false, true, false);

    private final MemoryStore store = new MemoryStore();
    private final Matches matches = new Matches();

    private void put(String value) {
        List<Change> changes = store.write(List.of(new MemoryStore.Op("k", value)));
        store.publish();
        changes.forEach(matches::add);
    }

    private EventBatch batch(int from, WatchOptions options, long limitBytes) {
        return Objects.requireNonNull(
                matches.batch(from, options, 0, new Matches.BatchConfig(store, limitBytes, Long.MAX_VALUE)));
    }

    @Test
    void watchers_with_the_same_options_share_a_batch_and_its_encoding() {
        put("2");
        put("3");
        EventBatch batch = batch(0, PLAIN, 1000);
        byte[] encoded = "encoded".getBytes(StandardCharsets.UTF_8);
        batch.cacheEncoded(encoded, 2, 4);
        assertThat(batch.encoded()).as("for the only watcher").isNull();
        batch.cacheEncoded(encoded, 2, 4);
        assertThat(batch.encoded()).isEqualTo("co".getBytes(StandardCharsets.UTF_8));
        assertThat(batch(0, new WatchOptions(true, false, false, false, true), 1000))
                .isSameAs(batch);
        assertThat(batch(0, PREV_KV, 1000)).isNotSameAs(batch);
        assertThat(batch(0, new WatchOptions(false, false, true, false, false), 1000))
                .isNotSameAs(batch);
        assertThat(batch(1, PLAIN, 1000)).isNotSameAs(batch).isSameAs(batch(1, PLAIN, 1000));
    }

    @Test
    void size_of_shared_batches_is_bounded() {
        int last = 4;
        for (int i = 0; i <= last; i++) {
            put("v".repeat((int) Matches.MAX_SHARED_BYTES / last));
        }
        for (int i = 0; i < last; i++) {
            assertThat(batch(i, PLAIN, 1)).isSameAs(batch(i, PLAIN, 1));
        }
        assertThat(batch(last, PLAIN, 1)).isNotSameAs(batch(last, PLAIN, 1));
        assertThat(batch(last, PLAIN, 1).lastRevision()).isEqualTo(last + 2);
    }

    @Test
    void previous_value_is_cached_only_within_its_allowance() {
        put("p".repeat(EventHistory.SMALL_PREVIOUS_BYTES + 100));
        put("small");
        put("smaller");
        EventBatch batch = batch(0, PREV_KV, 1000);
        assertThat(batch.prevKv(0)).isNull();
        assertThat(batch.prevKv(1)).isEqualTo(batch.change(0).keyValue());
        assertThat(batch.change(1).cachedPrevious())
                .as("larger than what was charged")
                .isNull();
        assertThat(batch.change(2).cachedPrevious()).isEqualTo(batch.change(1).keyValue());
    }

    @Test
    void batch_limit_includes_previous_values() {
        put("p".repeat(1000));
        put("2");
        put("3");
        put("4");
        assertThat(batch(1, PLAIN, 1000).size()).isEqualTo(3);
        assertThat(batch(1, PREV_KV, 1000).size()).isEqualTo(1);
    }
}
