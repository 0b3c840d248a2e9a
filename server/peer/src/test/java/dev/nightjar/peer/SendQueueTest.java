/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Queue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Sends over a simulated link whose buffer is unlimited. */
class SendQueueTest {
    private static final long MILLISECOND = 1_000_000;

    private final Queue<Long> ackDueNanos = new ArrayDeque<>();
    private long nowNanos;
    private long linkFreeNanos;
    private long maxQueueingNanos;
    private long kilobitsPerSecond;
    private long roundTripMillis;
    private final SendQueue queue = new SendQueue(this::transmit, () -> nowNanos);

    private void transmit(ByteBuf frame) {
        linkFreeNanos =
                Math.max(linkFreeNanos, nowNanos) + frame.readableBytes() * 8L * MILLISECOND / kilobitsPerSecond;
        maxQueueingNanos = Math.max(maxQueueingNanos, linkFreeNanos - nowNanos);
        if (frame.skipBytes(PeerProtocol.LENGTH_BYTES).readLong() == 0
                && frame.readByte() == PeerProtocol.ACK_REQUEST) {
            ackDueNanos.add(linkFreeNanos + roundTripMillis * MILLISECOND);
        }
        frame.release();
    }

    /** Returns the milliseconds until the last byte is on its way. */
    private long send(int bytes) {
        long startNanos = nowNanos;
        queue.add(PeerProtocol.request(1, ByteBuffer.allocate(bytes)));
        while (queue.queuedBytes() > 0) {
            deliverAck();
        }
        return (linkFreeNanos - startNanos) / MILLISECOND;
    }

    private void deliverAck() {
        nowNanos = Math.max(nowNanos, ackDueNanos.remove());
        var _ = queue.onAck();
    }

    @ParameterizedTest
    @CsvSource({"1000, 1", "1000, 100", "5000, 1", "5000, 100", "100000, 50", "1000000, 550"})
    void link_is_used_fully_but_a_heartbeat_waits_for_less_than_an_election_timeout(long kilobits, long roundTrip) {
        kilobitsPerSecond = kilobits;
        roundTripMillis = roundTrip;
        int bytes = 8 << 20;
        assertThat(send(bytes)).isLessThan(bytes * 9L / kilobits + 5 * roundTrip);
        assertThat(maxQueueingNanos / MILLISECOND).isLessThan(900);
    }

    @Test
    void window_of_a_fast_link_is_forgotten_while_it_is_idle() {
        kilobitsPerSecond = 1_000_000;
        var _ = send(8_000_000);
        while (!ackDueNanos.isEmpty()) {
            deliverAck();
        }
        nowNanos += 6000 * MILLISECOND;
        kilobitsPerSecond = 1000;
        var _ = send(1_400_000);
        assertThat(maxQueueingNanos / MILLISECOND).isLessThan(900);
    }

    @Test
    void throughput_recovers_when_the_path_becomes_longer_under_load() {
        kilobitsPerSecond = 100_000;
        var _ = send(8 << 20);
        roundTripMillis = 300;
        var _ = send(32 << 20);
        assertThat(send(12_500_000)).isLessThan(2000);
    }
}
