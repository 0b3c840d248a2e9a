/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.peer.PeerException;
import dev.nightjar.server.peer.PeerLane;
import dev.nightjar.server.peer.PeerNetwork;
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
 * dropped silently.
 */
public final class LoopbackPeers {
    private final Map<MemberId, Port> ports = new ConcurrentHashMap<>();
    private final Set<Link> cut = ConcurrentHashMap.newKeySet();
    private final Map<MemberId, UnaryOperator<ByteBuffer>> changes = new ConcurrentHashMap<>();

    /** One direction between two members. */
    private record Link(MemberId from, MemberId to) {}

    /** Connects a member that is about to start. */
    public PeerNetwork of(MemberId self) {
        Port port = new Port(self);
        ports.put(self, port);
        return port;
    }

    /** Disconnects a member that has stopped. */
    public void unplug(MemberId member) {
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
    public void change(MemberId to, UnaryOperator<ByteBuffer> change) {
        changes.put(to, change);
    }

    /** Removes all faults. */
    public void heal() {
        cut.clear();
        changes.clear();
    }

    private void deliver(MemberId from, MemberId to, Runnable arrival) {
        if (!cut.contains(new Link(from, to))) {
            arrival.run();
        }
    }

    /** One member's view of the network. */
    private final class Port implements PeerNetwork {
        private final MemberId self;
        private final long openedNanos = System.nanoTime();
        private final Map<PeerLane, PeerHandler> handlers = new EnumMap<>(PeerLane.class);

        Port(MemberId self) {
            this.self = self;
        }

        @Override
        public CompletableFuture<ByteBuffer> send(
                MemberId target, PeerLane lane, ByteBuffer request, Duration timeout) {
            CompletableFuture<ByteBuffer> answer = new CompletableFuture<>();
            deliver(self, target, () -> {
                Port port = ports.get(target);
                if (port == null) {
                    answer.completeExceptionally(failure(PeerException.Reason.UNREACHABLE));
                    return;
                }
                var _ = port.handler(lane)
                        .handle(
                                self,
                                changes.getOrDefault(target, UnaryOperator.identity())
                                        .apply(request))
                        .whenComplete((bytes, refusal) -> deliver(target, self, () -> {
                            if (refusal == null) {
                                answer.complete(bytes);
                            } else {
                                answer.completeExceptionally(failure(PeerException.Reason.REFUSED));
                            }
                        }));
            });
            return answer.orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS)
                    .exceptionallyCompose(failure -> CompletableFuture.failedFuture(
                            failure instanceof PeerException ? failure : failure(PeerException.Reason.LOST)));
        }

        private static PeerException failure(PeerException.Reason reason) {
            return new PeerException(reason, "no response", null);
        }

        private synchronized PeerHandler handler(PeerLane lane) {
            return handlers.getOrDefault(
                    lane, (from, request) -> CompletableFuture.failedFuture(new IllegalStateException("no handler")));
        }

        @Override
        public synchronized void serve(PeerLane lane, PeerHandler handler) {
            handlers.put(lane, handler);
        }

        @Override
        public long connectedSinceNanos(MemberId member) {
            boolean isWhole = ports.containsKey(member)
                    && !cut.contains(new Link(self, member))
                    && !cut.contains(new Link(member, self));
            return isWhole ? openedNanos : 0;
        }

        @Override
        public void close() {
            ports.remove(self, this);
        }
    }
}
