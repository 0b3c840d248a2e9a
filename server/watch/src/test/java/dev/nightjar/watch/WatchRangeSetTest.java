/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.range.RangeSets;
import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatchOptions;
import dev.nightjar.watch.stats.WatchStats;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Watchers with several ranges or with patterns. */
class WatchRangeSetTest {
    private static final long LARGE = WatchLimits.DEFAULT.historyBytes();

    private static WatchScript script(
            WatchLimits.CatchUp catchUp, WatchLimits.Revision revision, WatchLimits.Stream stream) {
        return new WatchScript(
                new WatchLimits(
                        LARGE,
                        WatchLimits.Dispatch.DEFAULT,
                        catchUp,
                        revision,
                        stream,
                        WatchLimits.DEFAULT.progressInterval(),
                        WatchLimits.DEFAULT.maxThrottleDelay()),
                LARGE);
    }

    private static WatchScript script(WatchLimits.CatchUp catchUp) {
        return script(catchUp, WatchLimits.Revision.DEFAULT, WatchLimits.Stream.DEFAULT);
    }

    @Test
    void transaction_arrives_once_and_in_its_order_whether_live_or_replayed() {
        new WatchScript().check("""
                > s create a..c,b,x
                s 0 created @1
                > txn put x 2, put m 2, put b 2, put a 2
                s 0 @2 PUT x=2 c2 m2 v1; PUT b=2 c2 m2 v1; PUT a=2 c2 m2 v1
                > put m 3
                > s allow 0
                > txn put a 4, del x, put b 4
                > s allow all
                s 0 @4 PUT a=4 c2 m4 v2; DELETE x m4; PUT b=4 c2 m4 v2
                """);
    }

    @Test
    void key_that_overlapping_patterns_and_ranges_select_arrives_once_whether_live_or_replayed() {
        new WatchScript().check("""
                > s create n/*/a,**/a,n/1/a
                s 0 created @1
                > txn put n/1/a 2, put n/1/b 2, put a 2
                s 0 @2 PUT n/1/a=2 c2 m2 v1; PUT a=2 c2 m2 v1
                > t create n/*/a,**/a,n/1/a start=2
                t 0 created @2
                t 0 @2 PUT n/1/a=2 c2 m2 v1; PUT a=2 c2 m2 v1
                """);
    }

    @Test
    void distant_watcher_of_a_pattern_catches_up_in_scans() {
        WatchScript script = script(new WatchLimits.CatchUp(10, LARGE, 100, 0));
        script.check("> txn put n/1/a 2, put n/1/b 2\n");
        script.puts(100, _ -> "busy");
        script.check("""
                > s create n/*/a start=2
                s 0 created @102
                s 0 @10 PUT n/1/a=2 c2 m2 v1
                """);
        assertThat(script.store().keyScans()).isZero();
    }

    @Test
    void revision_that_is_too_large_only_in_sum_is_one_chunked_response() {
        script(WatchLimits.CatchUp.DEFAULT, new WatchLimits.Revision(400, 200, 10, 2), WatchLimits.Stream.DEFAULT)
                .check("""
                > txn put a 2, put b 2, put c 2, put e 2
                > s create a,c,e fragment
                s 0 created @2
                > delrange a z
                s 0 @3 DELETE a m3 ...
                s 0 @3 DELETE c m3 ...
                s 0 @3 DELETE e m3
                """);
    }

    @Test
    void distant_watcher_of_quiet_ranges_around_a_busy_key_is_synced_without_a_scan() {
        WatchScript script = script(new WatchLimits.CatchUp(10, LARGE, 100, 0));
        script.check("> txn put z 2, put a 2\n");
        script.puts(100, _ -> "busy");
        script.check("""
                > s create a,z start=2
                s 0 created @102
                s 0 @102 PUT z=2 c2 m2 v1; PUT a=2 c2 m2 v1
                """);
        assertThat(script.store().lookups()).isOne();
        assertThat(script.counters().scans).isOne();
    }

    @Test
    void size_of_a_catch_up_pass_is_counted_in_ranges() {
        WatchScript script = script(new WatchLimits.CatchUp(1000, LARGE, 6, 0));
        script.check("> put a 2\n> hold\n");
        for (int i = 0; i < 6; i++) {
            script.stream("s").create(create("a,c,e", 2));
        }
        script.run();
        assertThat(script.counters().states()).isEqualTo("6/0/0");
        assertThat(script.counters().scans).isEqualTo(3);
    }

    @Test
    void burst_in_a_common_range_is_one_response_for_each_of_many_different_sets() {
        int nodes = 1000;
        WatchScript script = new WatchScript();
        script.sink("s").allowBatching();
        for (int node = 0; node < nodes; node++) {
            script.stream("s").create(create("global,node/" + node, 0));
        }
        script.run();
        script.takeOutput();
        script.puts(50, _ -> "global");
        script.run();
        assertThat(script.takeOutput()).hasSize(nodes);
        assertThat(script.counters().events).isEqualTo(50L * nodes);
        assertThat(script.counters().scans).isZero();
    }

    @Test
    void each_range_is_charged_until_its_watcher_is_gone() {
        WatchScript script = new WatchScript();
        script.check("> s create a,c,e\ns 0 created @1\n> s create g\ns 1 created @1\n> s allow 0\n> put a 2\n");
        assertThat(script.memory.watcherBytes).isEqualTo(4 * (WatcherMemory.WATCHER_BYTES + 1));

        script.check("> s cancel 1\ns 1 canceled @2\n> s close\n");

        assertThat(script.memory.watcherBytes).isZero();
    }

    @Test
    void stats_list_all_ranges() {
        WatchScript script = new WatchScript();
        script.stream("s").create(create("x,a..c", 0));
        CompletableFuture<WatchStats> stats = script.watchable().collectStats(1);
        script.run();
        assertThat(stats.join().slowest(1).getFirst().request().keys()).isEqualTo(RangeSets.selector("a..c,x"));
    }

    private static WatchCreate create(String ranges, long start) {
        return new WatchCreate(
                RangeSets.selector(ranges), start, 0, new WatchOptions(false, false, false, false, false));
    }
}
