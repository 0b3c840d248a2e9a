/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.node.peer;

import dev.nightjar.base.Supervisor;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.node.peer.PeerNetwork.PeerHandler;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * One end of a peer connection after its handshake. It serves the peer's requests and carries this member's, whichever
 * side has dialed; see {@link PeerProtocol}. Reading pauses while too many requests are pending.
 * Confined to the peer event loop.
 */
abstract class PeerStream {

    /** Requests wait while the unsent responses exceed this, which is the read-ahead of a snapshot transfer. */
    private static final long MAX_UNSENT_RESPONSE_BYTES = 8 << 20;

    /** Signals are dropped beyond this backlog, which only a peer that acknowledges without reading can cause. */
    private static final long MAX_SIGNAL_BACKLOG_BYTES = SendQueue.MAX_WINDOW_BYTES + (1 << 20);

    /** Receives everything but the peer's requests. */
    interface Listener {
        void onResponse(PeerStream stream, long id, boolean accepted, ByteBuf body);

        /** Called on the peer's first signal, after which it accepts requests. */
        void onReady();

        /** Returns this member's wall clock, for a keepalive. */
        long clockMillis();

        /** Called with the wall clock in a keepalive of the peer. */
        void onClock(long millis);

        /** Called when a chunk of a large message has arrived at either end. */
        void onProgress();

        /** Called when the peer asks this member to dial a channel. */
        void onDialRequest(PeerChannel channel);
    }

    final MemberId peer;
    final PeerObserver.Traffic traffic;
    /** Reading pauses while the requests in progress exceed this. The sender may have a larger heap. */
    private final long maxPendingBytes;

    private final boolean dialed;
    private final Executor eventLoop;
    private final PeerHandler handler;
    private final Listener listener;
    private final SendQueue sendQueue = new SendQueue(this::write, System::nanoTime);

    /** Requests that wait until the peer has read earlier responses. They count as pending. */
    private final Queue<Runnable> deferred = new ArrayDeque<>();

    /** The chunks of an incomplete message. */
    private final List<byte[]> chunks = new ArrayList<>();

    private long chunkBytes;
    private int pendingRequests;
    private long pendingBytes;

    /** An upper bound on the part of {@link #unsentBytes} that is responses. */
    private long unsentResponseBytes;

    private boolean signalReceived;
    private boolean active;
    private boolean closed;

    /** @param dialed whether this member has opened the connection */
    PeerStream(
            MemberId peer,
            boolean dialed,
            Executor eventLoop,
            PeerObserver.Traffic traffic,
            PeerHandler handler,
            Listener listener,
            long maxPendingBytes) {
        this.maxPendingBytes = maxPendingBytes;
        this.peer = peer;
        this.dialed = dialed;
        this.eventLoop = eventLoop;
        this.traffic = traffic;
        this.handler = handler;
        this.listener = listener;
    }

    abstract void write(ByteBuf frame);

    /** Returns the bytes that were passed to {@link #write} and have not reached the socket yet. */
    abstract long queuedBytes();

    abstract void setAutoRead(boolean enabled);

    /** Sets the size of the incomplete message. Returns false if there is no memory for it. */
    boolean tryRetain(long bytes) {
        return true;
    }

    final long unsentBytes() {
        return sendQueue.queuedBytes() + queuedBytes();
    }

    /** Closes the connection. The peer may connect again. */
    abstract void disconnect(String reason);

    /** Returns whether the peer has sent a signal, and therefore accepts requests. */
    final boolean isReady() {
        return signalReceived;
    }

    final boolean isClosed() {
        return closed;
    }

    void markClosed() {
        closed = true;
        sendQueue.clear();
        deferred.clear();
    }

    /** Returns whether anything has been received since the previous call. */
    final boolean pollActivity() {
        boolean wasActive = active;
        active = false;
        return wasActive;
    }

    /** @param id must be positive */
    final void sendRequest(long id, ByteBuffer body) {
        send(PeerProtocol.request(dialed ? id : -id, body));
    }

    private void send(ByteBuf message) {
        traffic.onSent(message.readableBytes());
        sendQueue.add(message);
    }

    /** Sends a signal ahead of the queued messages. */
    final void signal(int signal) {
        if (queuedBytes() < MAX_SIGNAL_BACKLOG_BYTES) {
            write(
                    signal == PeerProtocol.KEEPALIVE
                            ? PeerProtocol.keepalive(listener.clockMillis())
                            : PeerProtocol.signal(signal));
        }
    }

    final void tick(boolean keepaliveDue) {
        if (keepaliveDue) {
            signal(PeerProtocol.KEEPALIVE);
        }
        updateBackpressure();
    }

    final void receive(ByteBuf message) {
        active = true;
        if (message.readableBytes() > Long.BYTES && message.getLong(message.readerIndex()) == 0) {
            onSignal(message.skipBytes(Long.BYTES).readByte(), message);
        } else {
            dispatch(message);
        }
        if (!closed && !tryRetain(chunkBytes)) {
            fail("not enough memory for the request");
        }
    }

    private void dispatch(ByteBuf message) {
        int bytes = message.readableBytes();
        traffic.onReceived(bytes);
        long id = bytes < Long.BYTES ? 0 : message.readLong();
        if (dialed ? id < 0 : id > 0) {
            serve(id, ByteBufUtil.getBytes(message));
        } else if (id != 0 && message.isReadable()) {
            listener.onResponse(this, dialed ? id : -id, message.readByte() == PeerProtocol.OK, message);
        } else {
            fail("malformed request of " + bytes + " bytes");
        }
    }

    private void fail(String reason) {
        traffic.onReceiveFailure();
        disconnect(reason);
    }

    private void onSignal(int signal, ByteBuf body) {
        if (signal == PeerProtocol.KEEPALIVE && !body.isReadable(1 + Long.BYTES)) {
            fail("incompatible peer protocol: a keepalive has no clock");
            return;
        }
        if (!signalReceived) {
            signalReceived = true;
            listener.onReady();
        }
        switch (signal) {
            case PeerProtocol.KEEPALIVE -> listener.onClock(body.skipBytes(1).readLong());
            case PeerProtocol.CHUNK, PeerProtocol.LAST_CHUNK -> onChunk(body, signal == PeerProtocol.LAST_CHUNK);
            case PeerProtocol.ACK_REQUEST -> signal(PeerProtocol.ACK);
            case PeerProtocol.ACK -> {
                if (sendQueue.onAck()) {
                    listener.onProgress();
                }
                updateBackpressure();
            }
            default -> {
                PeerChannel[] channels = PeerChannel.values();
                if (signal >= PeerProtocol.DIAL && signal < PeerProtocol.DIAL + channels.length) {
                    listener.onDialRequest(channels[signal - PeerProtocol.DIAL]);
                }
            }
        }
    }

    private void onChunk(ByteBuf chunk, boolean last) {
        chunkBytes += chunk.readableBytes();
        if (chunkBytes > PeerProtocol.MAX_MESSAGE_BYTES
                || (!last && chunk.readableBytes() < SendQueue.MIN_CHUNK_BYTES)) {
            fail("malformed chunk of " + chunk.readableBytes() + " bytes");
            return;
        }
        listener.onProgress();
        chunks.add(ByteBufUtil.getBytes(chunk));
        if (last) {
            ByteBuf message = Unpooled.wrappedBuffer(chunks.toArray(byte[][]::new));
            chunks.clear();
            chunkBytes = 0;
            dispatch(message);
        }
    }

    private void serve(long id, byte[] request) {
        int bytes = request.length;
        pendingRequests++;
        pendingBytes += bytes;
        deferred.add(() -> {
            Supervisor.observe(handler.handle(peer, ByteBuffer.wrap(request))
                    .whenComplete(
                            (response, failure) -> eventLoop.execute(() -> respond(id, bytes, response, failure))));
        });
        updateBackpressure();
    }

    private void respond(long id, int requestBytes, @Nullable ByteBuffer response, @Nullable Throwable failure) {
        pendingRequests--;
        pendingBytes -= requestBytes;
        if (closed) {
            return;
        }
        if (id != PeerProtocol.ONE_WAY_ID && id != -PeerProtocol.ONE_WAY_ID) {
            ByteBuf frame = response == null
                    ? PeerProtocol.rejection(id, describe(failure))
                    : PeerProtocol.response(id, PeerProtocol.OK, response);
            unsentResponseBytes += frame.readableBytes();
            send(frame);
        }
        updateBackpressure();
    }

    private static String describe(@Nullable Throwable failure) {
        Throwable cause =
                failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        return cause == null ? "no response" : String.valueOf(cause.getMessage());
    }

    /** Unsent responses do not pause reading, because they wait for the peer's acknowledgements. */
    private void updateBackpressure() {
        unsentResponseBytes = Math.min(unsentResponseBytes, unsentBytes());
        while (!deferred.isEmpty() && unsentResponseBytes < MAX_UNSENT_RESPONSE_BYTES) {
            deferred.remove().run();
        }
        if (!closed) {
            setAutoRead(pendingRequests < PeerLink.MAX_REQUESTS && pendingBytes < maxPendingBytes);
        }
    }
}
