/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.range.KeyText;
import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatchOptions;
import dev.nightjar.watch.model.WatcherState;
import dev.nightjar.watch.stats.WatchStats;
import dev.nightjar.watch.stats.WatchStats.Totals;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Watcher stats: their content, and their collection in short tasks. */
class WatchStatsTest {
    private final WatchScript script = new WatchScript();

    private WatchStats stats(int limit) {
        return stats(script, limit);
    }

    /** Runs event loop tasks only until the stats are complete. */
    private static WatchStats stats(WatchScript script, int limit) {
        CompletableFuture<WatchStats> result = script.watchable().collectStats(limit);
        while (!result.isDone()) {
            assertThat(script.loop().runOne()).isTrue();
        }
        return result.join();
    }

    /** Formats each watcher as "id state next/lag". */
    private static List<String> lines(WatchStats stats, int limit) {
        return stats.slowest(limit).stream()
                .map(watcher -> watcher.request().watchId() + " " + watcher.state() + " "
                        + watcher.request().startRevision() + "/" + watcher.lag())
                .toList();
    }

    @Test
    void victims_lag_and_are_listed_first() {
        script.check("""
                > s create a
                s 0 created @1
                > s create b
                s 1 created @1
                > s create c
                s 2 created @1
                > s allow 0
                > put b 2
                > put x 3
                > put a 4
                """);
        WatchStats stats = stats(10);
        assertThat(lines(stats, 10)).containsExactly("1 VICTIM 2/3", "0 VICTIM 4/1", "2 SYNCED 5/0");
        assertThat(lines(stats, 1)).containsExactly("1 VICTIM 2/3");
        assertThat(stats.lag(1)).isEqualTo(3);
        assertThat(stats.lag(0.5)).isEqualTo(1);
        assertThat(stats.totals()).isEqualTo(new Totals(1, 3, 0, 2, 0));
    }

    @Test
    void unsynced_watcher_lags() {
        WatchScript small = new WatchScript(WatchLimits.DEFAULT, Change.OVERHEAD_BYTES);
        small.puts(5, _ -> "a");
        small.check("""
                > hold
                > s create a start=2
                s 0 created @6
                """);
        // The history reader has not run yet.
        assertThat(lines(stats(small, 1), 1)).containsExactly("0 UNSYNCED 2/5");
        assertThat(stats(small, 1).totals()).isEqualTo(new Totals(1, 1, 1, 0, 0));
        small.run();
        assertThat(lines(stats(small, 1), 1)).containsExactly("0 SYNCED 7/0");
    }

    @Test
    void watcher_is_described_by_a_request_that_resumes_it() {
        script.check("""
                > s create k/ to=k0 id=7 prev nodelete
                s 7 created @1
                > s create k to=\\x00 progress noput
                s 0 created @1
                > s create a to=c fragment
                s 1 created @1
                > s create -
                s 2 created @1
                """);
        assertThat(stats(10).slowest(10))
                .extracting(watcher -> {
                    WatchCreate request = watcher.request();
                    KeyRange range = request.keys().scope().span();
                    return request.watchId() + " " + text(range.key()) + "-" + text(range.rangeEnd()) + " "
                            + request.options();
                })
                .containsExactlyInAnyOrder(
                        "7 k/-k0 " + new WatchOptions(false, false, true, true, false),
                        "0 k-\\x00 " + new WatchOptions(true, true, false, false, false),
                        "1 a-c " + new WatchOptions(false, false, false, false, true),
                        "2 \\x00- " + new WatchOptions(false, false, false, false, false));
    }

    private static String text(byte[] bytes) {
        return KeyText.text(ByteString.copyFrom(bytes));
    }

    @Test
    void collection_runs_in_short_tasks_while_watchers_change() {
        int count = 5 * StatsCollector.MAX_VISITS_PER_STEP;
        WatchStream stream = script.stream("s");
        WatchCreate request = create("a", 0);
        for (int i = 0; i < count; i++) {
            stream.create(request);
        }
        script.sink("s").capacity(0);
        script.puts(1, _ -> "a");
        script.run();
        assertThat(script.counters().watchers(WatcherState.VICTIM)).isEqualTo(count);

        CompletableFuture<WatchStats> result = script.watchable().collectStats(count);
        int tasks = 0;
        while (!result.isDone()) {
            assertThat(script.loop().runOne()).isTrue();
            tasks++;
            stream.cancel(count - tasks); // one that is about to be visited, or just was
            stream.cancel(tasks);
            stream.create(request);
        }
        assertThat(tasks).isGreaterThanOrEqualTo(count / StatsCollector.MAX_VISITS_PER_STEP);
        assertThat(result.join().slowest(count))
                .hasSizeBetween(count - 2 * tasks, count)
                .extracting(watcher -> watcher.request().watchId())
                .doesNotHaveDuplicates();
    }

    @Test
    void concurrent_requests_are_independent() {
        script.check("""
                > s create a
                s 0 created @1
                > s allow 0
                > put a 2
                """);
        CompletableFuture<WatchStats> first = script.watchable().collectStats(5);
        CompletableFuture<WatchStats> second = script.watchable().collectStats(0);
        script.run();
        assertThat(lines(first.join(), 5)).containsExactly("0 VICTIM 2/1");
        assertThat(second.join().slowest(5)).isEmpty();
        assertThat(second.join().lag(1)).isEqualTo(1);
    }

    @Test
    void totals_match_the_observer_under_random_load() {
        for (long seed : Seeds.some(10)) {
            try {
                compareSums(new Random(seed));
            } catch (AssertionError | RuntimeException e) {
                throw Seeds.failed(seed, "WatchStatsTest", e);
            }
        }
    }

    private static void compareSums(Random random) {
        WatchScript script = new WatchScript(WatchLimits.DEFAULT, 10 * Change.OVERHEAD_BYTES);
        for (int step = 0; step < 3000; step++) {
            act(script, "s" + random.nextInt(3), random);
            if (random.nextInt(10) == 0) {
                Totals totals = stats(script, random.nextInt(10)).totals();
                long synced = totals.watchers() - totals.unsynced() - totals.victims();
                assertThat(synced + "/" + totals.unsynced() + "/" + totals.victims())
                        .isEqualTo(script.counters().states());
            }
        }
    }

    private static void act(WatchScript script, String name, Random random) {
        WatchStream stream = script.stream(name);
        String key = "abc".substring(random.nextInt(3)).substring(0, 1);
        switch (random.nextInt(7)) {
            case 0 -> stream.create(create(key, random.nextInt(3) == 0 ? 1 : 0));
            case 1 -> stream.cancel(random.nextInt(200));
            case 2, 3 -> script.puts(1, _ -> key);
            case 4 -> {
                if (script.sink(name).capacity(random.nextInt(4))) {
                    stream.onWritable();
                }
            }
            case 5 -> script.loop().runOne();
            default -> script.reader().runOne();
        }
    }

    private static WatchCreate create(String key, long start) {
        byte[] bytes = KeyText.bytes(key).toByteArray();
        return new WatchCreate(bytes, new byte[0], start, 0, new WatchOptions(false, false, false, false, false));
    }
}
