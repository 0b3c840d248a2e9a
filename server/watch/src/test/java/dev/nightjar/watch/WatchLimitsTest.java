/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.watch.model.WatchLimits;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * The limits of dispatch rounds, responses and streams. {@link WatchCatchUpTest} covers those of catch-up.
 */
class WatchLimitsTest {
    private static final long LARGE = WatchLimits.DEFAULT.historyBytes();

    private static WatchLimits dispatch(int changes, long bytes, int responses) {
        return new WatchLimits(
                LARGE,
                new WatchLimits.Dispatch(changes, bytes, responses),
                WatchLimits.CatchUp.DEFAULT,
                WatchLimits.Revision.DEFAULT,
                WatchLimits.Stream.DEFAULT,
                WatchLimits.DEFAULT.progressInterval(),
                WatchLimits.DEFAULT.maxThrottleDelay());
    }

    private static WatchLimits stream(WatchLimits.Stream stream) {
        return new WatchLimits(
                LARGE,
                WatchLimits.Dispatch.DEFAULT,
                WatchLimits.CatchUp.DEFAULT,
                WatchLimits.Revision.DEFAULT,
                stream,
                WatchLimits.DEFAULT.progressInterval(),
                WatchLimits.DEFAULT.maxThrottleDelay());
    }

    @Test
    void revision_with_many_matches_is_matched_in_steps_and_delivered_whole() {
        WatchLimits.Revision revision = new WatchLimits.Revision(LARGE, LARGE, LARGE, 1);
        WatchLimits limits = new WatchLimits(
                LARGE,
                WatchLimits.Dispatch.DEFAULT,
                WatchLimits.CatchUp.DEFAULT,
                revision,
                WatchLimits.Stream.DEFAULT,
                WatchLimits.DEFAULT.progressInterval(),
                WatchLimits.DEFAULT.maxThrottleDelay());
        new WatchScript(limits, LARGE).check("""
                > s create a to=z id=1
                s 1 created @1
                > s create a to=y id=2
                s 2 created @1
                > s create a to=x id=3
                s 3 created @1
                > txn put a 2, put b 2, put c 2, put d 2
                s 3 @2 PUT a=2 c2 m2 v1; PUT b=2 c2 m2 v1; PUT c=2 c2 m2 v1; PUT d=2 c2 m2 v1
                s 2 @2 PUT a=2 c2 m2 v1; PUT b=2 c2 m2 v1; PUT c=2 c2 m2 v1; PUT d=2 c2 m2 v1
                s 1 @2 PUT a=2 c2 m2 v1; PUT b=2 c2 m2 v1; PUT c=2 c2 m2 v1; PUT d=2 c2 m2 v1
                > put c 3
                s 3 @3 PUT c=3 c2 m3 v2
                s 2 @3 PUT c=3 c2 m3 v2
                s 1 @3 PUT c=3 c2 m3 v2
                """);
    }

    @Test
    void round_ends_with_the_revision_that_reaches_the_change_limit() {
        new WatchScript(dispatch(4, LARGE, 1000), LARGE).check("""
                > s batch
                > s create a to=z
                s 0 created @1
                > hold
                > txn put a 2, put b 2, put c 2
                > txn put a 3, put b 3, put c 3
                > txn put a 4
                > run
                s 0 @3 PUT a=2 c2 m2 v1; PUT b=2 c2 m2 v1; PUT c=2 c2 m2 v1; PUT a=3 c2 m3 v2; PUT b=3 c2 m3 v2; PUT c=3 c2 m3 v2
                s 0 @4 PUT a=4 c2 m4 v3
                """);
    }

    @Test
    void round_ends_with_the_revision_that_reaches_the_byte_limit() {
        new WatchScript(dispatch(1000, 20, 1000), LARGE).check("""
                > s batch
                > s create a
                s 0 created @1
                > hold
                > put a 22222222
                > put a 33333333
                > put b 44444444
                > put a 55555555
                > run
                s 0 @3 PUT a=22222222 c2 m2 v1; PUT a=33333333 c2 m3 v2
                s 0 @5 PUT a=55555555 c2 m5 v3
                """);
    }

    @Test
    void progress_does_not_overtake_a_round_that_spans_tasks() {
        WatchScript script = new WatchScript(dispatch(1000, LARGE, 1), LARGE);
        script.check("""
                > a create k
                a 0 created @1
                > b create k
                b 0 created @1
                > c create k progress
                c 0 created @1
                > hold
                > put k 2
                """);
        script.loop().runOne();
        assertThat(script.takeOutput()).containsExactly("c 0 @2 PUT k=2 c2 m2 v1");
        script.check("""
                > put k 3
                > b progress
                b 0 @2 PUT k=2 c2 m2 v1
                > d create k
                d 0 created @3
                > a cancel 0
                a 0 @2 PUT k=2 c2 m2 v1
                a 0 canceled @3
                > run
                c 0 @3 PUT k=3 c2 m3 v2
                b 0 @3 PUT k=3 c2 m3 v2
                b -1 progress @3
                """);
    }

    @Test
    void response_ends_with_the_revision_that_reaches_the_byte_limit() {
        WatchScript script = new WatchScript(stream(new WatchLimits.Stream(20, LARGE, 10, 0)), LARGE);
        script.check("""
                > s batch
                > s create a
                s 0 created @1
                > s create a prev
                s 1 created @1
                > hold
                > put a 22222222
                > put a 33333333
                > put a 44444444
                > run
                s 1 @3 PUT a=22222222 c2 m2 v1; PUT a=33333333 c2 m3 v2 was a=22222222 c2 m2 v1
                s 0 @3 PUT a=22222222 c2 m2 v1; PUT a=33333333 c2 m3 v2
                s 1 @4 PUT a=44444444 c2 m4 v3 was a=33333333 c2 m3 v2
                s 0 @4 PUT a=44444444 c2 m4 v3
                """);
    }

    @Test
    void stream_that_fills_between_two_responses_resumes_with_the_second() {
        new WatchScript(stream(new WatchLimits.Stream(1, LARGE, 10, 0)), LARGE).check("""
                > s create a
                s 0 created @1
                > s allow 1
                > hold
                > put a 2
                > put a 3
                > run
                s 0 @2 PUT a=2 c2 m2 v1
                > s allow all
                s 0 @3 PUT a=3 c2 m3 v2
                """);
    }

    @Test
    void large_response_is_split_into_contiguous_fragments_if_allowed() {
        new WatchScript(stream(new WatchLimits.Stream(LARGE, 40, 10, 0)), LARGE).check("""
                > s create a to=z fragment
                s 0 created @1
                > s create a to=z
                s 1 created @1
                > s allow 1
                > txn put a 2222, put b 2222, put c 2222
                s 1 @2 PUT a=2222 c2 m2 v1; PUT b=2222 c2 m2 v1; PUT c=2222 c2 m2 v1
                > s allow 1
                s 0 @2 PUT a=2222 c2 m2 v1 ...
                s 0 @2 PUT b=2222 c2 m2 v1 ...
                s 0 @2 PUT c=2222 c2 m2 v1
                > s allow all
                > put a 3
                s 0 @3 PUT a=3 c2 m3 v2
                s 1 @3 PUT a=3 c2 m3 v2
                > s create a to=z start=2 fragment
                s 2 created @3
                s 2 @3 PUT a=2222 c2 m2 v1 ...
                s 2 @3 PUT b=2222 c2 m2 v1 ...
                s 2 @3 PUT c=2222 c2 m2 v1; PUT a=3 c2 m3 v2
                """);
    }

    @Test
    void oldest_id_canceled_by_compaction_is_forgotten() {
        new WatchScript(stream(new WatchLimits.Stream(LARGE, LARGE, 2, 0)), LARGE).check("""
                > put a 2
                > put a 3
                > compact 3
                > s create a start=2
                s 0 created @3
                s 0 canceled @0 compact_revision 3
                > s create a start=2
                s 1 created @3
                s 1 canceled @0 compact_revision 3
                > s create a start=2
                s 2 created @3
                s 2 canceled @0 compact_revision 3
                > s cancel 0
                > s cancel 1
                s 1 canceled @3
                > s cancel 2
                s 2 canceled @3
                """);
    }

    @Test
    void stalled_shard_fetches_missed_changes_and_its_watchers_stay_synced() {
        WatchScript script = new WatchScript(dispatch(4, LARGE, 1000), 1000);
        script.check("""
                > s create k
                s 0 created @1
                > hold
                """);
        script.puts(20, revision -> "k");
        script.run();
        assertThat(script.counters().states()).isEqualTo("1/0/0");
        assertThat(script.counters().events).isEqualTo(20);
        assertThat(script.takeOutput())
                .hasSize(20)
                .allMatch(
                        line -> IntStream.rangeClosed(2, 21).anyMatch(revision -> line.startsWith("s 0 @" + revision)));
        assertThat(script.store().scannedChanges()).isBetween(12, 20);
    }

    @Test
    void revision_evicted_during_matching_is_matched_again_whole() {
        WatchScript script = new WatchScript(WatchLimits.DEFAULT, 2000);
        script.check("""
                > s create a to=z
                s 0 created @1
                > hold
                > txn put a 1, put b 2, put c 3
                """);
        script.history().before(3, () -> script.puts(20, revision -> "d"));
        script.run();
        String events = String.join("\n", script.takeOutput());
        assertThat(script.counters().events).isEqualTo(23);
        assertThat(events).startsWith("s 0 @").contains("PUT a=1 c2 m2 v1; PUT b=2 c2 m2 v1; PUT c=3 c2 m2 v1");
        assertThat(script.counters().states()).isEqualTo("1/0/0");
    }

    @Test
    void changes_fetched_for_canceled_watchers_are_ignored() {
        WatchScript script = new WatchScript(dispatch(4, LARGE, 1000), 1000);
        script.check("""
                > s create k
                s 0 created @1
                > hold
                """);
        script.puts(20, revision -> "k");
        script.loop().runOne();
        assertThat(script.reader().size()).isEqualTo(1);
        script.check("""
                > s cancel 0
                s 0 canceled @21
                > s create k
                s 1 created @21
                """);
        assertThat(script.shard().cursor()).isEqualTo(21);
        boolean ran = true;
        while (ran) {
            ran = script.reader().runOne() || script.loop().runOne();
            assertThat(script.shard().cursor()).as("never back").isEqualTo(21);
        }
        assertThat(script.takeOutput()).isEmpty();
    }

    @Test
    void compaction_during_a_fetch_cancels_the_affected_watchers() {
        WatchScript script = new WatchScript(dispatch(4, LARGE, 1000), 1000);
        script.check("""
                > s create k
                s 0 created @1
                > s create k start=20
                s 1 created @1
                > hold
                """);
        script.puts(20, revision -> "k");
        script.store().duringScan(() -> {
            script.store().compact(15);
            script.store().dropCompacted();
        });
        script.run();
        assertThat(script.takeOutput()).first().isEqualTo("s 0 canceled @0 compact_revision 15");
        assertThat(script.counters().events).isEqualTo(2);
    }

    @Test
    void compaction_progress_is_spread_over_tasks() {
        WatchScript script = new WatchScript(dispatch(1000, LARGE, 1), LARGE);
        script.check("""
                > a create q progress
                a 0 created @1
                > b create q progress
                b 0 created @1
                > put other 2
                > put other 3
                > hold
                """);
        script.watchable().beforeCompaction(3);
        int notified = 0;
        while (script.loop().runOne()) {
            int now = script.takeOutput().size();
            assertThat(now).isLessThanOrEqualTo(1);
            notified += now;
        }
        assertThat(notified).isEqualTo(2);
    }

    @Test
    void compaction_progress_waits_for_the_cursor() {
        WatchScript script = new WatchScript(dispatch(1, LARGE, 10), LARGE);
        script.check("""
                > s create quiet progress
                s 0 created @1
                > hold
                """);
        script.puts(5, revision -> "other");
        script.watchable().beforeCompaction(5);
        script.run();
        assertThat(script.takeOutput()).containsExactly("s 0 progress @5");
    }
}
