/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import com.alipay.sofa.jraft.rpc.RpcRequests.TimeoutNowRequest;
import com.google.protobuf.Message;
import dev.nightjar.consensus.jraft.rpc.BarrierRpc;
import dev.nightjar.consensus.jraft.rpc.PeerIds;
import dev.nightjar.consensus.jraft.rpc.PeerMessages;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiPredicate;

/**
 * An in-process network with fault injection. Each direction between two members can be cut or delayed. A cut link
 * drops requests and responses, which the sender learns after a delay, as from a keepalive timeout.
 */
final class LoopbackNetwork implements AutoCloseable {
    private final Map<MemberId, Port> ports = new ConcurrentHashMap<>();
    private final Set<Link> cut = new HashSet<>();
    private final Map<Link, Duration> delays = new ConcurrentHashMap<>();
    private final ScheduledExecutorService clock = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().daemon().name("loopback-delay").factory());
    private final Map<MemberId, Long> barrierRequests = new ConcurrentHashMap<>();
    private final AtomicLong fileRequests = new AtomicLong();

    private final AtomicLong fileBytes = new AtomicLong();
    private volatile long fileBytesLimit = Long.MAX_VALUE;
    private volatile Duration lossDetection = Duration.ofMillis(400);

    private volatile BiPredicate<MemberId, Message> filter = (_, _) -> true;

    private volatile BiPredicate<MemberId, Message> responseFilter = (_, _) -> true;

    private final Map<MemberId, Duration> logDelays = new ConcurrentHashMap<>();

    private final Set<Transport.Channel> droppedChannels = ConcurrentHashMap.newKeySet();

    private record Link(MemberId from, MemberId to) {}

    /** Returns a new transport for a member. */
    Transport transport(MemberId self) {
        return new Port(self);
    }

    /** Drops all messages in one direction. */
    synchronized void cut(MemberId from, MemberId to) {
        cut.add(new Link(from, to));
    }

    /** Drops all messages to and from a member. */
    synchronized void isolate(MemberId member) {
        for (MemberId other : ports.keySet()) {
            cut(member, other);
            cut(other, member);
        }
    }

    /** Shows each request and its target to the filter, and drops those that it rejects. */
    void filter(BiPredicate<MemberId, Message> newFilter) {
        filter = newFilter;
    }

    /** Like {@link #filter}, when a request has been handled. Drops the response to one that the filter rejects. */
    void filterResponses(BiPredicate<MemberId, Message> newFilter) {
        responseFilter = newFilter;
    }

    /** Sets how long a dropped request appears to be in flight. */
    void detectLossAfter(Duration delay) {
        lossDetection = delay;
    }

    /** Drops all requests on a channel. */
    void dropChannel(Transport.Channel channel) {
        droppedChannels.add(channel);
    }

    /** Returns how many requests of the read barrier a member has sent. The filter does not see them. */
    long barrierRequests(MemberId from) {
        return barrierRequests.getOrDefault(from, 0L);
    }

    private static boolean passes(BiPredicate<MemberId, Message> filter, MemberId target, ByteBuffer request) {
        if (BarrierRpc.isMessage(request)) {
            return true;
        }
        try {
            return filter.test(target, PeerMessages.decode(request.duplicate()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Removes all cuts, delays and filters. */
    void heal() {
        heal((_, _) -> true);
    }

    /** Removes all cuts and delays, and replaces the filter. */
    synchronized void heal(BiPredicate<MemberId, Message> newFilter) {
        filter = newFilter;
        responseFilter = (_, _) -> true;
        cut.clear();
        delays.clear();
        droppedChannels.clear();
        logDelays.clear();
    }

    /** Delays all messages in one direction. */
    void delay(MemberId from, MemberId to, Duration delay) {
        delays.put(new Link(from, to), delay);
    }

    /** Delays the entries to a member, as a narrow link does. Heartbeats and votes overtake them. */
    void delayEntries(MemberId to, Duration delay) {
        logDelays.put(to, delay);
    }

    /** Returns the number of requests on the snapshot channel so far. */
    long fileRequests() {
        return fileRequests.get();
    }

    /** Returns the total size of the responses on the snapshot channel so far. */
    long fileBytes() {
        return fileBytes.get();
    }

    /** Fails snapshot requests once {@link #fileBytes} reaches the limit. */
    void limitFileBytes(long bytes) {
        fileBytesLimit = bytes;
    }

    /** Reports to the listeners that a member's process has exited. */
    void reportExit(MemberId exited, List<MemberId> listeners) {
        for (MemberId listener : listeners) {
            Objects.requireNonNull(ports.get(listener)).receiver.onPeerExit(exited);
        }
    }

    /** Makes a follower of {@code term} start an election, which no other member competes in. */
    void campaign(MemberId member, long term) {
        String peer = PeerIds.peerOf(member).toString();
        TimeoutNowRequest request = TimeoutNowRequest.newBuilder()
                .setGroupId("")
                .setServerId(peer)
                .setPeerId(peer)
                .setTerm(term)
                .build();
        var _ = Objects.requireNonNull(ports.get(member))
                .receiver
                .receive(member, Transport.Channel.CONTROL, PeerMessages.encode(request));
    }

    /** Returns an action that reopens a member's port after it has stopped, as during a server's shutdown. */
    Runnable reopenAction(MemberId member) {
        Port port = Objects.requireNonNull(ports.get(member));
        return () -> ports.put(member, port);
    }

    private synchronized boolean isCut(Link link) {
        return cut.contains(link);
    }

    private void drop(CompletableFuture<ByteBuffer> response) {
        var _ = response.orTimeout(lossDetection.toMillis(), TimeUnit.MILLISECONDS);
    }

    /** Runs the delivery, subject to the link's cut or delay. */
    private void deliver(MemberId from, MemberId to, CompletableFuture<ByteBuffer> response, Runnable delivery) {
        Link link = new Link(from, to);
        if (isCut(link)) {
            drop(response);
            return;
        }
        Duration delay = delays.get(link);
        if (delay == null) {
            delivery.run();
        } else {
            var _ = clock.schedule(
                    () -> {
                        if (isCut(link)) {
                            drop(response);
                        } else {
                            delivery.run();
                        }
                    },
                    delay.toNanos(),
                    TimeUnit.NANOSECONDS);
        }
    }

    @Override
    public void close() {
        clock.shutdownNow();
    }

    private final class Port implements Transport {
        private final MemberId self;
        private final Set<Runnable> onClose = ConcurrentHashMap.newKeySet();
        private volatile Receiver receiver =
                (from, channel, request) -> CompletableFuture.failedFuture(new IllegalStateException("not started"));

        Port(MemberId self) {
            this.self = self;
        }

        @Override
        public void start(Receiver newReceiver) {
            receiver = newReceiver;
            ports.put(self, this);
        }

        @Override
        public CompletableFuture<ByteBuffer> send(
                MemberId target, Channel channel, ByteBuffer request, Duration timeout) {
            Duration delay = logDelays.get(target);
            if (channel != Channel.LOG || delay == null) {
                return sendNow(target, channel, request, timeout);
            }
            Executor delayed = CompletableFuture.delayedExecutor(delay.toNanos(), TimeUnit.NANOSECONDS, clock);
            return CompletableFuture.completedFuture(request)
                    .thenComposeAsync(bytes -> sendNow(target, channel, bytes, timeout), delayed);
        }

        private CompletableFuture<ByteBuffer> sendNow(
                MemberId target, Channel channel, ByteBuffer request, Duration timeout) {
            CompletableFuture<ByteBuffer> response = new CompletableFuture<>();
            if (channel == Channel.FILES) {
                fileRequests.incrementAndGet();
                if (fileBytes.get() >= fileBytesLimit) {
                    return CompletableFuture.failedFuture(new IllegalStateException("connection reset"));
                }
                var _ = response.thenAccept(bytes -> fileBytes.addAndGet(bytes.remaining()));
            }
            if (BarrierRpc.isMessage(request)) {
                barrierRequests.merge(self, 1L, Long::sum);
            }
            if (droppedChannels.contains(channel) || !passes(filter, target, request)) {
                drop(response);
                return response;
            }
            deliver(self, target, response, () -> {
                Port port = ports.get(target);
                if (port == null) {
                    response.completeExceptionally(new IllegalStateException("connection refused"));
                    return;
                }
                Runnable lose = () -> drop(response);
                port.onClose.add(lose);
                var _ = response.whenComplete((_, _) -> port.onClose.remove(lose));
                var _ = port.receiver.receive(self, channel, request).whenComplete((bytes, failure) -> {
                    if (failure == null && !passes(responseFilter, target, request)) {
                        drop(response);
                    } else if (failure == null) {
                        deliver(target, self, response, () -> response.complete(bytes));
                    } else {
                        response.completeExceptionally(failure);
                    }
                });
            });
            return response.orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS);
        }

        @Override
        public void close() {
            ports.remove(self, this);
            onClose.forEach(Runnable::run);
        }
    }
}
