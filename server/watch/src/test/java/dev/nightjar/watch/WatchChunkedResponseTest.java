/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.source.EventHistory;
import org.junit.jupiter.api.Test;

/** Revisions that are too large for memory are streamed in chunks, but remain one response. */
class WatchChunkedResponseTest {
    private static WatchLimits limits(long historyBytes, long responseBytes, long heldBytes) {
        return new WatchLimits(
                historyBytes,
                WatchLimits.Dispatch.DEFAULT,
                WatchLimits.CatchUp.DEFAULT,
                new WatchLimits.Revision(responseBytes, heldBytes, 10, 2),
                WatchLimits.Stream.DEFAULT,
                WatchLimits.DEFAULT.progressInterval(),
                WatchLimits.DEFAULT.maxThrottleDelay());
    }

    /** Responses of more than two changes are chunked. */
    private final WatchScript script = new WatchScript(limits(1 << 20, 400, 1000), 1 << 20);

    @Test
    void large_response_is_one_message_written_in_chunks() {
        script.check("""
                > put a1 2
                > put a2 3
                > put a3 4
                > put b 5
                > s create a to=b
                s 0 created @5
                > delrange a c
                s 0 @6 (36) DELETE a1 m6 +
                s     DELETE a2 m6 +
                s     DELETE a3 m6
                > put a1 7
                s 0 @7 PUT a1=7 c7 m7 v1
                """);
    }

    @Test
    void smaller_responses_are_chunked_when_memory_is_short() {
        script.check("""
                > put a1 2
                > put a2 3
                > s create a to=b
                s 0 created @3
                > s chunks yes
                > txn put a1 four, put a2 four
                s 0 @4 (40) PUT a1=four c2 m4 v2 +
                s     PUT a2=four c3 m4 v2
                > s chunks no
                > txn put a1 five, put a2 five
                s 0 @5 PUT a1=five c2 m5 v3; PUT a2=five c3 m5 v3
                """);
    }

    @Test
    void previous_values_that_do_not_stay_in_the_page_cache_are_sent_in_chunks() {
        String value = "v".repeat(EventHistory.SMALL_PREVIOUS_BYTES + 1);
        script.check("""
                > put a %s
                > s create a fragment prev
                s 0 created @2
                """.formatted(value));
        evictAfterEveryRead();
        script.check("""
                > del a
                s 0 @3 DELETE a m3 was a=%s c2 m2 v1
                > put a 4
                s 0 @4 PUT a=4 c4 m4 v1
                """.formatted(value));
    }

    private void evictAfterEveryRead() {
        script.store().evict(this::evictAfterEveryRead);
    }

    @Test
    void each_fragment_is_a_separate_message() {
        script.check("""
                > put a1 2
                > put a2 3
                > put a3 4
                > put b 5
                > s create a to=b fragment prev
                s 0 created @5
                > delrange a c
                s 0 @6 DELETE a1 m6 was a1=2 c2 m2 v1 ...
                s 0 @6 DELETE a2 m6 was a2=3 c3 m3 v1 ...
                s 0 @6 DELETE a3 m6 was a3=4 c4 m4 v1
                > put a1 7
                s 0 @7 PUT a1=7 c7 m7 v1
                """);
    }

    @Test
    void unsynced_watcher_gets_a_chunked_response() {
        script.check("""
                > put a1 2
                > put a2 3
                > put a3 4
                > put b 5
                > delrange a c
                > put a1 7
                > s create a to=b start=5
                s 0 created @7
                s 0 @6 (36) DELETE a1 m6 +
                s     DELETE a2 m6 +
                s     DELETE a3 m6
                s 0 @7 PUT a1=7 c7 m7 v1
                """);
    }

    @Test
    void fragments_cover_their_header_revision_despite_a_compaction() {
        script.check("""
                > put a1 2
                > put a2 3
                > put a3 4
                > delrange a b
                > put a1 6
                > put b 7
                > s allow 1
                > s create a to=b start=5 fragment
                s 0 created @7
                s 0 @6 DELETE a1 m5 ...
                > put a2 8
                > compact 8 drop
                > wait 15000
                > s allow all
                s 0 @6 DELETE a2 m5 ...
                s 0 @6 DELETE a3 m5 ...
                s 0 @6 PUT a1=6 c6 m6 v1
                s 0 @8 PUT a2=8 c8 m8 v1
                """);
    }

    @Test
    void watcher_with_few_matches_in_a_large_revision_is_served_immediately() {
        script.check("""
                > put a1 2
                > put a2 3
                > put a3 4
                > put b 5
                > s create a1 id=1
                s 1 created @5
                > s create a to=b id=2
                s 2 created @5
                > s create b id=3
                s 3 created @5
                > delrange a c
                s 1 @6 DELETE a1 m6
                s 3 @6 DELETE b m6
                s 2 @6 (36) DELETE a1 m6 +
                s     DELETE a2 m6 +
                s     DELETE a3 m6
                """);
    }

    @Test
    void other_responses_wait_for_the_last_chunk() {
        script.check("""
                > put a1 2
                > put a2 3
                > put a3 4
                > put b 5
                > s create a to=b id=1
                s 1 created @5
                > s create b id=2
                s 2 created @5
                > s allow 2
                > delrange a c
                s 2 @6 DELETE b m6
                s 1 @6 (36) DELETE a1 m6 +
                > put b 7
                > s create c id=3
                > s cancel 2
                > s progress
                > s allow all
                s     DELETE a2 m6 +
                s     DELETE a3 m6
                s 3 created @7
                s 2 canceled @7
                s -1 progress @7
                """);
    }

    @Test
    void watcher_canceled_before_the_first_chunk_gets_nothing() {
        script.check("""
                > put a1 2
                > put a2 3
                > put a3 4
                > put b 5
                > s create a to=b id=1
                s 1 created @5
                > s allow 0
                > delrange a c
                > s cancel 1
                s 1 canceled @6
                > s allow all
                """);
    }

    @Test
    void immediate_compaction_loses_no_chunks() {
        script.check("""
                > put a1 2
                > put a2 3
                > put a3 4
                > put b 5
                > s create a to=b id=1
                s 1 created @5
                > hold
                > delrange a c
                > put c 7
                > compact 7 drop
                > run
                s 1 @6 (36) DELETE a1 m6 +
                s     DELETE a2 m6 +
                s     DELETE a3 m6
                """);
    }

    @Test
    void client_may_pause_inside_a_response() {
        script.check("""
                > put a1 2
                > put a2 3
                > put a3 4
                > put b 5
                > s create a to=b id=1
                s 1 created @5
                > s allow 1
                > delrange a c
                s 1 @6 (36) DELETE a1 m6 +
                > compact 6 drop
                > wait 3600000
                > s allow all
                s     DELETE a2 m6 +
                s     DELETE a3 m6
                """);
    }

    @Test
    void stream_stays_stalled_while_its_response_is_unsent() {
        script.check("""
                > put a1 2
                > put a2 3
                > put a3 4
                > put b 5
                > s create a to=b id=1
                s 1 created @5
                > s allow 0
                > delrange a c
                > wait 45000
                """);
        for (int i = 0; i < 20; i++) {
            script.check("> wait 10000\n");
            assertThat(script.counters().stalled).isEqualTo(1);
        }
        script.check("""
                > s allow all
                s 1 @6 (36) DELETE a1 m6 +
                s     DELETE a2 m6 +
                s     DELETE a3 m6
                > wait 10000
                """);
        assertThat(script.counters().stalled).isZero();
    }

    @Test
    void slow_reader_is_not_timed_out() {
        script.check("""
                > put a1 2
                > put a2 3
                > put a3 4
                > put b 5
                > s create a to=b id=1
                s 1 created @5
                > s allow 1
                > delrange a c
                s 1 @6 (36) DELETE a1 m6 +
                > wait 59000
                > s allow 1
                s     DELETE a2 m6 +
                > wait 59000
                > s allow 1
                s     DELETE a3 m6
                """);
    }

    @Test
    void compaction_during_backpressure_loses_no_chunks() {
        script.check("""
                > put a1 2
                > put a2 3
                > put a3 4
                > put b 5
                > s create a to=b id=1
                s 1 created @5
                > s create b id=2
                s 2 created @5
                > s allow 1
                > delrange a c
                s 2 @6 DELETE b m6
                > put c 7
                > compact 7 drop
                > wait 5000
                > s allow all
                s 1 @6 (36) DELETE a1 m6 +
                s     DELETE a2 m6 +
                s     DELETE a3 m6
                """);
    }

    @Test
    void unsent_response_outlasts_a_pause_and_a_compaction() {
        script.check("""
                > put a1 2
                > put a2 3
                > put a3 4
                > put b 5
                > s create a to=b id=1
                s 1 created @5
                > s create b id=2
                s 2 created @5
                > s allow 1
                > hold
                > delrange a b
                """);
        runLoop(); // submits the measuring read
        script.puts(1, _ -> "b");
        runLoop();
        assertThat(script.takeOutput()).containsExactly("s 2 @7 PUT b=7 c5 m7 v2");
        script.check("""
                > run
                > compact 7 drop
                > wait 75000
                > s allow all
                s 1 @6 (36) DELETE a1 m6 +
                s     DELETE a2 m6 +
                s     DELETE a3 m6
                """);
    }

    private void runLoop() {
        while (script.loop().runOne()) {
            // the history reader does not run
        }
    }

    @Test
    void started_response_is_completed_despite_a_compaction() {
        script.check("""
                > put a1 2
                > put a2 3
                > put a3 4
                > put b 5
                > s create a to=b id=1 prev
                s 1 created @5
                > s allow 1
                > delrange a c
                s 1 @6 (81) DELETE a1 m6 was a1=2 c2 m2 v1 +
                > put c 7
                > compact 7 drop
                > s allow all
                s     DELETE a2 m6 was a2=3 c3 m3 v1 +
                s     DELETE a3 m6 was a3=4 c4 m4 v1
                > put a1 8
                s 1 @8 PUT a1=8 c8 m8 v1
                """);
    }
}
