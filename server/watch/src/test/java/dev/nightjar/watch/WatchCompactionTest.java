/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.watch.model.WatchLimits;
import org.junit.jupiter.api.Test;

/** Start revisions around the compacted revision, and changes that bypass the in-memory history. */
class WatchCompactionTest {
    private final WatchScript script = new WatchScript();

    /** Has almost no in-memory history, so everything is read from the store. */
    private final WatchScript fromStore = new WatchScript(WatchLimits.DEFAULT, 1);

    @Test
    void start_below_the_compacted_revision_is_created_then_canceled_once() {
        script.check("""
                > put a 2
                > put a 3
                > put a 4
                > put a 5
                > put a 6
                > compact 4
                > s create a start=2
                s 0 created @6
                s 0 canceled @0 compact_revision 4
                > s create a start=4
                s 1 created @6
                s 1 @6 PUT a=4 c2 m4 v3; PUT a=5 c2 m5 v4; PUT a=6 c2 m6 v5
                > put a 7
                s 1 @7 PUT a=7 c2 m7 v6
                > s cancel 0
                s 0 canceled @7
                > s cancel 0
                """);
        assertThat(script.counters().states()).isEqualTo("1/0/0");
    }

    @Test
    void only_a_raised_store_cancels_a_start_that_is_far_ahead_but_reachable() {
        script.check("""
                > put a 2
                > compact 2
                > s create a start=1000003
                s 0 created @2
                """);
        script.store().markRaised();
        script.check("""
                > s create a start=1000003
                s 1 created @2
                s 1 canceled @0 compact_revision 2
                > s create a start=1000002
                s 2 created @2
                > s create a start=9223372036854775807
                s 3 created @2
                """);
    }

    @Test
    void id_canceled_by_compaction_can_be_reused_but_is_not_assigned_automatically() {
        script.check("""
                > put a 2
                > put a 3
                > compact 3
                > s create a id=1 start=2
                s 1 created @3
                s 1 canceled @0 compact_revision 3
                > s create a
                s 0 created @3
                > s create a
                s 2 created @3
                > s create a id=1
                s 1 created @3
                > s cancel 1
                s 1 canceled @3
                > s cancel 1
                """);
    }

    @Test
    void delete_at_the_compacted_revision_is_replayed() {
        for (WatchScript each : new WatchScript[] {script, fromStore}) {
            each.check("""
                    > put k 2
                    > put k 3
                    > put k 4
                    > del k
                    > put k 6
                    > compact 5 drop
                    > s create k start=5
                    s 0 created @6
                    s 0 @6 DELETE k m5; PUT k=6 c6 m6 v1
                    """);
        }
    }

    @Test
    void events_at_the_compacted_revision_have_no_previous_value() {
        for (WatchScript each : new WatchScript[] {script, fromStore}) {
            each.check("""
                    > put k 2
                    > put k 3
                    > put k 4
                    > compact 3
                    > s create k start=3 prev
                    s 0 created @4
                    s 0 @4 PUT k=3 c2 m3 v2; PUT k=4 c2 m4 v3 was k=3 c2 m3 v2
                    > put k 5
                    s 0 @5 PUT k=5 c2 m5 v4 was k=4 c2 m4 v3
                    """);
        }
    }

    @Test
    void event_in_memory_gets_its_previous_value_from_the_retained_history() {
        script.check("""
                > put k 2
                > s create k prev
                s 0 created @2
                > s allow 0
                > put k 3
                > put k 4
                > compact 4 drop
                > s allow all
                s 0 @4 PUT k=3 c2 m3 v2 was k=2 c2 m2 v1; PUT k=4 c2 m4 v3 was k=3 c2 m3 v2
                """);
    }

    @Test
    void synced_watchers_are_not_affected() {
        script.check("""
                > s create a
                s 0 created @1
                > put b 2
                > put b 3
                > compact 3 drop
                > put a 4
                s 0 @4 PUT a=4 c4 m4 v1
                """);
    }

    @Test
    void progress_watchers_are_notified_before_a_compaction() {
        script.check("""
                > s create quiet progress
                s 0 created @1
                > s create quiet
                s 1 created @1
                > s create busy progress
                s 2 created @1
                > put busy 2
                s 2 @2 PUT busy=2 c2 m2 v1
                > put busy 3
                s 2 @3 PUT busy=3 c2 m3 v2
                > put other 4
                > compact 4
                s 2 progress @4
                s 0 progress @4
                """);
    }

    @Test
    void watcher_above_the_compaction_is_not_notified() {
        script.check("""
                > put busy 2
                > put busy 3
                > s create quiet progress
                s 0 created @3
                > compact 3
                > put busy 4
                """);
    }

    @Test
    void client_that_would_resume_at_its_created_revision_is_notified() {
        script.check("""
                > put busy 2
                > s create quiet progress
                s 0 created @2
                > put busy 3
                > compact 3
                s 0 progress @3
                > put busy 4
                > put busy 5
                > compact 4
                s 0 progress @5
                """);
    }

    @Test
    void client_that_would_resume_at_its_start_revision_is_notified() {
        script.check("""
                > put busy 2
                > put busy 3
                > put busy 4
                > s create quiet progress start=2
                s 0 created @4
                > compact 3
                s 0 progress @4
                > s create quiet start=3
                s 1 created @4
                > compact 4
                """);
    }

    @Test
    void lagging_watcher_gets_compaction_progress_once_synced() {
        script.check("""
                > s create busy progress
                s 0 created @1
                > s create quiet progress
                s 1 created @1
                > s allow 0
                > put busy 2
                > put other 3
                > compact 3
                > put other 4
                > s allow 1
                s 0 @4 PUT busy=2 c2 m2 v1
                > s allow all
                s 1 progress @4
                s 0 progress @4
                """);
    }

    @Test
    void omitted_changes_are_read_from_the_store() {
        script.check("""
                > put many 2
                > s create many
                s 0 created @2
                > s create quiet prev
                s 1 created @2
                > s create many start=2
                s 2 created @2
                s 2 @2 PUT many=2 c2 m2 v1
                > s create many start=4
                s 3 created @2
                > s create many start=100
                s 4 created @2
                > omit 5
                s 2 @3 PUT many=3 c2 m3 v2
                s 0 @3 PUT many=3 c2 m3 v2
                s 3 @4 PUT many=4 c2 m4 v3
                s 2 @4 PUT many=4 c2 m4 v3
                s 0 @4 PUT many=4 c2 m4 v3
                s 3 @5 PUT many=5 c2 m5 v4
                s 2 @5 PUT many=5 c2 m5 v4
                s 0 @5 PUT many=5 c2 m5 v4
                > put quiet 6
                s 1 @6 PUT quiet=6 c6 m6 v1
                > s create many start=2
                s 5 created @6
                s 5 @6 PUT many=2 c2 m2 v1; PUT many=3 c2 m3 v2; PUT many=4 c2 m4 v3; PUT many=5 c2 m5 v4
                """);
    }

    @Test
    void unsynced_and_victim_watchers_receive_omitted_changes() {
        script.check("""
                > put many 2
                > s create many
                s 0 created @2
                > s allow 0
                > put many 3
                > t create other
                t 0 created @3
                > hold
                > t create many start=2
                t 1 created @3
                > omit 5
                > run
                t 1 @5 PUT many=2 c2 m2 v1; PUT many=3 c2 m3 v2; PUT many=4 c2 m4 v3; PUT many=5 c2 m5 v4
                > s allow all
                s 0 @5 PUT many=3 c2 m3 v2; PUT many=4 c2 m4 v3; PUT many=5 c2 m5 v4
                """);
    }

    @Test
    void idle_watcher_survives_a_compaction_of_omitted_changes() {
        script.check("""
                > s create quiet
                s 0 created @1
                > put other 2
                > put other 3
                > put other 4
                > hold
                > omit 9
                > compact 4 drop
                > run
                > put quiet 10
                s 0 @10 PUT quiet=10 c10 m10 v1
                """);
    }

    @Test
    void synced_watchers_receive_omitted_changes_despite_a_compaction() {
        script.check("""
                > s create many
                s 0 created @1
                > s create quiet
                s 1 created @1
                > hold
                > omit 5
                > compact 5 drop
                > run
                s 0 @2 PUT many=2 c2 m2 v1
                s 0 @3 PUT many=3 c2 m3 v2
                s 0 @4 PUT many=4 c2 m4 v3
                s 0 @5 PUT many=5 c2 m5 v4
                > put quiet 6
                s 1 @6 PUT quiet=6 c6 m6 v1
                """);
    }

    @Test
    void synced_watchers_receive_omitted_changes_despite_several_compactions() {
        script.check("""
                > s create many
                s 0 created @1
                > s create quiet
                s 1 created @1
                > hold
                > omit 3
                > compact 3 drop
                > omit 5
                > compact 5 drop
                > run
                s 0 @2 PUT many=2 c2 m2 v1
                s 0 @3 PUT many=3 c2 m3 v2
                s 0 @4 PUT many=4 c2 m4 v3
                s 0 @5 PUT many=5 c2 m5 v4
                > put quiet 6
                s 1 @6 PUT quiet=6 c6 m6 v1
                """);
    }

    @Test
    void stalled_shard_that_loses_its_history_cancels_the_affected_watchers() {
        script.check("""
                > put other 2
                > s create quiet
                s 0 created @2
                > s create quiet start=40
                s 1 created @2
                > s create other start=5
                s 2 created @2
                > hold
                """);
        for (int revision = 3; revision < 39; revision++) {
            script.check("> omit " + revision + "\n> compact " + revision + " drop\n");
        }
        script.check("""
                > evict
                > run
                s 0 canceled @0 compact_revision 38
                s 2 canceled @0 compact_revision 38
                > put many 39
                > put quiet 40
                s 1 @40 PUT quiet=40 c40 m40 v1
                """);
    }

    @Test
    void read_failure_fails_only_the_streams_that_need_the_store() {
        fromStore.puts(2, revision -> "k");
        fromStore.store().failScans(new IllegalStateException("bad block"));
        fromStore.check("""
                > t create other
                t 0 created @3
                > s create k start=2
                s 0 created @3
                s failed: bad block
                """);
        fromStore.store().failScans(null);
        fromStore.check("""
                > put other 4
                t 0 @4 PUT other=4 c4 m4 v1
                """);
    }
}
