/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.remote;

import static dev.nightjar.clientcore.SimulatedScheduler.SEED;
import static dev.nightjar.clientcore.remote.FakeCluster.TICK;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.CompactedException;
import dev.nightjar.NightjarException;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import dev.nightjar.WatchListener;
import dev.nightjar.clientcore.SimulatedScheduler;
import dev.nightjar.clientcore.remote.FakeMember.State;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** How watchers share streams, and how they resume. */
class WatchMultiplexerTest {
    private static final ByteString LARGE = ByteString.copyFrom(new byte[100 << 10]);

    private final FakeCluster cluster = new FakeCluster(SEED);
    private final SimulatedScheduler clock = cluster.clock;
    private final FakeHistory history = cluster.history;
    private final FakeMember first = cluster.members.get(0);
    private final FakeMember second = cluster.members.get(1);

    @AfterEach
    void close() {
        cluster.close();
    }

    @Test
    void watchers_share_a_stream_that_ends_with_the_last_one() {
        RecordedWatch a = watch("a");
        RecordedWatch b = watch("b");
        history.put(ByteString.EMPTY, "a1", "b1", "c1");
        assertCatchUp(a, b);
        assertThat(first.watchersPerStream()).containsExactly(2);

        a.cancel();
        history.put("b2");
        assertCatchUp(b);
        assertThat(first.watchersPerStream()).containsExactly(1);

        b.cancel();
        clock.advance(ofSeconds(3));
        assertThat(first.watchersPerStream()).isEmpty();
    }

    /** jetcd#1055, jetcd#1261. */
    @Test
    void a_thousand_watchers_fill_a_stream_and_survive_its_connection() {
        RecordedWatch[] watches = Stream.generate(() -> watch("a")).limit(1001).toArray(RecordedWatch[]::new);
        assertThat(first.watchersPerStream()).containsExactly(1000, 1);
        first.state = State.SILENT;
        history.put("a");
        clock.advance(ofSeconds(30));
        assertCatchUp(watches);
    }

    @ParameterizedTest
    @EnumSource(names = {"DEAD", "SILENT", "LEADERLESS"})
    void watchers_resume_on_the_next_member_whether_or_not_they_had_an_event(State fault) {
        RecordedWatch a = watch("a");
        RecordedWatch b = watch("b");
        history.put("a1");
        assertCatchUp(a);
        first.state = fault;
        history.put(ByteString.EMPTY, "a2", "b2");
        assertCatchUp(a, b);
        assertThat(second.watchersPerStream()).containsExactly(2);
    }

    @Test
    void member_that_lags_repeats_no_event() {
        RecordedWatch a = watch("a");
        second.maxWatchRevision = history.revision;
        history.put("a1");
        assertCatchUp(a);
        first.state = State.DEAD;
        assertCatchUp(a);
        history.put("a2");
        second.maxWatchRevision = Long.MAX_VALUE;
        assertCatchUp(a);
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 3, 4})
    void oversized_response_is_requested_again_in_fragments_and_arrives_whole_despite_a_cut(int ticks) {
        RecordedWatch a = watch("a");
        assertThat(first.hasFragmentingWatcher()).isFalse();
        first.maxWatchEvents = 5;
        history.put("a0");
        history.put(ByteString.EMPTY, "a1", "a2", "a3", "a4", "a5", "a6", "a7", "a8", "a9");
        for (int i = 0; i < 10_000 && !first.hasFragmentingWatcher(); i++) {
            clock.advance(TICK);
        }
        assertThat(first.hasFragmentingWatcher()).isTrue();
        clock.advance(TICK.multipliedBy(ticks).plusMillis(1));
        first.resetCalls();
        assertCatchUp(a);
        assertThat(first.hasFragmentingWatcher()).isFalse();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void oversized_backlog_arrives_even_if_it_ends_the_stream_before_the_watcher_is_confirmed(boolean resuming) {
        first.maxWatchEvents = 5;
        first.refusesEarly = true;
        long start = history.revision + 1;
        RecordedWatch earlier = resuming ? watch("a") : null;
        history.put(ByteString.EMPTY, "a1", "a2", "a3", "a4", "a5", "a6");
        assertCatchUp(earlier != null ? earlier : new RecordedWatch(cluster, "a", start));
    }

    @Test
    void backlog_that_is_oversized_even_in_fragments_fails_the_watcher_like_a_compaction() {
        first.maxWatchEvents = 1;
        first.refusesEarly = true;
        history.put(ByteString.EMPTY, "a1", "a2");
        List<Object> received = new ArrayList<>();
        var _ = cluster.store.watch(Watch.prefix("a").withStartRevision(history.revision), new WatchListener() {
            @Override
            public void onEvents(WatchBatch batch) {
                received.add(batch);
            }

            @Override
            public void onError(NightjarException error) {
                received.add(error);
            }
        });
        clock.advance(ofSeconds(5));
        assertThat(received).singleElement().isInstanceOf(CompactedException.class);
    }

    @Test
    void slow_watcher_buffers_little_delays_no_other_and_returns_to_the_shared_stream() {
        RecordedWatch slow = watch("a");
        RecordedWatch fast = watch("b");
        slow.setPaused(true);
        putLargeValues();
        history.put("b");
        assertCatchUp(fast);
        assertThat(first.sentBytes).isLessThan(3 << 20);

        slow.setPaused(false);
        clock.advance(ofSeconds(1));
        slow.assertComplete();
        assertThat(first.watchersPerStream()).containsExactly(1, 1);

        slow.setPaused(true);
        first.sentBytes = 0;
        putLargeValues();
        clock.advance(ofMinutes(1));
        assertThat(first.sentBytes).as("on its own stream").isLessThan(3 << 20);

        slow.setPaused(false);
        assertCatchUp(slow);
        assertThat(first.openedStreams)
                .as("a blocked stream is not taken for silent")
                .isEqualTo(2);
        clock.advance(ofSeconds(5));
        assertThat(first.watchersPerStream()).containsExactly(2);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void idle_stream_is_kept_and_a_silent_one_is_replaced(boolean oldServer) {
        first.earlyProgress = oldServer;
        RecordedWatch a = watch("a");
        clock.advance(ofMillis(60_500));
        assertThat(first.openedStreams).isEqualTo(1);

        first.silenceCalls();
        history.put("a");
        clock.advance(ofSeconds(7));
        assertCatchUp(a);
        assertThat(first.openedStreams).isEqualTo(2);
        assertThat(cluster.connectionStates).containsExactly(true);
    }

    @Test
    void progress_of_an_old_server_skips_no_event() {
        first.earlyProgress = true;
        first.holdsEvents = true;
        RecordedWatch a = watch("a");
        history.put("a");
        clock.advance(ofSeconds(5));
        first.state = State.DEAD;
        assertCatchUp(a);
    }

    @Test
    void idle_watcher_resumes_after_a_compaction_even_beside_one_that_starts_in_the_future() {
        RecordedWatch idle = watch("a");
        var future = new RecordedWatch(cluster, "b", 100);
        history.put("a1");
        history.put("b1");
        history.put("b2");
        assertCatchUp(idle);
        history.compactedRevision = history.revision;
        first.resetCalls();
        history.put("a2");
        assertCatchUp(idle, future);
    }

    @Test
    void compaction_fails_only_the_watcher_that_missed_events() {
        history.put("a1");
        history.put("a2");
        history.compactedRevision = history.revision;
        RecordedWatch current = watch("a");
        var late = new RecordedWatch(cluster, "a", 2);
        history.put("a3");
        assertCatchUp(current);
        assertThat(late.errors).singleElement().isInstanceOf(CompactedException.class);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2})
    void watcher_does_not_resume_on_a_restored_cluster(int writesSinceRestore) {
        RecordedWatch a = watch("a");
        history.put("a");
        assertCatchUp(a);
        first.resetCalls();
        history.puts.clear();
        history.revision = 1;
        for (int i = 0; i < writesSinceRestore; i++) {
            history.put(ByteString.copyFromUtf8("other"), "a");
        }
        clock.advance(ofSeconds(1));
        assertThat(a.errors).singleElement().isInstanceOf(CompactedException.class);
    }

    @Test
    void watcher_that_is_cancelled_while_it_resumes_leaves_nothing_behind() {
        RecordedWatch a = watch("a");
        cluster.setAll(State.DEAD);
        clock.advance(ofSeconds(1));
        a.cancel();
        cluster.setAll(State.HEALTHY);
        clock.advance(ofSeconds(5));
        assertThat(cluster.members).flatMap(FakeMember::watchersPerStream).isEmpty();
    }

    private RecordedWatch watch(String prefix) {
        return new RecordedWatch(cluster, prefix, 0);
    }

    private void putLargeValues() {
        for (int i = 0; i < 60; i++) {
            history.put(LARGE, "a");
        }
    }

    private void assertCatchUp(RecordedWatch... watches) {
        clock.advance(ofSeconds(5));
        Stream.of(watches).forEach(RecordedWatch::assertComplete);
    }
}
