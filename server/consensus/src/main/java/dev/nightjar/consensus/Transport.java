/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import dev.nightjar.base.SerialExecutor;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * Carries Raft messages between members. Messages are opaque and have their own checksum; the transport handles
 * addressing, authentication and encryption. Implementations are thread-safe, and only {@link #close} may block.
 */
public interface Transport extends AutoCloseable {

    /** The maximum size of a request or response. A transport rejects a larger message without buffering it. */
    int MAX_MESSAGE_BYTES = 160 << 20;

    /** The timeout of most requests. It is a last resort, for a peer that stays connected but never responds. */
    Duration STALL_TIMEOUT = Duration.ofSeconds(30);

    /** Returns a transport on which every request fails, for a member without peers. */
    static Transport none() {
        return new Transport() {
            @Override
            public void start(Receiver receiver) {}

            @Override
            public CompletableFuture<ByteBuffer> send(
                    MemberId target, Channel channel, ByteBuffer request, Duration timeout) {
                return CompletableFuture.failedFuture(
                        new ConsensusException(ProposalFailure.STOPPED, "no network: cannot reach " + target));
            }

            @Override
            public void close() {}
        };
    }

    /** Starts delivering inbound requests to {@code receiver}. Called once, before the first {@link #send}. */
    void start(Receiver receiver);

    /**
     * Sends a request. The future fails if the target is unreachable, rejects the request or times out; the request may
     * still have been delivered. The loss of a request or response must be reported without waiting for the timeout.
     * The caller owns the response buffer.
     *
     * @param timeout how long the channel may make no progress; the transfer itself may take longer
     */
    CompletableFuture<ByteBuffer> send(MemberId target, Channel channel, ByteBuffer request, Duration timeout);

    /** Sends a request on {@link Channel#LOG} without a response. It is lost if there is no connection. */
    default void sendOneWay(MemberId target, ByteBuffer request) {
        var _ = send(target, Channel.LOG, request, STALL_TIMEOUT);
    }

    /** Returns an executor that runs short tasks one at a time, preferably on the thread of {@link Channel#CONTROL}. */
    default Executor eventLoop() {
        return new SerialExecutor(Runnable::run);
    }

    /**
     * Returns the thread that sends and receives the messages of {@link Channel#LOG}, if there is one. Its tasks may wait for
     * JRaft's locks, and so for the disk, because no heartbeat, vote or read barrier depends on it.
     */
    default Optional<Executor> replicationLoop() {
        return Optional.empty();
    }

    /** Stops delivery. {@link Receiver#receive} is not running and is not called again once this method returns. */
    @Override
    void close();

    /** The classes of Raft traffic, which must not block one another. */
    enum Channel {
        /** Entries and commit notifications. Requests to one member must be delivered in order, but may be lost. */
        LOG,
        /** Votes, heartbeats and read barriers: small, latency-sensitive and unordered. */
        CONTROL,
        /** Snapshot transfers; unordered. */
        FILES
    }

    /** Receives requests from other members. */
    @FunctionalInterface
    interface Receiver {
        /**
         * Handles a request without blocking. One member's requests on {@link Channel#LOG} must be passed in order.
         *
         * @param from the sender, as verified by the transport
         * @param request owned by the receiver from now on
         * @return completes with the response
         */
        CompletableFuture<ByteBuffer> receive(MemberId from, Channel channel, ByteBuffer request);

        /**
         * Called when a peer's process has exited: it was connected, and its port now refuses connections. If it was
         * the leader, an election starts immediately. Does not block.
         */
        default void onPeerExit(MemberId member) {}
    }
}
