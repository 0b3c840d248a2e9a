/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatchOptions;
import dev.nightjar.watch.model.WatcherState;
import dev.nightjar.watch.source.WatchHistory;
import dev.nightjar.watch.stats.WatchStats;
import java.lang.ref.WeakReference;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a client which pauses sees what it would see on etcd, whose responses wait in a channel. */
class WatchSendQueueTest {
    private static final long IN_MEMORY = 1 << 20;
    private static final long ON_DISK = 1;

    private static WatchScript withQueue(int responses, long historyBytes) {
        return new WatchScript(WatchLimits.DEFAULT, historyBytes, responses);
    }

    private static void allow(WatchScript script, String stream, int responses) {
        script.sink(stream).capacity(responses);
        script.stream(stream).onWritable();
        script.run();
    }

    @ParameterizedTest
    @ValueSource(longs = {IN_MEMORY, ON_DISK})
    void queued_responses_keep_their_shape_through_a_compaction_and_a_long_pause(long historyBytes) {
        withQueue(8, historyBytes).check("""
                > s create a prev fragment
                s 0 created @1
                > s create b progress
                s 1 created @1
                > s allow 0
                > put a 2
                > put b 3
                > put a 4
                > put other 5
                > compact 5 drop
                > s progress
                > wait 500000
                > s allow 1
                s 0 @2 PUT a=2 c2 m2 v1
                > put a 6
                > s allow all
                s 1 @3 PUT b=3 c3 m3 v1
                s 0 @4 PUT a=4 c2 m4 v2 was a=2 c2 m2 v1
                s -1 progress @5
                s 0 @6 PUT a=6 c2 m6 v3 was a=4 c2 m4 v2
                """);
    }

    @Test
    void watcher_that_finds_the_queue_full_catches_up_after_its_queued_responses() {
        withQueue(2, IN_MEMORY).check("""
                > s create a
                s 0 created @1
                > s allow 0
                > put a 2
                > put a 3
                > put a 4
                > put a 5
                > s allow all
                s 0 @2 PUT a=2 c2 m2 v1
                s 0 @3 PUT a=3 c2 m3 v2
                s 0 @5 PUT a=4 c2 m4 v3; PUT a=5 c2 m5 v4
                """);
    }

    @ParameterizedTest
    @CsvSource({"create old start=2, PUT old=2", "progress, -1 progress @4"})
    void client_that_stays_a_little_behind_is_served_and_stays_synced(String request, String response) {
        WatchScript script = withQueue(4, ON_DISK);
        script.check("""
                > put old 2
                > s create a
                s 0 created @2
                > s allow 0
                > put a 3
                > put a 4
                """);
        script.execute("s " + request);
        script.run();
        for (int i = 0; i < 20; i++) { // the client reads as fast as the key is written
            script.puts(1, _ -> "a");
            script.run();
            allow(script, "s", 1);
        }

        assertThat(script.takeOutput())
                .anyMatch(line -> line.contains(response))
                .noneMatch(line -> line.contains(";"));
    }

    @Test
    void queued_progress_does_not_cover_a_later_watcher() {
        withQueue(8, IN_MEMORY).check("""
                > put old 2
                > s create a
                s 0 created @2
                > s allow 0
                > put a 3
                > s progress
                > put a 4
                > s create old start=2
                s 1 created @4
                > s allow all
                s 0 @3 PUT a=3 c3 m3 v1
                s 0 @4 PUT a=4 c3 m4 v2
                s 1 @4 PUT old=2 c2 m2 v1
                s -1 progress @4
                """);
    }

    @Test
    void canceled_watcher_frees_its_key_although_it_is_still_queued() {
        WatchScript script = withQueue(1, IN_MEMORY);
        List<WeakReference<byte[]>> keys = Stream.of("a", "b")
                .map(name -> name.getBytes(UTF_8))
                .map(key -> {
                    var options = new WatchOptions(false, false, false, false, false);
                    script.stream("s").create(new WatchCreate(key, new byte[0], 0, 0, options));
                    return new WeakReference<>(key);
                })
                .toList();

        script.check("""
                s 0 created @1
                s 1 created @1
                > s allow 0
                > put a 2
                > put b 3
                > s cancel 0
                s 0 canceled @3
                > s cancel 1
                s 1 canceled @3
                """);
        System.gc();

        assertThat(keys).hasSize(2).allMatch(key -> key.refersTo(null));
        script.check("> s allow all\n");
    }

    @Test
    void queued_responses_of_one_revision_share_a_read() {
        int watchers = 100;
        WatchScript script = withQueue(1024, ON_DISK);
        script.puts(watchers, revision -> "k" + revision);
        for (int revision = 2; revision < 2 + watchers; revision++) {
            script.check("> s create k%1$d id=%1$d\ns %1$d created @%2$d\n".formatted(revision, watchers + 1));
        }
        script.check("> s allow 0\n> delrange k l\n");
        int scans = script.store().scans();

        allow(script, "s", Transcript.UNLIMITED);

        assertThat(script.takeOutput()).hasSize(watchers);
        assertThat(script.store().scans()).isEqualTo(scans + 1);
    }

    @Test
    void queued_event_is_sent_without_a_lost_previous_value_as_in_etcd() {
        withQueue(2, IN_MEMORY).check("""
                > put a 2
                > s create a prev
                s 0 created @2
                > s allow 0
                > put a 3
                > put other 4
                > compact 4 drop moved
                > s allow all
                s 0 @3 PUT a=3 c2 m3 v2
                """);
    }

    @Test
    void evicted_history_cancels_only_the_watchers_that_need_it() {
        withQueue(8, ON_DISK).check("""
                > s create a fragment
                s 0 created @1
                > s create b fragment
                s 1 created @1
                > s allow 0
                > put a 2
                > put a 3
                > put b 4
                > compact 4 drop
                > evict
                > s allow all
                s 0 canceled @0 compact_revision 4
                s 1 @4 PUT b=4 c4 m4 v1
                """);
    }

    @Test
    void history_is_retained_only_while_a_watcher_needs_it() {
        WatchScript script = withQueue(8, ON_DISK);
        script.check("""
                > s create a fragment
                s 0 created @1
                > s allow 0
                > put a 2
                > put other 3
                > compact 3
                > put a 4
                > put other 5
                > compact 5
                > wait 2000
                """);
        assertThat(script.shard().retention().deletedBytes()).isEqualTo(2);
        script.check("""
                > s allow 1
                s 0 @2 PUT a=2 c2 m2 v1
                > wait 2000
                """);
        assertThat(script.shard().retention().deletedBytes()).isEqualTo(1);
        script.check("> s close\n");
        assertThat(script.store().openReaders()).isZero();
    }

    @Test
    void history_after_the_last_queued_response_is_not_retained() {
        WatchScript script = withQueue(8, ON_DISK);
        script.check("""
                > s create a fragment
                s 0 created @1
                > s allow 0
                > put a 2
                > put other 3
                > compact 3
                > put other 4
                > compact 4
                > wait 2000
                """);

        assertThat(script.store().openReaders()).isEqualTo(1);
        script.check("> s allow all\ns 0 @2 PUT a=2 c2 m2 v1\n");
    }

    @Test
    void number_of_retained_histories_is_bounded() {
        WatchScript script = withQueue(8, IN_MEMORY);
        script.check("""
                > s create a
                s 0 created @1
                > s allow 0
                > put a 2
                """);
        for (int revision = 3; revision < WatchHistory.MAX_RETAINED + 10; revision++) {
            script.check("> put a\n> compact " + revision + "\n");
        }
        assertThat(script.store().openReaders()).isEqualTo(WatchHistory.MAX_RETAINED);
    }

    @Test
    void queues_share_a_limit_of_which_long_ones_get_half() {
        WatchScript script = withQueue(1024, IN_MEMORY);
        script.check("""
                > long create a
                long 0 created @1
                > short create b
                short 0 created @1
                > long allow 0
                > short allow 0
                """);
        script.puts(1000, _ -> "a");
        script.puts(130, _ -> "b");
        script.run();

        allow(script, "short", Transcript.UNLIMITED);
        assertThat(script.takeOutput()).hasSize(130);
        allow(script, "long", Transcript.UNLIMITED);
        assertThat(script.takeOutput()).hasSizeBetween(144, 900);
        assertThat(script.counters().events).isEqualTo(1130);
        assertThat(script.memory.queuedBytes).isZero();
    }

    @ParameterizedTest
    @CsvSource({"65528, 8", "65529, 0"})
    void chunked_response_is_charged_if_memory_allows_and_finished_either_way(long usedBytes, long chargedBytes) {
        WatchScript script = withQueue(0, IN_MEMORY);
        script.memory.queuedBytes = usedBytes;
        script.check("> s create a to=c\ns 0 created @1\n> s chunks yes\n> s allow 1\n");
        script.execute("txn put a %1$s, put b %1$s".formatted("x".repeat(200_000)));
        script.run();
        assertThat(script.memory.queuedBytes).isEqualTo(usedBytes + chargedBytes);

        allow(script, "s", 1);

        assertThat(script.counters().events).isEqualTo(2);
        assertThat(script.memory.queuedBytes).isEqualTo(usedBytes);
    }

    @Test
    void watcher_with_queued_responses_is_reported_as_a_victim() {
        WatchScript script = withQueue(8, IN_MEMORY);
        script.check("""
                > s create a
                s 0 created @1
                > s allow 0
                > put a 2
                > put a 3
                """);
        CompletableFuture<WatchStats> stats = script.watchable().collectStats(10);
        script.run();

        assertThat(script.counters().states()).isEqualTo("0/0/1");
        assertThat(stats.join().slowest(10)).singleElement().satisfies(watcher -> {
            assertThat(watcher.state()).isEqualTo(WatcherState.VICTIM);
            assertThat(watcher.lag()).isEqualTo(2);
        });
    }
}
