/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.HdrHistogram.Histogram;
import org.junit.jupiter.api.Test;

class LoadTest {
    @Test
    void closed_loop_keeps_one_operation_of_each_client_in_flight() throws InterruptedException {
        List<Integer> clients = new ArrayList<>();
        List<CompletableFuture<Void>> responses = new ArrayList<>();
        Load load = Load.closedLoop(3, (client, _) -> {
            clients.add(client);
            responses.add(new CompletableFuture<>());
            return responses.getLast();
        });

        try (var _ = load.start()) {
            assertThat(clients).containsExactly(0, 1, 2);
            responses.get(1).complete(null);
            assertThat(clients).containsExactly(0, 1, 2, 1);
        }
    }

    @Test
    void sequence_numbers_continue_across_runs() throws InterruptedException {
        List<Long> sequences = new ArrayList<>();
        Load load = Load.closedLoop(2, (_, sequence) -> CompletableFuture.completedFuture(sequences.add(sequence)));

        assertThat(load.run(3).getTotalCount()).isEqualTo(3);
        assertThat(load.run(2).getTotalCount()).isEqualTo(2);
        assertThat(sequences).containsExactly(0L, 1L, 2L, 3L, 4L);
    }

    @Test
    void first_failure_ends_the_run() {
        Operation operation = (_, sequence) ->
                CompletableFuture.completedFuture(sequence).thenAccept(value -> Check.that(value != 5, "not five"));

        assertThatThrownBy(() -> Load.closedLoop(2, operation).runFor(Duration.ofDays(1)))
                .hasMessage("check failed: not five");
        assertThatThrownBy(() -> Load.paced(1_000, operation).runFor(Duration.ofDays(1)))
                .hasMessage("check failed: not five");
    }

    @Test
    void paced_load_charges_a_stall_to_every_operation_that_it_delays() throws InterruptedException {
        Load load = Load.paced(1_000, (_, sequence) -> {
            if (sequence == 0) {
                new CompletableFuture<Boolean>()
                        .completeOnTimeout(true, 200, TimeUnit.MILLISECONDS)
                        .join();
            }
            return CompletableFuture.completedFuture(true);
        });

        Histogram latency = load.runFor(Duration.ofMillis(100));

        assertThat(latency.getTotalCount()).isEqualTo(100);
        assertThat(latency.getMinValue()).isGreaterThan(Duration.ofMillis(100).toNanos());
    }
}
