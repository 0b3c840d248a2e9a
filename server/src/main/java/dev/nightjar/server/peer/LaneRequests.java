/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.peer;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.peer.Caller.RefusedException;
import dev.nightjar.wire.RawCall;
import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/**
 * The requests of one member on one lane; owned by the call's loop. No more are read while too many wait for their
 * answers, or while the other side does not read these.
 */
final class LaneRequests implements RawCall.Listener {

    /** What may be with the handler before the next request is read; the sender's heap may be larger than this one. */
    private static final long MAX_BYTES =
            Math.min(64L << 20, Runtime.getRuntime().maxMemory() / 16);

    /** The flow-control window, which limits the bytes per round trip. */
    private static final int WINDOW_BYTES = (int) Math.min(16L << 20, MAX_BYTES / 2);

    private static final Status REPLACED = Status.ABORTED.withDescription("the member has come again");

    private final RawCall call;
    private final MemberId from;
    private final @Nullable InetAddress address;
    private final LaneService service;
    private final PeerObserver.Traffic traffic;
    private CompletableFuture<Void> formerEnded = CompletableFuture.completedFuture(null);
    private int unanswered;
    private long unansweredBytes;
    private boolean over;

    LaneRequests(RawCall call, MemberId from, LaneService service, PeerObserver.Traffic traffic) {
        this.traffic = traffic;
        this.call = call;
        this.from = from;
        this.service = service;
        this.address = call.remoteAddress() instanceof InetSocketAddress inet ? inet.getAddress() : null;
    }

    /** Where the stream comes from; null for a Unix socket. Any thread. */
    @Nullable
    InetAddress address() {
        return address;
    }

    /** Asks for requests once the member's former stream has ended and the handshake is complete. */
    void welcomeAfter(CompletableFuture<Void> former, CompletableFuture<Void> verified, ByteBuffer hello) {
        formerEnded = former;
        var _ = former.runAfterBoth(
                verified,
                () -> call.loop().execute(() -> {
                    if (!over) {
                        call.expandWindow(WINDOW_BYTES);
                        call.send(PeerFrames.welcome(PeerFrames.ANSWERED, System.currentTimeMillis(), hello));
                    }
                }));
    }

    /** Ends the stream for a newer one; completes when no request of it or of earlier ones will be handed on. Any thread. */
    CompletableFuture<Void> end() {
        return CompletableFuture.runAsync(
                        () -> {
                            if (!over) {
                                leave();
                                call.finish(REPLACED, new Metadata());
                            }
                        },
                        call.loop())
                .thenCompose(_ -> formerEnded);
    }

    /** Ends the stream as the member was removed. Any thread. */
    void expel() {
        call.loop().execute(() -> {
            if (!over) {
                refuse(new RefusedException(LaneService.REMOVED));
            }
        });
    }

    private void refuse(RefusedException reason) {
        traffic.receiveFailed();
        leave();
        LaneService.refuse(call, reason);
    }

    private void leave() {
        over = true;
        service.left(from, this);
    }

    @Override
    public void onMessage(ByteBuf message) {
        traffic.received(message.readableBytes());
        try {
            service.checkMember(from);
            if (message.readableBytes() < Long.BYTES) {
                throw new RefusedException("a message of " + message.readableBytes() + " bytes is no request");
            }
        } catch (RefusedException e) {
            refuse(e);
            return;
        }
        long number = message.readLong();
        byte[] request = ByteBufUtil.getBytes(message);
        unanswered++;
        unansweredBytes += request.length;
        regulate();
        var _ = service.answer(from, ByteBuffer.wrap(request))
                .whenComplete(
                        (answer, failure) -> call.loop().execute(() -> reply(number, request.length, answer, failure)));
    }

    private void reply(long number, int requestBytes, @Nullable ByteBuffer answer, @Nullable Throwable failure) {
        unanswered--;
        unansweredBytes -= requestBytes;
        if (over) {
            return;
        }
        ByteBuf frame =
                answer == null ? PeerFrames.refusal(number, reason(failure)) : PeerFrames.answer(number, answer);
        traffic.sent(frame.readableBytes());
        call.send(frame);
        regulate();
    }

    private static String reason(@Nullable Throwable failure) {
        Throwable cause =
                failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        return cause == null ? "no answer" : String.valueOf(cause.getMessage());
    }

    private void regulate() {
        if (!over) {
            call.read(unanswered < PeerLink.MAX_REQUESTS && unansweredBytes < MAX_BYTES && call.isWritable());
        }
    }

    @Override
    public void onWritable() {
        regulate();
    }

    @Override
    public void onHalfClose() {
        leave();
        call.finish(Status.OK, new Metadata());
    }

    @Override
    public void onCancel(Status status) {
        leave();
        if (status.getCode() != Status.Code.CANCELLED) { // which stands for a member that went away
            traffic.receiveFailed();
        }
    }
}
