/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatchOptions;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The lifecycle of watchers and streams: IDs, rejection, cancellation and closing. */
class WatchLifecycleTest {
    private final WatchScript script = new WatchScript();

    @Test
    void empty_range_is_rejected_and_the_stream_stays_open() {
        script.check("""
                > s create a to=a
                s -1 created canceled @1 "mvcc: watcher range is empty"
                > s create b to=a
                s -1 created canceled @1 "mvcc: watcher range is empty"
                > s create foo to=\\x00
                s 0 created @1
                > put zoo 1
                s 0 @2 PUT zoo=1 c2 m2 v1
                """);
    }

    @Test
    void negative_start_revision_is_checked_first() {
        script.check("""
                > s create b to=a start=-1 id=-1
                s -1 created canceled @1 "etcdserver: mvcc: required revision has been compacted"
                > s create b start=-9223372036854775808
                s -1 created canceled @1 "etcdserver: mvcc: required revision has been compacted"
                > s create b
                s 0 created @1
                """);
    }

    @Test
    void ids_are_assigned_in_order_or_chosen_by_the_client() {
        script.check("""
                > s create foo id=1
                s 1 created @1
                > s create foo id=1
                s -1 created canceled @1 "mvcc: duplicate watch ID provided on the WatchStream"
                > s create foo
                s 0 created @1
                > s create foo
                s 2 created @1
                > t create foo
                t 0 created @1
                > s create foo id=-7
                s -7 created @1
                > s create foo id=-1
                s -1 created canceled @1 "mvcc: watch ID -1 is reserved"
                > s cancel 1
                s 1 canceled @1
                > s create foo id=1
                s 1 created @1
                """);
    }

    @Test
    void canceled_watcher_gets_no_events_and_unknown_id_gets_no_response() {
        script.check("""
                > put foo 2
                > s create foo
                s 0 created @2
                > s create foo start=1
                s 1 created @2
                s 1 @2 PUT foo=2 c2 m2 v1
                > s cancel 0
                s 0 canceled @2
                > s cancel 0
                > s cancel 99
                > hold
                > s create foo start=1
                s 2 created @2
                > s cancel 2
                s 2 canceled @2
                > run
                > put foo 3
                s 1 @3 PUT foo=3 c2 m3 v2
                """);
    }

    @Test
    void canceled_response_follows_the_earlier_events_and_is_the_last() {
        script.check("""
                > s create foo
                s 0 created @1
                > hold
                > put foo 2
                > s cancel 0
                s 0 @2 PUT foo=2 c2 m2 v1
                s 0 canceled @2
                > s create foo id=0 start=3
                s 1 created @2
                > put foo 3
                > run
                s 1 @3 PUT foo=3 c2 m3 v2
                """);
    }

    @Test
    void created_comes_before_events_and_all_streams_are_served() {
        script.check("""
                > put foo 2
                > hold
                > s create foo start=2
                s 0 created @2
                > t create foo start=1
                t 0 created @2
                > put foo 3
                > run
                s 0 @3 PUT foo=2 c2 m2 v1; PUT foo=3 c2 m3 v2
                t 0 @3 PUT foo=2 c2 m2 v1; PUT foo=3 c2 m3 v2
                """);
    }

    @Test
    void caller_can_reject_a_create_request() {
        script.check("""
                > s refuse denied
                s -1 created canceled @1 "denied"
                > s create foo
                s 0 created @1
                """);
    }

    @Test
    void closed_stream_gets_no_responses_and_releases_its_watchers() {
        script.check("""
                > s create foo
                s 0 created @1
                > t create foo
                t 0 created @1
                > s close
                > put foo 2
                t 0 @2 PUT foo=2 c2 m2 v1
                """);
        assertThat(script.counters().states()).isEqualTo("1/0/0");
        assertThat(script.counters().streams).isEqualTo(1);
    }

    @Test
    void watchers_of_a_closed_stream_are_released_in_batches() {
        createMany("s", 3000);
        script.check("""
                > t create a
                t 0 created @1
                > hold
                > s close
                > put a 2
                """);
        assertThat(script.counters().states()).isEqualTo("3001/0/0");
        assertThat(script.loop().runOne()).isTrue();
        assertThat(script.takeOutput()).containsExactly("t 0 @2 PUT a=2 c2 m2 v1");
        assertThat(script.counters().states()).isNotIn("3001/0/0", "1/0/0");
        script.run();
        assertThat(script.takeOutput()).isEmpty();
        assertThat(script.counters().states()).isEqualTo("1/0/0");
    }

    @Test
    void watchers_can_be_canceled_during_a_dispatch_round() {
        int watchers = 20_000;
        createMany("s", watchers);
        script.check("""
                > hold
                > put a 2
                """);
        for (int task = 0; task < 3; task++) {
            assertThat(script.loop().runOne()).isTrue();
            assertThat(script.takeOutput())
                    .as("nothing is written until all watchers are queued")
                    .isEmpty();
        }
        script.stream("s").requestProgress();
        assertThat(script.takeOutput()).isEmpty();
        for (int id = 0; id < watchers; id += 2) {
            script.stream("s").cancel(id);
        }
        assertThat(script.takeOutput()).hasSize(watchers / 2).allMatch(line -> line.endsWith("canceled @2"));
        script.run();
        List<String> served = script.takeOutput();
        assertThat(served).hasSize(watchers / 2 + 1).doesNotHaveDuplicates().endsWith("s -1 progress @2");
        assertThat(served.subList(0, watchers / 2)).allMatch(line -> line.endsWith("@2 PUT a=2 c2 m2 v1"));
    }

    private void createMany(String stream, int watchers) {
        for (int i = 0; i < watchers; i++) {
            script.stream(stream)
                    .create(new WatchCreate(
                            new byte[] {'a'}, new byte[0], 0, 0, new WatchOptions(false, false, false, false, false)));
        }
        script.run();
        script.takeOutput();
    }

    @Test
    void shard_is_woken_once_for_many_writes_and_never_without_watchers() {
        script.puts(3, revision -> "foo");
        assertThat(script.loop().size()).isZero();
        script.check("""
                > s create foo
                s 0 created @4
                > hold
                """);
        script.puts(3, revision -> "foo");
        assertThat(script.loop().size()).isEqualTo(1);
        script.check("""
                > run
                s 0 @5 PUT foo=5 c2 m5 v4
                s 0 @6 PUT foo=6 c2 m6 v5
                s 0 @7 PUT foo=7 c2 m7 v6
                > s cancel 0
                s 0 canceled @7
                """);
        script.puts(3, revision -> "foo");
        assertThat(script.loop().size()).isZero();
        script.check("""
                > s create foo
                s 1 created @10
                > put foo 11
                s 1 @11 PUT foo=11 c2 m11 v10
                """);
    }

    @Test
    void closing_the_shard_drops_queued_work() {
        script.puts(3, revision -> "foo");
        script.check("""
                > s create foo
                s 0 created @4
                > hold
                > s create foo start=2
                s 1 created @4
                > put foo 5
                """);
        script.shard().close();
        script.check("""
                > run
                > put foo 6
                > s cancel 0
                """);
        assertThat(script.counters().states()).isEqualTo("0/0/0");
    }
}
