/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.watch.model.WatchLimits;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Each test begins at the time of a pass, with revisions 2 to 4 written and 3 compacted. */
class RetryThrottleTest {
    private final WatchScript script = new WatchScript(WatchLimits.DEFAULT, 1, 8);

    @BeforeEach
    void compact() {
        script.check("""
                > wait 1
                > s throttle
                > t throttle
                > put a 2
                > put a 3
                > put a 4
                > compact 3
                """);
    }

    @Test
    void compacted_watchers_of_all_streams_are_canceled_in_the_next_pass() {
        script.check("""
                > s create a start=2
                s 0 created @4
                > wait 99
                > t create a start=1
                t 0 created @4
                > wait 1
                s 0 canceled @0 compact_revision 3
                t 0 canceled @0 compact_revision 3
                > s create a start=2
                s 1 created @4
                > wait 99
                > wait 1
                s 1 canceled @0 compact_revision 3
                """);
    }

    @Test
    void other_watchers_continue_and_no_progress_covers_the_compacted_one() {
        script.check("""
                > s create a start=2
                s 0 created @4
                > s create a
                s 1 created @4
                > put a 5
                s 1 @5 PUT a=5 c2 m5 v4
                > s progress
                s 1 progress @5
                > wait 100
                s 0 canceled @0 compact_revision 3
                > s progress
                s -1 progress @5
                """);
    }

    @Test
    void watcher_that_ends_before_the_pass_gets_nothing_more_and_frees_its_memory() {
        script.check("""
                > s create a start=2
                s 0 created @4
                > t create a start=2
                t 0 created @4
                > s cancel 0
                s 0 canceled @4
                > t close
                > wait 100
                """);
        assertThat(script.memory.watcherBytes).isZero();
    }

    @Test
    void watcher_that_loses_a_queued_response_gets_no_later_one_before_the_pass() {
        script.check("""
                > s create a
                s 0 created @4
                > s allow 0
                > put a 5
                > put a 6
                > compact 6 drop
                > evict
                > s allow all
                > s progress
                > wait 100
                s 0 canceled @0 compact_revision 6
                """);
    }

    @Test
    void only_a_repeated_catch_up_waits_for_the_next_pass() {
        script.check("""
                > s create a start=4
                s 0 created @4
                s 0 @4 PUT a=4 c2 m4 v3
                > t create a start=4
                t 0 created @4
                > t create a start=3
                t 1 created @4
                t 1 @4 PUT a=3 c2 m3 v2; PUT a=4 c2 m4 v3
                > wait 99
                > wait 1
                t 0 @4 PUT a=4 c2 m4 v3
                """);
    }
}
