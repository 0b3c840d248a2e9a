/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.remote;

import static dev.nightjar.clientcore.SimulatedScheduler.SEED;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.OutcomeUnknownException;
import dev.nightjar.UnavailableException;
import dev.nightjar.clientcore.remote.FakeMember.State;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Future;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Writes and watches under random faults. Use {@code -Dnightjar.seeds=1000} for more seeds. */
class ClientSimulationTest {
    private static final int STEPS = 300;
    private static final ByteString LARGE = ByteString.copyFrom(new byte[150 << 10]);
    private static final List<String> PREFIXES = List.of("a", "a1", "b");

    private final List<RecordedWatch> watches = new ArrayList<>();
    private final Map<String, Future<?>> writes = new LinkedHashMap<>();

    static LongStream seeds() {
        return LongStream.iterate(SEED, seed -> seed + 1)
                .limit(Integer.getInteger("nightjar.seeds", Boolean.getBoolean("nightjar.fullSize") ? 10 : 2));
    }

    @ParameterizedTest(name = "seed {0}")
    @MethodSource("seeds")
    @Tag("heavy")
    void writes_are_applied_at_most_once_and_watches_get_each_event_once(long seed) {
        try (var cluster = new FakeCluster(seed)) {
            Random random = new Random(cluster.clock.random().nextLong());
            cluster.members.forEach(member -> member.earlyProgress = random.nextInt(4) == 0);
            PREFIXES.forEach(prefix -> watches.add(new RecordedWatch(cluster, prefix, 0)));
            for (int i = 0; i < STEPS; i++) {
                if (random.nextInt(3) == 0) {
                    injectFault(pick(cluster.members, random), cluster.history.revision, random);
                } else {
                    act(cluster, random);
                }
                cluster.clock.advance(ofMillis(random.nextInt(random.nextInt(10) == 0 ? 4000 : 15)));
            }
            cluster.members.forEach(ClientSimulationTest::heal);
            watches.forEach(watch -> watch.setPaused(false));
            cluster.clock.advance(ofSeconds(40));

            watches.forEach(RecordedWatch::assertComplete);
            assertWrites(cluster.history.keys());
            assertThat(cluster.members).map(FakeMember::openChannels).containsExactlyInAnyOrder(1L, 0L, 0L);
            watches.forEach(RecordedWatch::cancel);
            cluster.clock.advance(ofSeconds(5));
            assertThat(cluster.members).flatMap(FakeMember::watchersPerStream).isEmpty();
        }
    }

    private void act(FakeCluster cluster, Random random) {
        String prefix = pick(PREFIXES, random);
        switch (random.nextInt(12)) {
            case 0 -> {
                long start = Math.max(1, cluster.history.revision + random.nextInt(-10, 10));
                cluster.clock.execute(() -> addUnlessTimedOut(new RecordedWatch(cluster, prefix, start)));
            }
            case 1 -> {
                if (watches.size() > 1) {
                    watches.remove(random.nextInt(watches.size())).cancel();
                }
            }
            case 2, 3 -> pick(watches, random).setPaused(random.nextBoolean());
            case 4 -> cluster.history.put(LARGE, "a1", "a2", "a3", "a4");
            case 5, 6 -> cluster.history.put(ByteString.EMPTY, "a1", "b1", "b2", "b3", "b4");
            default -> {
                String key = prefix + "/" + writes.size();
                writes.put(key, cluster.store.async().put(key, "value"));
            }
        }
    }

    private void addUnlessTimedOut(RecordedWatch watch) {
        if (watch.errors.stream().noneMatch(UnavailableException.class::isInstance)) {
            watches.add(watch);
        }
    }

    private static void injectFault(FakeMember member, long revision, Random random) {
        switch (random.nextInt(10)) {
            case 0 -> member.state = State.DEAD;
            case 1 -> member.state = State.SILENT;
            case 2 -> member.state = State.LEADERLESS;
            case 3 -> member.resetCalls();
            case 4 -> member.silenceCalls();
            case 5 -> member.maxWatchRevision = revision;
            case 6 -> member.holdsEvents = true;
            default -> heal(member);
        }
    }

    private static void heal(FakeMember member) {
        member.state = State.HEALTHY;
        member.maxWatchRevision = Long.MAX_VALUE;
        member.holdsEvents = false;
    }

    private void assertWrites(List<String> applied) {
        writes.forEach((key, write) -> {
            long count = applied.stream().filter(key::equals).count();
            if (write.state() == Future.State.SUCCESS) {
                assertThat(count).as("acknowledged put of %s", key).isOne();
            } else {
                long allowed = write.exceptionNow() instanceof OutcomeUnknownException ? 1 : 0;
                assertThat(count).as("failed put of %s", key).isLessThanOrEqualTo(allowed);
            }
        });
    }

    private static <T> T pick(List<T> choices, Random random) {
        return choices.get(random.nextInt(choices.size()));
    }
}
