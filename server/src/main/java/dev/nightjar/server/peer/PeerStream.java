/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.peer;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.peer.PeerNetwork.PeerHandler;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * One end of a peer connection after its handshake. It serves the peer's requests and carries this member's, whichever
 * side has dialed; see {@link PeerProtocol}. Reading pauses while too many requests are in progress or the peer does not
 * read the responses. Confined to the peer event loop.
 */
abstract class PeerStream {
    /** Reading pauses while the requests in progress exceed this. The sender may have a larger heap. */
    static final long MAX_PENDING_BYTES =
            Math.min(64L << 20, Runtime.getRuntime().maxMemory() / 16);

    /** Reading pauses while the unsent responses exceed this, which is the read-ahead of a snapshot transfer. */
    private static final long MAX_UNSENT_RESPONSE_BYTES = 8 << 20;

    private static final long MAX_SIGNAL_BACKLOG_BYTES = 64 << 10;

    /** Receives everything but the peer's requests. */
    interface Listener {
        void onResponse(PeerStream stream, long id, boolean accepted, ByteBuf body);

        /** Called when the stream has entered duplex mode. */
        void onDuplex();

        /** Called when a part of a large message has arrived at either end. */
        void onProgress();

        /** Called when the peer asks this member to dial a channel. */
        void onDialRequest(PeerChannel channel);
    }

    final MemberId peer;
    final PeerObserver.Traffic traffic;
    private final boolean dialed;
    private final Executor eventLoop;
    private final PeerHandler handler;
    private final Listener listener;
    private int pendingRequests;
    private long pendingBytes;

    /** An upper bound on the part of {@link #queuedBytes} that is responses. */
    private long unsentResponseBytes;

    private boolean signalReceived;
    private boolean active;
    private boolean receivedPart;
    private boolean closed;

    /** @param dialed whether this member has opened the connection */
    PeerStream(
            MemberId peer,
            boolean dialed,
            Executor eventLoop,
            PeerObserver.Traffic traffic,
            PeerHandler handler,
            Listener listener) {
        this.peer = peer;
        this.dialed = dialed;
        this.eventLoop = eventLoop;
        this.traffic = traffic;
        this.handler = handler;
        this.listener = listener;
    }

    abstract void write(ByteBuf frame);

    /** Returns the bytes that have not been written to the socket yet. */
    abstract long queuedBytes();

    abstract void setAutoRead(boolean enabled);

    /** Closes the connection. The peer may connect again. */
    abstract void disconnect(String reason);

    /** Returns whether the peer has sent a signal, and therefore supports duplex mode. */
    final boolean isDuplex() {
        return signalReceived;
    }

    final boolean isClosed() {
        return closed;
    }

    void markClosed() {
        closed = true;
    }

    /** Returns whether anything has been received since the previous call. */
    final boolean pollActivity() {
        boolean wasActive = active;
        active = false;
        return wasActive;
    }

    /** @param id must be positive */
    final void sendRequest(long id, ByteBuffer body) {
        ByteBuf frame = PeerProtocol.request(dialed ? id : -id, body);
        traffic.onSent(frame.readableBytes());
        write(frame);
    }

    /** Sends a signal, unless the connection is congested. Signals are periodic, so a later one replaces it. */
    final void signal(int signal) {
        if (isDuplex() && queuedBytes() < MAX_SIGNAL_BACKLOG_BYTES) {
            write(PeerProtocol.signal(signal));
        }
    }

    /** Reports progress to the peer, whose own pings may be stuck behind the message that it is sending. */
    final void tick(boolean keepaliveDue) {
        if (receivedPart || keepaliveDue) {
            signal(receivedPart ? PeerProtocol.PROGRESS : PeerProtocol.KEEPALIVE);
        }
        receivedPart = false;
        updateBackpressure();
    }

    public final void onPartialMessage() {
        active = true;
        receivedPart = true;
        listener.onProgress();
    }

    final void receive(ByteBuf message) {
        active = true;
        int bytes = message.readableBytes();
        long id = bytes < Long.BYTES ? 0 : message.readLong();
        boolean isRequest = dialed ? id < 0 : id > 0;
        if (isRequest) {
            traffic.onReceived(bytes);
            serve(id, ByteBufUtil.getBytes(message));
        } else if (bytes <= Long.BYTES) {
            traffic.onReceiveFailure();
            disconnect("malformed request of " + bytes + " bytes");
        } else if (id == 0) {
            onSignal(message.readByte());
        } else {
            traffic.onReceived(bytes);
            listener.onResponse(this, dialed ? id : -id, message.readByte() == PeerProtocol.OK, message);
        }
    }

    private void onSignal(int signal) {
        if (!signalReceived) {
            signalReceived = true;
            listener.onDuplex();
        }
        PeerChannel[] channels = PeerChannel.values();
        if (signal == PeerProtocol.PROGRESS) {
            listener.onProgress();
        } else if (signal >= PeerProtocol.DIAL && signal < PeerProtocol.DIAL + channels.length) {
            listener.onDialRequest(channels[signal - PeerProtocol.DIAL]);
        }
    }

    private void serve(long id, byte[] request) {
        int bytes = request.length;
        pendingRequests++;
        pendingBytes += bytes;
        updateBackpressure();
        var _ = handler.handle(peer, ByteBuffer.wrap(request))
                .whenComplete((response, failure) -> eventLoop.execute(() -> respond(id, bytes, response, failure)));
    }

    private void respond(long id, int requestBytes, @Nullable ByteBuffer response, @Nullable Throwable failure) {
        pendingRequests--;
        pendingBytes -= requestBytes;
        if (closed) {
            return;
        }
        ByteBuf frame = response == null
                ? PeerProtocol.rejection(id, describe(failure))
                : PeerProtocol.response(id, PeerProtocol.OK, response);
        traffic.onSent(frame.readableBytes());
        unsentResponseBytes += frame.readableBytes();
        write(frame);
        updateBackpressure();
    }

    private static String describe(@Nullable Throwable failure) {
        Throwable cause =
                failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        return cause == null ? "no response" : String.valueOf(cause.getMessage());
    }

    private void updateBackpressure() {
        if (!closed) {
            unsentResponseBytes = Math.min(unsentResponseBytes, queuedBytes());
            setAutoRead(pendingRequests < PeerLink.MAX_REQUESTS
                    && pendingBytes < MAX_PENDING_BYTES
                    && unsentResponseBytes < MAX_UNSENT_RESPONSE_BYTES);
        }
    }
}
