/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerChannel;
import dev.nightjar.peer.PeerException;
import dev.nightjar.peer.PeerNetwork;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.EnumMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;

/**
 * An in-process peer network in which each direction of a link can be cut. Requests and responses on a cut link are
 * dropped, which the sender learns after a delay, as from a keepalive timeout.
 */
public final class LoopbackNetwork {
    private static final long LOSS_DETECTION_MILLIS = 400;

    private final Map<MemberId, Port> ports = new ConcurrentHashMap<>();
    private final Set<PeerChannel> blocked = ConcurrentHashMap.newKeySet();
    private final Set<Link> cut = ConcurrentHashMap.newKeySet();
    private final Map<MemberId, UnaryOperator<ByteBuffer>> rewriters = new ConcurrentHashMap<>();

    /** One direction between two members. */
    private record Link(MemberId from, MemberId to) {}

    /** Connects a member that is about to start. */
    public PeerNetwork connect(MemberId self) {
        Port port = new Port(self);
        ports.put(self, port);
        return port;
    }

    /** Disconnects a member that has stopped. */
    public void disconnect(MemberId member) {
        ports.remove(member);
    }

    /** Cuts all links to and from a member. */
    public void isolate(MemberId member) {
        for (MemberId other : ports.keySet()) {
            cut.add(new Link(member, other));
            cut.add(new Link(other, member));
        }
    }

    /** Rewrites all further requests to a member. */
    public void rewrite(MemberId to, UnaryOperator<ByteBuffer> rewrite) {
        rewriters.put(to, rewrite);
    }

    /** Fails all further requests on a channel. */
    void block(PeerChannel channel) {
        blocked.add(channel);
    }

    /** Removes all faults. */
    public void heal() {
        cut.clear();
        blocked.clear();
        rewriters.clear();
    }

    private void deliver(MemberId from, MemberId to, CompletableFuture<ByteBuffer> response, Runnable arrival) {
        if (cut.contains(new Link(from, to))) {
            var _ = response.orTimeout(LOSS_DETECTION_MILLIS, TimeUnit.MILLISECONDS);
        } else {
            arrival.run();
        }
    }

    /** One member's view of the network. */
    private final class Port implements PeerNetwork {
        private final MemberId self;
        private final long openedNanos = System.nanoTime();
        private final Map<PeerChannel, PeerHandler> handlers = new EnumMap<>(PeerChannel.class);

        Port(MemberId self) {
            this.self = self;
        }

        @Override
        public CompletableFuture<ByteBuffer> send(
                MemberId target, PeerChannel channel, ByteBuffer request, Duration timeout) {
            CompletableFuture<ByteBuffer> response = new CompletableFuture<>();
            deliver(self, target, response, () -> {
                Port port = ports.get(target);
                if (port == null || blocked.contains(channel)) {
                    response.completeExceptionally(failure(PeerException.Reason.UNREACHABLE));
                    return;
                }
                var _ = port.handler(channel)
                        .handle(
                                self,
                                rewriters
                                        .getOrDefault(target, UnaryOperator.identity())
                                        .apply(request))
                        .whenComplete((bytes, error) -> deliver(target, self, response, () -> {
                            if (error == null) {
                                response.complete(bytes);
                            } else {
                                response.completeExceptionally(failure(PeerException.Reason.REFUSED));
                            }
                        }));
            });
            return response.orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS)
                    .exceptionallyCompose(failure -> CompletableFuture.failedFuture(
                            failure instanceof PeerException ? failure : failure(PeerException.Reason.LOST)));
        }

        private static PeerException failure(PeerException.Reason reason) {
            return new PeerException(reason, "no response", null);
        }

        private synchronized PeerHandler handler(PeerChannel channel) {
            return handlers.getOrDefault(
                    channel,
                    (from, request) -> CompletableFuture.failedFuture(new IllegalStateException("no handler")));
        }

        @Override
        public synchronized void serve(PeerChannel channel, PeerHandler handler) {
            handlers.put(channel, handler);
        }

        @Override
        public long connectedSinceNanos(MemberId member) {
            boolean connected = ports.containsKey(member)
                    && !cut.contains(new Link(self, member))
                    && !cut.contains(new Link(member, self));
            return connected ? openedNanos : 0;
        }

        @Override
        public void close() {
            ports.remove(self, this);
        }
    }
}
