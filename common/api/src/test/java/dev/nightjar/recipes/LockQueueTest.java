/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.Bytes;
import dev.nightjar.KeyValue;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Random queues of readers, writers and permits. */
class LockQueueTest {
    static LongStream seeds() {
        return SessionTest.seeds();
    }

    @ParameterizedTest(name = "seed {0}")
    @MethodSource("seeds")
    void holders_respect_all_their_limits_and_a_waiter_cannot_miss_its_admission(long seed) {
        Random random = new Random(seed);
        int[] limits = {1, 2, 3, 20, QueueLayout.UNLIMITED};
        int usual = limits[random.nextInt(limits.length)];
        Supplier<Integer> limit = () -> random.nextInt(8) == 0 ? limits[random.nextInt(limits.length)] : usual;
        LockQueue queue = new LockQueue(
                0,
                IntStream.range(1, 40)
                        .mapToObj(i -> new LockQueue.Entry(
                                new KeyValue(Bytes.of("k" + i), Bytes.EMPTY, i, i, 1, 1), limit.get()))
                        .toList());
        List<LockQueue.Entry> holders = queue.holders();
        assertThat(holders).isNotEmpty().allMatch(holder -> holders.size() <= holder.limit());

        for (int position = 0; position < queue.entries().size(); position++) {
            LockQueue ahead = queue.ahead(position);
            int own = queue.entries().get(position).limit();
            assertThat(ahead.admits(own)).isEqualTo(position < holders.size());

            List<Bytes> blockers = ahead.blockers(own);
            Set<Bytes> others = ahead.entries().stream()
                    .map(LockQueue.Entry::key)
                    .filter(key -> !blockers.contains(key))
                    .collect(Collectors.toSet());
            assertThat(ahead.without(others).admits(own)).isEqualTo(blockers.isEmpty());
            assertThat(blockers).hasSizeLessThanOrEqualTo(LockQueue.NEAR + 1);
            if (own == 1) {
                assertThat(blockers).hasSize(position > LockQueue.NEAR ? 1 : 0);
            }
        }
    }
}
