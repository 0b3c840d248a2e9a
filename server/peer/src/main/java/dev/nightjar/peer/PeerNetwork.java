/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import dev.nightjar.base.SerialExecutor;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;

/** Request-response messaging between cluster members. Thread-safe; only {@link #close} blocks. */
public interface PeerNetwork extends AutoCloseable {

    /**
     * Sends a request. Requests to one member on one channel are delivered in order. One that has been
     * reported as lost may still be delivered later.
     *
     * @param timeout how long the channel may make no progress; the transfer of this request, of earlier ones and of the
     *     response may take longer
     * @return completes with the response, or exceptionally with a {@link PeerException}
     */
    CompletableFuture<ByteBuffer> send(MemberId target, PeerChannel channel, ByteBuffer request, Duration timeout);

    /** Sends a small request without a response. It is lost unless the channel is connected. */
    default void sendOneWay(MemberId target, PeerChannel channel, ByteBuffer request) {
        var _ = send(target, channel, request, Transport.STALL_TIMEOUT);
    }

    /**
     * Estimates a member's wall clock in milliseconds from its last keepalive, however old. Empty if it has not connected
     * since this member started.
     */
    default OptionalLong clockMillis(MemberId member) {
        return OptionalLong.empty();
    }

    /** Returns an executor that runs short tasks one at a time, preferably on the thread that handles queries. */
    default Executor eventLoop() {
        return new SerialExecutor(Runnable::run);
    }

    /**
     * Returns the thread that sends and receives log entries and forwarded writes, if there is one. Its tasks may wait for
     * JRaft's locks, and so for the disk, because no heartbeat, vote or read barrier depends on it.
     */
    default Optional<Executor> replicationLoop() {
        return Optional.empty();
    }

    /** Sets the handler for a channel. Until then, its requests are rejected. */
    void serve(PeerChannel channel, PeerHandler handler);

    /**
     * Returns the {@link System#nanoTime} at which the current connection to a member was established, or 0 if there is
     * none.
     */
    long connectedSinceNanos(MemberId member);

    /** Returns whether either side has a connection to the other, so that a request that has failed may soon succeed. */
    default boolean isReachable(MemberId member) {
        return connectedSinceNanos(member) != 0;
    }

    /**
     * Sets the listener that is called when a peer's process has exited: it was connected, and its port now refuses
     * connections. The listener must not block.
     */
    default void setExitListener(Consumer<MemberId> listener) {}

    /** Returns whether a peer has reported that the local member was removed from the cluster. */
    default boolean isLocalMemberRemoved() {
        return false;
    }

    /** Closes all connections. No handler is called after this method returns. */
    @Override
    void close();

    /** Handles the requests of one channel. */
    @FunctionalInterface
    interface PeerHandler {
        /**
         * Handles a request. Called in the sender's order; must not block.
         *
         * @param from the sender, as verified by the network
         * @return completes with the response, or exceptionally to reject the request
         */
        CompletableFuture<ByteBuffer> handle(MemberId from, ByteBuffer request);
    }
}
