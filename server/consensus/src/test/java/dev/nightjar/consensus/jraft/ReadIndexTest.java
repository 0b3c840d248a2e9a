/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.jraft.ReadIndexSimulation.Mutation;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Use {@code -Dnightjar.seeds=100000} for more simulations, which start at {@code nightjar.seed}. */
class ReadIndexTest {
    private static final int DEFAULT_SEEDS = 2000;
    private static final MemberId LEADER = new MemberId(1);
    private static final MemberId TWO = new MemberId(2);

    private final List<String> requests = new ArrayList<>();

    @Test
    @Tag("heavy")
    void no_simulated_read_is_stale_and_all_members_serve_again_after_the_faults() {
        long first = Long.getLong("nightjar.seed", 0);
        int seeds = Integer.getInteger("nightjar.seeds", Boolean.getBoolean("nightjar.fullSize") ? DEFAULT_SEEDS : 200);
        long served = 0;
        for (long seed = first; seed < first + seeds; seed++) {
            ReadIndexSimulation simulation = new ReadIndexSimulation(seed, Mutation.NONE);
            try {
                assertThat(simulation.run()).isEmpty();
                served += simulation.servedReads();
                simulation.assertRecovers();
            } catch (AssertionError e) {
                throw new AssertionError("-Dnightjar.seed=" + seed, e);
            }
        }
        assertThat(served).as("reads served during the faults").isGreaterThan(5L * seeds);
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
    void simulation_finds_a_stale_read_if_a_rule_is_removed(Mutation mutation) {
        assertThat(LongStream.range(0, DEFAULT_SEEDS)
                        .anyMatch(seed ->
                                !new ReadIndexSimulation(seed, mutation).run().isEmpty()))
                .isTrue();
    }

    @Test
    void sole_voter_sends_nothing() {
        assertThat(read(leaderOf(1))).isCompletedWithValue(7L);
        assertThat(requests).isEmpty();
    }

    @Test
    void reads_that_arrive_during_a_round_share_the_next() {
        ReadIndex readIndex = leaderOf(3);
        CompletableFuture<Long> first = read(readIndex);
        List<CompletableFuture<Long>> later = List.of(read(readIndex), read(readIndex));
        assertThat(requests).containsExactly("2 for 1", "3 for 1");

        readIndex.onTerm(TWO, 1, 5);

        assertThat(first).isCompletedWithValue(7L);
        assertThat(later).noneMatch(CompletableFuture::isDone);
        readIndex.onTerm(TWO, 3, 5);
        assertThat(later).allMatch(CompletableFuture::isDone);
        assertThat(requests).containsExactly("2 for 1", "3 for 1", "2 for 3");
    }

    @Test
    void response_that_arrives_after_a_retry_still_counts() {
        ReadIndex readIndex = leaderOf(2);
        CompletableFuture<Long> first = read(readIndex);
        CompletableFuture<Long> second = read(readIndex);
        readIndex.retry();

        readIndex.onTerm(TWO, 1, 5);

        assertThat(first).isCompletedWithValue(7L);
        assertThat(second).isNotDone();
        assertThat(requests).containsExactly("2 for 1", "2 for 2");
    }

    private static CompletableFuture<Long> read(ReadIndex readIndex) {
        CompletableFuture<Long> index = new CompletableFuture<>();
        readIndex.onRequest(LEADER, 0, index);
        return index;
    }

    private ReadIndex leaderOf(int voters) {
        Set<MemberId> ids = new TreeSet<>(
                LongStream.rangeClosed(1, voters).mapToObj(MemberId::new).toList());
        return new ReadIndex(
                LEADER, () -> new ReadIndex.State(5, LEADER, true, 7, ids, Set.of()), new ReadIndex.Peers() {
                    @Override
                    public void requestTerm(MemberId voter, long term, long sequence) {
                        requests.add(voter + " for " + sequence);
                    }

                    @Override
                    public void requestIndex(MemberId leader, long term, long sequence) {
                        throw new AssertionError("the leader forwards a read");
                    }
                });
    }
}
