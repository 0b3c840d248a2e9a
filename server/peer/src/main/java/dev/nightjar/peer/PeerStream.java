/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import dev.nightjar.base.LogRateLimiter;
import dev.nightjar.base.Supervisor;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerException.Reason;
import dev.nightjar.peer.PeerNetwork.PeerHandler;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.EventLoop;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One end of a peer connection. It serves the peer's requests and carries this member's, whichever
 * side has dialed; see {@link PeerProtocol}. Reading pauses while too many requests are pending.
 * Confined to the event loop of its channel.
 */
abstract class PeerStream implements FrameConnection.Listener {

    private static final Logger LOG = LoggerFactory.getLogger(PeerStream.class);
    private static final LogRateLimiter FAILURE_LOG = new LogRateLimiter(System::nanoTime);

    /** Requests wait while the unsent responses exceed this, which is the read-ahead of a snapshot transfer. */
    private static final long MAX_UNSENT_RESPONSE_BYTES = 8 << 20;

    /** Signals are dropped beyond this backlog, which only a peer that acknowledges without reading can cause. */
    private static final long MAX_SIGNAL_BACKLOG_BYTES = SendQueue.MAX_WINDOW_BYTES + (1 << 20);

    /** Receives everything but the peer's requests. */
    interface Listener {
        void onResponse(PeerStream stream, long id, boolean accepted, ByteBuf body);

        /** Called on the peer's first keepalive, after which it accepts requests. */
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

    /**
     * What the streams to one peer on one channel have in common.
     *
     * @param handler serves the peer's requests
     */
    record Context(
            MemberId peer,
            PeerChannel channel,
            EventLoop eventLoop,
            PeerObserver.Traffic traffic,
            PeerHandler handler,
            PeerConnections.Limits limits) {}

    final FrameConnection connection = new FrameConnection(this);
    private final Context context;
    private final PeerObserver.Traffic traffic;
    private final boolean dialed;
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

    private int silentTicks;
    private boolean keepaliveReceived;
    private boolean active;
    private boolean closed;

    /** @param dialed whether this member has opened the connection */
    PeerStream(Context context, boolean dialed, Listener listener) {
        this.context = context;
        this.traffic = context.traffic();
        this.dialed = dialed;
        this.listener = listener;
    }

    /** Called once when the stream has closed, for any reason. */
    abstract void onClosed(PeerException reason);

    /** Returns whether this member has verified the peer, and has sent its first keepalive. */
    abstract boolean isOpen();

    /** Called with the body of the peer's {@link PeerProtocol#ACCEPT} signal. */
    void onAccept(long clockMillis, ByteBuffer hello) {}

    /** Sets the size of the incomplete message. Returns false if there is no memory for it. */
    boolean tryRetain(long bytes) {
        return true;
    }

    final long unsentBytes() {
        return sendQueue.queuedBytes() + connection.queuedBytes();
    }

    /** Closes the connection. The peer may connect again. */
    final void disconnect(String reason) {
        close(new PeerException(Reason.UNREACHABLE, reason, null));
    }

    final void close(PeerException reason) {
        if (!closed) {
            closed = true;
            sendQueue.clear();
            deferred.clear();
            connection.close();
            onClosed(reason);
        }
    }

    @Override
    public final void onDisconnected(Throwable cause) {
        close(PeerException.unreachable(cause));
    }

    /** Returns whether the peer has sent a keepalive, and therefore accepts requests. */
    final boolean isReady() {
        return keepaliveReceived;
    }

    final boolean isClosed() {
        return closed;
    }

    /** @param id must be positive */
    final void sendRequest(long id, ByteBuffer body) {
        send(PeerProtocol.request(dialed ? id : -id, body));
    }

    private void send(ByteBuf message) {
        traffic.onSent(message.readableBytes());
        sendQueue.add(message);
    }

    /** The response to a forwarded write may wait: its sender completes the write when it applies it, and retries on a timer. */
    private void write(ByteBuf frame) {
        connection.write(frame, context.channel() == PeerChannel.WRITES && isResponse(frame));
    }

    private boolean isResponse(ByteBuf frame) {
        long id = frame.getLong(frame.readerIndex() + PeerProtocol.LENGTH_BYTES);
        return dialed ? id < 0 : id > 0;
    }

    /** Sends a signal ahead of the queued messages. */
    final void signal(ByteBuf signal) {
        if (connection.queuedBytes() < MAX_SIGNAL_BACKLOG_BYTES) {
            connection.write(signal, false);
        } else {
            signal.release();
        }
    }

    final void sendKeepalive() {
        signal(PeerProtocol.signal(PeerProtocol.KEEPALIVE, listener.clockMillis()));
    }

    /**
     * Sends the periodic signals, and closes the stream if the peer has been silent for too long. Silence is counted in
     * ticks, so that a pause of this member is not taken for one of the peer.
     *
     * @param longTick whether the signals that are sent only once a second are due
     * @return whether anything has been received since the previous tick
     */
    final boolean tick(boolean longTick) {
        boolean received = active;
        active = false;
        silentTicks = received || connection.isPaused() ? 0 : silentTicks + 1;
        if (silentTicks * RemotePeer.TICK_MILLIS
                > context.limits().deadPeerTimeout().toMillis()) {
            disconnect(isOpen() ? "keepalive timeout" : "timed out opening the stream");
            return false;
        }
        boolean control = context.channel() == PeerChannel.CONTROL;
        if (isOpen() && (control || longTick)) {
            sendKeepalive();
        }
        // Verifying a peer may wait for a slow disk, and until then only pings show that both ends are alive.
        if (dialed && longTick && (control || !isOpen())) {
            signal(PeerProtocol.signal(PeerProtocol.PING, System.nanoTime()));
        }
        updateBackpressure();
        return received;
    }

    @Override
    public final void onFrame(ByteBuf frame) {
        if (frame.readableBytes() > Long.BYTES && frame.getLong(frame.readerIndex()) == 0) {
            onSignal(frame.skipBytes(Long.BYTES).readByte(), frame);
        } else {
            dispatch(frame);
        }
    }

    @Override
    public final void onRead(int bufferedBytes) {
        active = true;
        if (!closed && !tryRetain(chunkBytes + bufferedBytes)) {
            fail("not enough memory for the request");
        }
    }

    private void dispatch(ByteBuf message) {
        int bytes = message.readableBytes();
        traffic.onReceived(bytes);
        long id = bytes < Long.BYTES ? 0 : message.readLong();
        if (dialed && !isOpen()) {
            fail("a message has arrived before the handshake");
        } else if (dialed ? id < 0 : id > 0) {
            serve(id, ByteBufUtil.getBytes(message));
        } else if (id != 0 && message.isReadable()) {
            listener.onResponse(this, dialed ? id : -id, message.readByte() == PeerProtocol.OK, message);
        } else {
            fail("malformed request of " + bytes + " bytes");
        }
    }

    private void fail(String reason) {
        traffic.onReceiveFailure();
        if (FAILURE_LOG.tryAcquire(reason)) {
            LOG.atWarn()
                    .addKeyValue("remote-peer-id", context.peer().toString())
                    .addKeyValue("error", reason)
                    .log("closed a peer connection");
        }
        disconnect(reason);
    }

    private void onSignal(int signal, ByteBuf body) {
        switch (signal) {
            case PeerProtocol.KEEPALIVE -> {
                listener.onClock(body.readLong());
                if (!keepaliveReceived) {
                    keepaliveReceived = true;
                    listener.onReady();
                }
            }
            case PeerProtocol.ACCEPT -> onAccept(body.readLong(), ByteBuffer.wrap(ByteBufUtil.getBytes(body)));
            case PeerProtocol.PING -> signal(PeerProtocol.signal(PeerProtocol.PONG, body.readLong()));
            case PeerProtocol.PONG -> {
                if (dialed && context.channel() == PeerChannel.CONTROL) {
                    traffic.onRoundTrip(System.nanoTime() - body.readLong());
                }
            }
            case PeerProtocol.CHUNK, PeerProtocol.LAST_CHUNK -> onChunk(body, signal == PeerProtocol.LAST_CHUNK);
            case PeerProtocol.ACK_REQUEST -> signal(PeerProtocol.signal(PeerProtocol.ACK));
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
        deferred.add(() -> Supervisor.observe(context.handler()
                .handle(context.peer(), ByteBuffer.wrap(request))
                .whenComplete((response, failure) ->
                        context.eventLoop().execute(() -> respond(id, bytes, response, failure)))));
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
            connection.setPaused(pendingRequests >= PeerLink.MAX_REQUESTS
                    || pendingBytes >= context.limits().maxPendingBytes());
        }
    }
}
