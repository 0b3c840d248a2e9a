/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.jspecify.annotations.Nullable;

/**
 * Adapts the {@link PeerNetwork} to the consensus module's {@link Transport}. Closing it leaves the network open.
 * Thread-safe.
 */
public final class RaftTransport implements Transport {
    private final PeerNetwork network;

    /** Read-locked while a request is delivered, so that {@link #close} waits for deliveries in progress. */
    private final ReadWriteLock deliveryLock = new ReentrantReadWriteLock();

    private @Nullable Receiver receiver;

    public RaftTransport(PeerNetwork network) {
        this.network = network;
    }

    @Override
    public void start(Receiver newReceiver) {
        setReceiver(newReceiver);
        for (Channel channel : Channel.values()) {
            network.serve(toPeerChannel(channel), (from, request) -> receive(from, channel, request));
        }
        network.setExitListener(newReceiver::onPeerExit);
    }

    private void setReceiver(@Nullable Receiver newReceiver) {
        deliveryLock.writeLock().lock();
        try {
            receiver = newReceiver;
        } finally {
            deliveryLock.writeLock().unlock();
        }
    }

    private CompletableFuture<ByteBuffer> receive(MemberId from, Channel channel, ByteBuffer request) {
        deliveryLock.readLock().lock();
        try {
            return receiver == null
                    ? CompletableFuture.failedFuture(new IllegalStateException("the Raft transport is closed"))
                    : receiver.receive(from, channel, request);
        } finally {
            deliveryLock.readLock().unlock();
        }
    }

    private static PeerChannel toPeerChannel(Channel channel) {
        return switch (channel) {
            case LOG -> PeerChannel.LOG;
            case CONTROL -> PeerChannel.CONTROL;
            case FILES -> PeerChannel.FILES;
        };
    }

    @Override
    public CompletableFuture<ByteBuffer> send(MemberId target, Channel channel, ByteBuffer request, Duration timeout) {
        return network.send(target, toPeerChannel(channel), request, timeout);
    }

    @Override
    public void sendOneWay(MemberId target, ByteBuffer request) {
        network.sendOneWay(target, PeerChannel.LOG, request);
    }

    @Override
    public Executor eventLoop() {
        return network.eventLoop();
    }

    @Override
    public Optional<Executor> replicationLoop() {
        return network.replicationLoop();
    }

    @Override
    public void close() {
        setReceiver(null);
    }
}
