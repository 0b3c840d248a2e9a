/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport;
import dev.nightjar.consensus.Transport.Channel;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;

/**
 * The two requests of the read barrier, which JRaft never sees. Requests and responses have the header of {@link
 * PeerMessages} and one number (8 bytes). A request carries the sender's term; the response has the request's type, and
 * the receiver's term or the read index. Thread-safe; never blocks.
 */
public final class BarrierRpc {
    private static final byte TERM = 13;
    private static final byte READ_INDEX = 14;
    private static final int BYTES = PeerMessages.HEADER_BYTES + Long.BYTES;

    /** Serves the requests. Must not block. */
    public interface Handler {
        long term();

        /** Completes with the index that a read must wait for, or a negative number if there is none. */
        CompletableFuture<Long> readIndex(MemberId requester, long requesterTerm);
    }

    private final Transport transport;

    public BarrierRpc(Transport transport) {
        this.transport = transport;
    }

    /** Asks a voter for its term. This member must have been elected in {@code term}. */
    public CompletableFuture<Long> requestTerm(MemberId voter, long term) {
        return send(voter, TERM, term);
    }

    /** Asks the leader for a read index, and fails if it has none. */
    public CompletableFuture<Long> requestIndex(MemberId leader, long term) {
        return send(leader, READ_INDEX, term);
    }

    private CompletableFuture<Long> send(MemberId target, byte type, long term) {
        return transport
                .send(target, Channel.CONTROL, encode(type, term), Transport.STALL_TIMEOUT)
                .thenApply(response ->
                        requireResult(isMessage(response) && typeOf(response) == type ? numberOf(response) : -1));
    }

    private static long requireResult(long result) {
        if (result < 0) {
            throw new IllegalStateException("the peer has rejected the request");
        }
        return result;
    }

    /** Returns whether a message is an intact one of the read barrier. */
    public static boolean isMessage(ByteBuffer message) {
        return message.remaining() == BYTES
                && (typeOf(message) == TERM || typeOf(message) == READ_INDEX)
                && message.getInt(message.position()) == PeerMessages.checksum(message.slice());
    }

    /** Returns the response to a request for which {@link #isMessage} holds. */
    public static CompletableFuture<ByteBuffer> serve(Handler handler, MemberId from, ByteBuffer request) {
        return typeOf(request) == TERM
                ? CompletableFuture.completedFuture(encode(TERM, handler.term()))
                : handler.readIndex(from, numberOf(request)).thenApply(index -> encode(READ_INDEX, index));
    }

    private static ByteBuffer encode(byte type, long number) {
        ByteBuffer message =
                ByteBuffer.allocate(BYTES).putInt(0).put(type).putLong(number).flip();
        return message.putInt(0, PeerMessages.checksum(message));
    }

    private static byte typeOf(ByteBuffer message) {
        return message.get(message.position() + Integer.BYTES);
    }

    private static long numberOf(ByteBuffer message) {
        return message.getLong(message.position() + PeerMessages.HEADER_BYTES);
    }
}
