/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.core.watch.model.WatchLimits;
import org.junit.jupiter.api.Test;

/**
 * Watchers that lag when a compaction passes what they lack. Those that do not read are in {@link WatchSlowStreamTest}.
 */
class WatchOvertakenTest {
    /** The recent history keeps next to nothing, so that all is read from the store. */
    private final WatchScript fromStore = new WatchScript(WatchLimits.DEFAULT, 1);

    @Test
    void an_unsynced_watcher_overtaken_by_compaction_still_gets_what_it_lacks() {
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
    void one_that_wants_previous_values_is_canceled_as_they_may_be_gone() {
        fromStore.check("""
                > put k 2
                > put k 3
                > put k 4
                > hold
                > s create k start=2 prev
                s 0 created @4
                > t create k start=2
                t 0 created @4
                > compact 3 drop
                > run
                s 0 canceled @0 compact_revision 3
                t 0 @4 PUT k=2 c2 m2 v1; PUT k=3 c2 m3 v2; PUT k=4 c2 m4 v3
                > put k 5
                t 0 @5 PUT k=5 c2 m5 v4
                """);
    }

    @Test
    void one_that_is_not_overtaken_gets_them_though_it_is_read_for_together_with_others() {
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
    void previous_values_are_never_missing_if_a_compaction_comes_during_a_scan() {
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
                s 0 canceled @0 compact_revision 3
                t 0 @4 PUT k=2 c2 m2 v1; PUT k=3 c2 m3 v2; PUT k=4 c2 m4 v3
                """);
    }

    @Test
    void a_compaction_during_a_scan_takes_nothing_from_what_it_brings() {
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
    void a_canceled_unsynced_watcher_gets_nothing_of_a_scan_in_flight() {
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
