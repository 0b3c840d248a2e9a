/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.base.KeyPattern;
import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.range.KeySelector;
import dev.nightjar.mvcc.range.KeyText;
import dev.nightjar.mvcc.range.RangeSets;
import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatchOptions;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Random;
import java.util.function.Predicate;

/**
 * A client in a {@link ModelRun} that randomly creates and cancels watches on one stream, and reads at a random rate.
 */
final class ModelClient {
    private static final List<String> ENDS = List.of("", "b", "\\x00", "a0", "c");
    private static final List<String> PATTERNS = List.of("*", "**", "a/*", "*/1", "**/2", "a*", "a/**", "*\\xff", "b");

    private final Random random;
    private final MemoryStore store;
    private final CheckedSink sink;
    private final WatchStream stream;

    /** @param resumed watches to resume after a server restart */
    ModelClient(
            Random random, MemoryStore store, CheckedSink sink, WatchStream stream, Collection<CheckedWatch> resumed) {
        this.random = random;
        this.store = store;
        this.sink = sink;
        this.stream = stream;
        for (CheckedWatch watch : resumed) {
            sink.creating(watch);
            stream.create(watch.resume());
        }
    }

    CheckedSink sink() {
        return sink;
    }

    void create() {
        List<KeyPattern> patterns = random.ints(Math.max(0, random.nextInt(8) - 4), 0, PATTERNS.size())
                .mapToObj(PATTERNS::get)
                .map(RangeSets::pattern)
                .toList();
        List<KeyRange> ranges = patterns.isEmpty() || random.nextBoolean() ? ranges() : List.of();
        List<Predicate<byte[]>> selected = new ArrayList<>();
        ranges.forEach(range -> selected.add(range::contains));
        patterns.forEach(pattern -> selected.add(pattern::matches));
        long published = store.publishedRevision();
        long start = switch (random.nextInt(6)) {
            case 0 -> 0;
            case 1 -> published + random.nextInt(5);
            case 2 -> Math.max(0, store.compactedRevision() + random.nextInt(3) - 1);
            default -> Math.max(random.nextInt(3) - 1, published - random.nextInt(40));
        };
        long id = random.nextInt(3) == 0 ? random.nextInt(9) - 1 : 0;
        WatchOptions options = new WatchOptions(
                random.nextBoolean(),
                random.nextInt(5) == 0,
                random.nextInt(5) == 0,
                random.nextBoolean(),
                random.nextBoolean());
        CheckedWatch watch = new CheckedWatch(
                store, selected, new WatchCreate(KeySelector.of(ranges, patterns), start, id, options));
        sink.creating(watch);
        stream.create(watch.request());
    }

    /** Returns up to four ranges, which may overlap. Several ranges are mostly single keys, so that gaps remain. */
    private List<KeyRange> ranges() {
        int count = random.nextBoolean() ? 1 : 2 + random.nextInt(3);
        List<KeyRange> ranges = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            String key = ModelRun.KEYS.get(random.nextInt(ModelRun.KEYS.size()));
            String end = random.nextInt(count) == 0 ? ENDS.get(random.nextInt(ENDS.size())) : "";
            KeyRange range = KeyRange.of(
                    KeyText.bytes(key).toByteArray(), KeyText.bytes(end).toByteArray());
            if (range != null) {
                ranges.add(range);
            }
        }
        return ranges;
    }

    /** Cancels a live, compacted or unknown watch ID. */
    void cancel() {
        List<Long> ids = new ArrayList<>(sink.watches().keySet());
        ids.addAll(sink.ended());
        ids.add(random.nextLong());
        long id = ids.get(random.nextInt(ids.size()));
        stream.cancel(id);
        assertThat(sink.watches()).doesNotContainKey(id);
    }

    void requestProgress() {
        stream.requestProgress();
    }

    /** Allows a random number of further responses, possibly none. */
    void read() {
        capacity(random.nextInt(3) == 0 ? Transcript.UNLIMITED : random.nextInt(5));
    }

    void readAll() {
        capacity(Transcript.UNLIMITED);
    }

    private void capacity(int responses) {
        if (sink.capacity(responses)) {
            stream.onWritable();
        }
    }

    void close() {
        stream.close();
        sink.close();
    }

    /** Asserts that a progress request gets a response exactly if some watch has reached its start revision. */
    void assertProgress(Runnable idle) {
        long before = sink.progressCount;
        stream.requestProgress();
        idle.run();
        assertThat(sink.progressCount > before)
                .isEqualTo(sink.watches().values().stream().anyMatch(CheckedWatch::hasStarted));
    }
}
