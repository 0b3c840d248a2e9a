/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.range.KeyText;
import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatchOptions;
import dev.nightjar.watch.model.WatcherState;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Watchers that start in the past: the limits of a pass, sharing of passes, and fairness. */
class WatchCatchUpTest {
    private static final long LARGE = WatchLimits.DEFAULT.historyBytes();

    private static WatchLimits catchUp(int changes, long bytes, int watchers) {
        return new WatchLimits(
                LARGE,
                WatchLimits.Dispatch.DEFAULT,
                new WatchLimits.CatchUp(changes, bytes, watchers, 0),
                WatchLimits.Revision.DEFAULT,
                WatchLimits.Stream.DEFAULT,
                WatchLimits.DEFAULT.progressInterval(),
                WatchLimits.DEFAULT.maxThrottleDelay());
    }

    @Test
    void scan_ends_with_the_revision_that_reaches_the_change_limit() {
        WatchScript script = new WatchScript(catchUp(4, LARGE, 100), 1);
        for (int transaction = 0; transaction < 12; transaction++) {
            script.check("> txn put a x, put b x, put c x\n");
        }
        script.stream("s").create(create("a", "z", 1));
        script.run();
        List<String> lines = script.takeOutput();
        assertThat(lines.subList(1, lines.size()).stream().map(line -> line.split("PUT", -1).length - 1))
                .as("two whole revisions per response")
                .containsExactly(6, 6, 6, 6, 6, 6);
        assertThat(script.store().scannedChanges())
                .as("what was read is not read again")
                .isEqualTo(36);
    }

    @Test
    void scan_ends_with_the_revision_that_reaches_the_byte_limit() {
        WatchScript script = new WatchScript(catchUp(1000, 20, 100), 1);
        script.check("""
                > put a 22222222
                > put b 33333333
                > put a 44444444
                > put a 55555555
                > s create a start=2
                s 0 created @5
                s 0 @4 PUT a=22222222 c2 m2 v1; PUT a=44444444 c2 m4 v2
                s 0 @5 PUT a=55555555 c2 m5 v3
                """);
        assertThat(script.store().scans()).isEqualTo(2);
    }

    @Test
    void watchers_beyond_the_limit_get_further_scans() {
        WatchScript script = new WatchScript(catchUp(1000, LARGE, 3), 1);
        script.puts(5, revision -> "k");
        script.check("> hold\n");
        for (int i = 0; i < 10; i++) {
            script.stream("s").create(create("k", "", 2));
        }
        script.run();
        assertThat(script.counters().states()).isEqualTo("10/0/0");
        assertThat(script.store().scans()).isEqualTo(4);
        assertThat(script.takeOutput()).hasSize(20);
    }

    @Test
    void watchers_share_one_scan() {
        WatchScript script = new WatchScript(catchUp(1000, LARGE, 100), 1);
        script.puts(50, revision -> "k");
        script.check("> hold\n");
        for (int i = 0; i < 10; i++) {
            script.stream("s").create(create("k", "", 2 + i));
        }
        script.run();
        assertThat(script.counters().states()).isEqualTo("10/0/0");
        assertThat(script.store().scans()).isEqualTo(1);
    }

    @Test
    void sweep_and_nearest_scans_alternate() {
        WatchScript script = new WatchScript(catchUp(10, LARGE, 100), 1);
        script.puts(100, revision -> "k");
        script.check("> hold\n");
        script.stream("far").create(create("k", "", 2));
        script.stream("near").create(create("k", "", 85));
        script.run();
        List<String> lines = script.takeOutput();
        List<String> order = lines.stream()
                .filter(line -> line.contains("PUT"))
                .map(line -> line.substring(0, line.indexOf(' ')))
                .toList();
        assertThat(order.subList(0, 4)).containsExactly("far", "near", "far", "near");
        assertThat(order).hasSize(12);
    }

    @Test
    void new_watchers_do_not_starve_older_ones() {
        WatchScript script = new WatchScript(catchUp(10, LARGE, 100), 1);
        script.puts(100, revision -> "k");
        script.check("> hold\n");
        script.stream("first").create(create("k", "", 2));
        int added = 0;
        while (script.counters().watchers(WatcherState.SYNCED) == 0) {
            script.stream("new").create(create("k", "", 2));
            added++;
            while (script.loop().runOne()) {
                // drain the event loop
            }
            script.reader().runOne();
            assertThat(added).as("passes until the first is synced").isLessThan(40);
        }
    }

    @Test
    void distant_watcher_of_a_quiet_key_is_synced_without_a_scan() {
        WatchScript script = new WatchScript(catchUp(10, LARGE, 100), 1);
        script.puts(100, revision -> revision.equals("50") ? "quiet" : "busy");
        script.check("""
                > s create quiet start=2
                s 0 created @101
                s 0 @101 PUT quiet=50 c50 m50 v1
                """);
        assertThat(script.store().lookups()).isEqualTo(1);
        assertThat(script.store().scans()).isZero();
    }

    @Test
    void dense_range_falls_back_to_a_scan() {
        WatchScript script = new WatchScript(catchUp(10, LARGE, 100), 1);
        script.puts(100, revision -> "busy");
        script.stream("s").create(create("busy", "", 2));
        script.run();
        assertThat(script.counters().states()).isEqualTo("1/0/0");
        assertThat(script.store().lookups()).isZero();
        assertThat(script.store().scans()).isEqualTo(10);
    }

    @Test
    void few_lookups_classify_all_watchers_of_a_dense_range() {
        WatchScript script = new WatchScript(catchUp(10, LARGE, 100), 1);
        script.puts(200, revision -> "busy");
        script.check("> hold\n");
        for (int start = 2; start <= 180; start += 2) {
            script.stream("s").create(create("busy", "", start));
        }
        script.run();
        assertThat(script.counters().states()).isEqualTo("90/0/0");
        assertThat(script.store().keyScans()).isBetween(1, 8);
    }

    @Test
    void lookup_stops_at_the_byte_limit_and_resumes() {
        WatchScript script = new WatchScript(catchUp(10, 60, 100), 1);
        script.puts(100, revision -> "k" + Integer.parseInt(revision) % 20);
        script.check("> hold\n");
        for (int i = 0; i < 20; i++) {
            script.stream("s").create(create("k" + i, "", 2));
        }
        script.run();
        assertThat(script.counters().states()).isEqualTo("20/0/0");
        assertThat(script.takeOutput().stream()
                        .mapToInt(line -> line.split("PUT", -1).length - 1)
                        .sum())
                .isEqualTo(100);
        assertThat(script.store().lookups()).isGreaterThan(20);
    }

    private static WatchCreate create(String key, String end, long start) {
        return new WatchCreate(
                KeyText.bytes(key).toByteArray(),
                KeyText.bytes(end).toByteArray(),
                start,
                0,
                new WatchOptions(false, false, false, false, false));
    }
}
