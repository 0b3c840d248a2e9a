/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerChannel;
import dev.nightjar.peer.PeerNetwork;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class FirewallTest {
    private static final MemberId OTHER = new MemberId(2);

    private final Firewall firewall = new Firewall(new Random(1));
    private final List<Integer> delivered = new ArrayList<>();
    private final PeerNetwork network = network();

    /** Returns the network of member 0. Member 1 echoes each request. */
    private PeerNetwork network() {
        firewall.register(OTHER, 1);
        return new NetworkInterceptor(firewall, 0).wrap(new MemberId(1), new PeerNetwork() {
            @Override
            public CompletableFuture<ByteBuffer> send(
                    MemberId target, PeerChannel channel, ByteBuffer request, Duration timeout) {
                synchronized (delivered) {
                    delivered.add(request.getInt(0));
                }
                return CompletableFuture.completedFuture(request);
            }

            @Override
            public void serve(PeerChannel channel, PeerHandler handler) {}

            @Override
            public long connectedSinceNanos(MemberId member) {
                return 1;
            }

            @Override
            public void close() {}
        });
    }

    @AfterEach
    void close() {
        firewall.close();
    }

    private CompletableFuture<ByteBuffer> send(PeerChannel channel, int number, Duration timeout) {
        return network.send(OTHER, channel, ByteBuffer.allocate(4).putInt(0, number), timeout);
    }

    @Test
    void cut_drops_messages_silently_in_one_direction() {
        firewall.cut(1, 0);
        assertThat(send(PeerChannel.LOG, 7, Duration.ofMinutes(5)))
                .failsWithin(Duration.ofSeconds(30))
                .withThrowableThat()
                .withMessageContaining("no response");
        assertThat(delivered).containsExactly(7);
        assertThat(network.connectedSinceNanos(OTHER)).isZero();
        firewall.heal();
        firewall.isolate(1);
        assertThat(send(PeerChannel.LOG, 8, Duration.ofMillis(10))).failsWithin(Duration.ofSeconds(30));
        assertThat(delivered).containsExactly(7);
    }

    @Test
    void delayed_messages_keep_their_order_when_the_delay_is_removed() throws Exception {
        firewall.delay(0, 1, Duration.ofMillis(50));
        List<CompletableFuture<ByteBuffer>> responses = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            if (i == 50) {
                firewall.heal();
            }
            responses.add(send(PeerChannel.LOG, i, Duration.ofSeconds(30)));
        }
        CompletableFuture.allOf(responses.toArray(CompletableFuture[]::new)).get(30, TimeUnit.SECONDS);
        assertThat(delivered).hasSize(100).isSorted();
    }

    @Test
    void requests_are_duplicated_except_forwarded_writes() {
        firewall.duplicate(0, 1, 1);
        assertThat(send(PeerChannel.CONTROL, 1, Duration.ofSeconds(30))).isCompleted();
        assertThat(send(PeerChannel.WRITES, 2, Duration.ofSeconds(30))).isCompleted();
        assertThat(delivered).containsExactly(1, 1, 2);
    }
}
