/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.MemberId;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

final class SendWindowTest {
    private static final int MESSAGE_BYTES = 256 << 10;
    private static final Duration FAST = Duration.ofMillis(50);
    private static final Duration LATE = Duration.ofMillis(500);

    private final List<MemberId> learners = new ArrayList<>();
    private final SendWindow window = new SendWindow(16 << 20, Duration.ofSeconds(1), () -> learners);

    /** Reads the limit where JRaft's replicator does, and always has entries to send. */
    private final class Replicator {
        final MemberId follower;
        final Queue<Integer> inFlight = new ArrayDeque<>();

        Replicator(long follower) {
            this.follower = new MemberId(follower);
        }

        void send(int bytes) {
            while (inFlight.size() <= window.getMaxReplicatorInflightMsgs()) {
                window.onSend(follower, bytes);
                inFlight.add(bytes);
            }
        }

        /** Returns the number of messages in flight afterwards. */
        int roundTrip(Duration latency, int nextBytes) {
            for (int i = inFlight.size(); i > 0; i--) {
                window.onResponse(follower, inFlight.remove(), true, latency.toNanos(), () -> send(nextBytes));
            }
            return inFlight.size();
        }
    }

    @Test
    void window_grows_to_its_memory_limit_and_shrinks_while_responses_are_late() {
        Replicator replicator = new Replicator(1);
        replicator.send(MESSAGE_BYTES);
        List<Integer> messages = new ArrayList<>();
        for (Duration latency : List.of(FAST, FAST, FAST, FAST, LATE, LATE, LATE, LATE, FAST)) {
            messages.add(replicator.roundTrip(latency, MESSAGE_BYTES));
        }
        assertThat(messages).containsExactly(8, 16, 32, 32, 16, 8, 4, 4, 8);
    }

    @Test
    void window_recovers_after_large_messages() {
        Replicator replicator = new Replicator(1);
        replicator.send(100 << 20);
        assertThat(replicator.inFlight).hasSize(SendWindow.MIN_MESSAGES + 1);
        var _ = replicator.roundTrip(FAST, 100);
        assertThat(replicator.roundTrip(FAST, 100)).isGreaterThanOrEqualTo(SendWindow.MAX_MESSAGES);
    }

    @Test
    void stalled_follower_does_not_limit_another() {
        new Replicator(1).send(100 << 20);
        Replicator healthy = new Replicator(2);
        healthy.send(100);
        assertThat(healthy.inFlight).hasSizeGreaterThanOrEqualTo(SendWindow.MAX_MESSAGES);
    }

    @Test
    void learners_share_the_memory_of_one_follower() {
        LongStream.rangeClosed(1, 4).mapToObj(MemberId::new).forEach(learners::add);
        List<Integer> messages = new ArrayList<>();
        for (long follower = 1; follower <= 5; follower++) {
            Replicator replicator = new Replicator(follower);
            replicator.send(MESSAGE_BYTES);
            for (int i = 0; i < 4; i++) {
                var _ = replicator.roundTrip(FAST, MESSAGE_BYTES);
            }
            messages.add(replicator.inFlight.size());
        }
        assertThat(messages).containsExactly(8, 8, 8, 8, 32);
    }
}
