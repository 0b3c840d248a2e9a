/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.peer.PeerChannel;
import dev.nightjar.server.peer.PeerException;
import dev.nightjar.server.peer.PeerNetwork;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Routes the peer traffic of a member through the {@link Firewall}. Each start of a member uses a new instance.
 * Thread-safe.
 */
final class Plug {
    /**
     * The time after which a call fails if its request or response was dropped. A real connection takes several seconds
     * to time out, which would slow down the tests.
     */
    private static final long SILENCE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Firewall firewall;
    private final int number;
    private volatile boolean pulled;

    Plug(Firewall firewall, int number) {
        this.firewall = firewall;
        this.number = number;
    }

    /** Returns a network that applies the firewall to {@code real}. */
    PeerNetwork connect(MemberId self, PeerNetwork real) {
        firewall.register(self, number);
        return new Filtered(real);
    }

    /** Drops all further traffic to and from the member. */
    void pull() {
        pulled = true;
    }

    private final class Filtered implements PeerNetwork {
        private final PeerNetwork real;

        Filtered(PeerNetwork real) {
            this.real = real;
        }

        @Override
        public CompletableFuture<ByteBuffer> send(
                MemberId target, PeerChannel lane, ByteBuffer request, Duration timeout) {
            CompletableFuture<ByteBuffer> answer = new CompletableFuture<>();
            int to = firewall.numberOf(target);
            Runnable silence = () -> firewall.later(
                    Math.min(timeout.toNanos(), SILENCE_NANOS),
                    () -> answer.completeExceptionally(
                            new PeerException(PeerException.Reason.LOST, "no response from member " + target, null)));
            if (lane != PeerChannel.WRITES && lane != PeerChannel.URGENT && firewall.doubles(number, to)) {
                travel(number, to, lane, () -> {
                    CompletableFuture<ByteBuffer> _ = real.send(target, lane, request.duplicate(), timeout);
                });
            }
            Runnable arrival = () -> {
                CompletableFuture<ByteBuffer> _ = real.send(target, lane, request.duplicate(), timeout)
                        .whenComplete((bytes, failure) -> {
                            if (failure != null) {
                                answer.completeExceptionally(cause(failure));
                            } else if (!travel(to, number, lane, () -> answer.complete(bytes))) {
                                silence.run();
                            }
                        });
            };
            if (!travel(number, to, lane, arrival)) {
                silence.run();
            }
            return answer;
        }

        private boolean travel(int from, int to, PeerChannel lane, Runnable arrival) {
            return !pulled && firewall.travel(from, to, lane, arrival);
        }

        private static Throwable cause(Throwable failure) {
            Throwable cause = failure instanceof CompletionException ? failure.getCause() : null;
            return cause == null ? failure : cause;
        }

        @Override
        public void serve(PeerChannel lane, PeerHandler handler) {
            real.serve(
                    lane,
                    (from, request) -> pulled
                            ? new CompletableFuture<>()
                            : handler.handle(from, request).thenCompose(this::unlessPulled));
        }

        /** Discards the response if the member was killed while handling the request. */
        private CompletableFuture<ByteBuffer> unlessPulled(ByteBuffer answer) {
            return pulled ? new CompletableFuture<>() : CompletableFuture.completedFuture(answer);
        }

        @Override
        public long connectedSinceNanos(MemberId member) {
            return firewall.isOpen(number, firewall.numberOf(member)) ? real.connectedSinceNanos(member) : 0;
        }

        @Override
        public void setExitListener(Consumer<MemberId> listener) {
            real.setExitListener(listener);
        }

        @Override
        public boolean isLocalMemberRemoved() {
            return real.isLocalMemberRemoved();
        }

        @Override
        public void close() {
            real.close();
        }
    }
}
