/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerChannel;
import dev.nightjar.peer.PeerException;
import dev.nightjar.peer.PeerNetwork;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Routes the peer traffic of a member through the {@link Firewall}. Each start of a member uses a new instance.
 * Thread-safe.
 */
final class NetworkInterceptor {
    /**
     * The time after which a call fails if its request or response was dropped. A real connection takes several seconds
     * to time out, which would slow down the tests.
     */
    private static final long DROP_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Firewall firewall;
    private final int index;
    private volatile boolean disconnected;

    NetworkInterceptor(Firewall firewall, int index) {
        this.firewall = firewall;
        this.index = index;
    }

    /** Returns a network that applies the firewall to {@code real}. */
    PeerNetwork wrap(MemberId self, PeerNetwork real) {
        firewall.register(self, index);
        return new Filtered(real);
    }

    /** Drops all further traffic to and from the member. */
    void disconnect() {
        disconnected = true;
    }

    private final class Filtered implements PeerNetwork {
        private final PeerNetwork real;

        Filtered(PeerNetwork real) {
            this.real = real;
        }

        @Override
        public CompletableFuture<ByteBuffer> send(
                MemberId target, PeerChannel channel, ByteBuffer request, Duration timeout) {
            CompletableFuture<ByteBuffer> response = new CompletableFuture<>();
            int to = firewall.indexOf(target);
            Runnable failAfterTimeout = () -> firewall.schedule(
                    Math.min(timeout.toNanos(), DROP_TIMEOUT_NANOS),
                    () -> response.completeExceptionally(
                            new PeerException(PeerException.Reason.LOST, "no response from member " + target, null)));
            if (channel != PeerChannel.WRITES && channel != PeerChannel.URGENT && firewall.shouldDuplicate(index, to)) {
                transmit(index, to, channel, () -> {
                    CompletableFuture<ByteBuffer> _ = real.send(target, channel, request.duplicate(), timeout);
                });
            }
            Runnable delivery = () -> {
                CompletableFuture<ByteBuffer> _ = real.send(target, channel, request.duplicate(), timeout)
                        .whenComplete((bytes, failure) -> {
                            if (failure != null) {
                                response.completeExceptionally(cause(failure));
                            } else if (!transmit(to, index, channel, () -> response.complete(bytes))) {
                                failAfterTimeout.run();
                            }
                        });
            };
            if (!transmit(index, to, channel, delivery)) {
                failAfterTimeout.run();
            }
            return response;
        }

        @Override
        public void sendOneWay(MemberId target, PeerChannel channel, ByteBuffer request) {
            boolean _ =
                    transmit(index, firewall.indexOf(target), channel, () -> real.sendOneWay(target, channel, request));
        }

        @Override
        public OptionalLong clockMillis(MemberId member) {
            return real.clockMillis(member);
        }

        @Override
        public Executor eventLoop() {
            return real.eventLoop();
        }

        @Override
        public Optional<Executor> replicationLoop() {
            return real.replicationLoop();
        }

        @Override
        public boolean isReachable(MemberId member) {
            return firewall.isOpen(index, firewall.indexOf(member)) && real.isReachable(member);
        }

        private boolean transmit(int from, int to, PeerChannel channel, Runnable delivery) {
            return !disconnected && firewall.transmit(from, to, channel, delivery);
        }

        private static Throwable cause(Throwable failure) {
            Throwable cause = failure instanceof CompletionException ? failure.getCause() : null;
            return cause == null ? failure : cause;
        }

        @Override
        public void serve(PeerChannel channel, PeerHandler handler) {
            real.serve(
                    channel,
                    (from, request) -> disconnected
                            ? new CompletableFuture<>()
                            : handler.handle(from, request).thenCompose(this::dropIfDisconnected));
        }

        /** Discards the response if the member was killed while handling the request. */
        private CompletableFuture<ByteBuffer> dropIfDisconnected(ByteBuffer response) {
            return disconnected ? new CompletableFuture<>() : CompletableFuture.completedFuture(response);
        }

        @Override
        public long connectedSinceNanos(MemberId member) {
            return firewall.isOpen(index, firewall.indexOf(member)) ? real.connectedSinceNanos(member) : 0;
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
