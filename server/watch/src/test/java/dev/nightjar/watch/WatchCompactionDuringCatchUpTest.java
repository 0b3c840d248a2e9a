/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.watch.model.WatchLimits;
import org.junit.jupiter.api.Test;

/** Unsynced watchers whose next revision gets compacted. {@link WatchSlowStreamTest} covers victims. */
class WatchCompactionDuringCatchUpTest {
    /** Has almost no in-memory history, so everything is read from the store. */
    private final WatchScript fromStore = new WatchScript(WatchLimits.DEFAULT, 1);

    @Test
    void unsynced_watcher_survives_a_compaction() {
        fromStore.check("""
                > put k 2
                > put k 3
                > put k 4
                > hold
                > s create k start=2
                s 0 created @4
                > compact 3 drop
                > run
                s 0 @4 PUT k=2 c2 m2 v1; PUT k=3 c2 m3 v2; PUT k=4 c2 m4 v3
                > put k 5
                s 0 @5 PUT k=5 c2 m5 v4
                """);
    }

    @Test
    void prev_kv_watcher_is_canceled_if_a_previous_value_is_lost() {
        fromStore.check("""
                > put k 2
                > put k 3
                > put k 4
                > hold
                > s create k start=2 prev
                s 0 created @4
                > t create k start=2
                t 0 created @4
                > compact 4 drop moved
                > run
                s 0 canceled @0 compact_revision 4
                t 0 @4 PUT k=2 c2 m2 v1; PUT k=3 c2 m3 v2; PUT k=4 c2 m4 v3
                > put k 5
                t 0 @5 PUT k=5 c2 m5 v4
                """);
    }

    @Test
    void prev_kv_watcher_above_the_compaction_is_not_affected_by_older_watchers() {
        fromStore.check("""
                > put k 2
                > put k 3
                > put k 4
                > put k 5
                > hold
                > t create k start=2
                t 0 created @5
                > s create k start=4 prev
                s 0 created @5
                > compact 3 drop
                > run
                t 0 @5 PUT k=2 c2 m2 v1; PUT k=3 c2 m3 v2; PUT k=4 c2 m4 v3; PUT k=5 c2 m5 v4
                s 0 @5 PUT k=4 c2 m4 v3 was k=3 c2 m3 v2; PUT k=5 c2 m5 v4 was k=4 c2 m4 v3
                """);
    }

    @Test
    void compaction_during_a_scan_keeps_the_previous_values() {
        fromStore.puts(3, revision -> "k");
        fromStore.check("""
                > hold
                > s create k start=2 prev
                s 0 created @4
                > t create k start=2
                t 0 created @4
                """);
        fromStore.loop().runOne();
        fromStore.check("""
                > compact 3 drop
                > run
                s 0 @4 PUT k=2 c2 m2 v1; PUT k=3 c2 m3 v2 was k=2 c2 m2 v1; PUT k=4 c2 m4 v3 was k=3 c2 m3 v2
                t 0 @4 PUT k=2 c2 m2 v1; PUT k=3 c2 m3 v2; PUT k=4 c2 m4 v3
                """);
    }

    @Test
    void compaction_during_a_scan_loses_no_events() {
        fromStore.puts(3, revision -> "k");
        fromStore.check("""
                > hold
                > s create k start=2
                s 0 created @4
                > t create k start=3
                t 0 created @4
                """);
        fromStore.loop().runOne();
        assertThat(fromStore.reader().size()).isEqualTo(1);
        fromStore.check("""
                > compact 3 drop
                > run
                s 0 @4 PUT k=2 c2 m2 v1; PUT k=3 c2 m3 v2; PUT k=4 c2 m4 v3
                t 0 @4 PUT k=3 c2 m3 v2; PUT k=4 c2 m4 v3
                """);
    }

    @Test
    void canceled_watcher_gets_nothing_from_a_running_scan() {
        fromStore.puts(3, revision -> "k");
        fromStore.check("""
                > hold
                > s create k start=2 id=7
                s 7 created @4
                """);
        fromStore.loop().runOne();
        fromStore.check("""
                > s cancel 7
                s 7 canceled @4
                > s create k id=7 start=4
                s 7 created @4
                > run
                s 7 @4 PUT k=4 c2 m4 v3
                """);
    }
}
