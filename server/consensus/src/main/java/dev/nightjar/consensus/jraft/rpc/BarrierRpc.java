/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexResponse;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport;
import dev.nightjar.consensus.Transport.Channel;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;

/**
 * The two requests of the read barrier, which JRaft never sees. Requests and responses have the header of {@link
 * PeerMessages} and one number (8 bytes). A request carries the sender's term; the response has the request's type, and
 * the receiver's term or the read index.
 *
 * <p>Version 0.2.0 knows neither. Its leader is sent JRaft's ReadIndex request, and its voters a heartbeat, which
 * succeeds only if their term is not higher. Thread-safe; never blocks.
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

    private final String self;
    private final Transport transport;
    private final Predicate<Message> filter;

    /** @param filter selects the Raft messages that may be sent */
    public BarrierRpc(MemberId self, Transport transport, Predicate<Message> filter) {
        this.self = PeerIds.peerOf(self).toString();
        this.transport = transport;
        this.filter = filter;
    }

    /** See {@link Transport#eventLoop}. */
    public Executor eventLoop() {
        return transport.eventLoop();
    }

    /** Asks a voter for its term. This member must have been elected in {@code term}. */
    public CompletableFuture<Long> requestTerm(MemberId voter, long term) {
        if (transport.supportsReadBarrier(voter)) {
            return send(voter, TERM, term);
        }
        AppendEntriesRequest heartbeat = AppendEntriesRequest.newBuilder()
                .setGroupId("")
                .setServerId(self)
                .setPeerId(PeerIds.peerOf(voter).toString())
                .setTerm(term)
                .setPrevLogIndex(0)
                .setPrevLogTerm(0)
                .setCommittedIndex(0)
                .build();
        return sendLegacy(
                voter,
                heartbeat,
                response -> response instanceof AppendEntriesResponse result && result.getSuccess() ? term : -1);
    }

    /** Asks the leader for a read index, and fails if it has none. */
    public CompletableFuture<Long> requestIndex(MemberId leader, long term) {
        if (transport.supportsReadBarrier(leader)) {
            return send(leader, READ_INDEX, term);
        }
        // That leader counts the request as a confirmation, although it does not learn the term.
        ReadIndexRequest request = ReadIndexRequest.newBuilder()
                .setGroupId("")
                .setServerId(self)
                .setPeerId(PeerIds.peerOf(leader).toString())
                .build();
        return sendLegacy(
                leader,
                request,
                response ->
                        response instanceof ReadIndexResponse result && result.getSuccess() ? result.getIndex() : -1);
    }

    private CompletableFuture<Long> send(MemberId target, byte type, long term) {
        return transport
                .send(target, Channel.CONTROL, encode(type, term), Transport.STALL_TIMEOUT)
                .thenApply(response ->
                        requireResult(isMessage(response) && typeOf(response) == type ? numberOf(response) : -1));
    }

    private CompletableFuture<Long> sendLegacy(MemberId target, Message request, ToLongFunction<Message> result) {
        if (!filter.test(request)) {
            return CompletableFuture.failedFuture(new IllegalStateException("this member is not eligible to lead"));
        }
        return PeerMessages.send(transport, target, Channel.CONTROL, request, Transport.STALL_TIMEOUT)
                .thenApply(response -> {
                    try {
                        return requireResult(result.applyAsLong(PeerMessages.decode(response)));
                    } catch (InvalidProtocolBufferException e) {
                        throw new CompletionException(e);
                    }
                });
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

    /**
     * Serves JRaft's ReadIndex request from a member of version 0.2.0. That has no term, but is sent only to the leader
     * of the sender's current term, so that term was no higher than the receiver's is now.
     */
    static CompletableFuture<Message> serveLegacy(Handler handler, MemberId from) {
        return handler.readIndex(from, handler.term())
                .exceptionally(_ -> -1L)
                .thenApply(index -> ReadIndexResponse.newBuilder()
                        .setSuccess(index >= 0)
                        .setIndex(Math.max(0, index))
                        .build());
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
