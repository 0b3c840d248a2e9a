/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.peer;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport;
import dev.nightjar.server.peer.PeerException.Reason;
import dev.nightjar.wire.client.ClientStream;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.channel.EventLoop;
import io.netty.util.concurrent.Future;
import java.net.NoRouteToHostException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The outbound connection to one member on one channel, with its pending requests. The package-private methods are
 * thread-safe; the state is confined to the event loop.
 *
 * <pre>
 * CLOSED -- send() or open() --> OPENING -- handshake done --> OPEN
 *    ^------------ rejected or broken --'------------------------'
 * </pre>
 *
 * <p>Reconnects use exponential backoff, during which requests fail immediately.
 */
final class PeerLink implements ClientStream.Listener {

    /** The limit on pending requests; several times what JRaft keeps in flight. */
    static final int MAX_REQUESTS = 1024;

    /** New requests are rejected while more than this is waiting to be written. One request may overshoot it. */
    static final long MAX_UNSENT_BYTES = 64L << 20;

    private static final long MIN_BACKOFF_NANOS = TimeUnit.MILLISECONDS.toNanos(25);

    /** Shorter than any realistic election timeout. */
    private static final long MAX_BACKOFF_NANOS = TimeUnit.MILLISECONDS.toNanos(400);

    /** After this many consecutive failures, the link reconnects only on demand. */
    private static final int MAX_EXIT_PROBES = 5;

    /** Receives what the connection reveals about the membership. Called on the event loop. */
    interface Listener {
        /** Called when the peer reports that the local member has been removed from the cluster. */
        void onLocalMemberRemoved();

        /** Called when the peer's process has exited. */
        void onPeerExit(MemberId member);
    }

    private enum State {
        CLOSED,
        OPENING,
        OPEN
    }

    private static final class Request {
        final int bytes;
        final CompletableFuture<ByteBuffer> response = new CompletableFuture<>();

        @Nullable
        Future<?> deadline;

        /** Null once the request is written, so that it is not retained until the response arrives. */
        @Nullable
        ByteBuffer body;

        Request(ByteBuffer body) {
            this.body = body;
            bytes = PeerProtocol.requestBytes(body);
        }

        boolean isSent() {
            return body == null;
        }
    }

    private final PeerDialer dialer;
    private final MemberId target;
    private final PeerChannel channel;
    private final EventLoop eventLoop;
    private final PeerObserver.Traffic traffic;
    private final PeerStatus status;
    private final Listener listener;
    private final AtomicInteger pendingRequests = new AtomicInteger();
    private final AtomicLong unsentBytes = new AtomicLong();

    /** Pending requests by ID, in submission order. */
    private final Map<Long, Request> requests = new LinkedHashMap<>();

    private State state = State.CLOSED;
    private @Nullable ClientStream stream;
    private long lastRequestId;
    private int consecutiveFailures;
    private long backoffEndNanos = System.nanoTime();
    private PeerException lastFailure = new PeerException(Reason.UNREACHABLE, "not connected yet", null);
    private boolean closedPermanently;

    /** Set once the control channel has connected, until a refused connection shows that the peer has exited. */
    private boolean detectingExit;

    PeerLink(
            PeerDialer dialer,
            MemberId target,
            PeerChannel channel,
            EventLoop eventLoop,
            PeerObserver.Traffic traffic,
            Listener listener) {
        this.dialer = dialer;
        this.target = target;
        this.channel = channel;
        this.eventLoop = eventLoop;
        this.traffic = traffic;
        this.listener = listener;
        status = new PeerStatus(target, channel, traffic);
    }

    // ---- called on any thread

    long openSinceNanos() {
        return status.activeSinceNanos();
    }

    CompletableFuture<ByteBuffer> send(ByteBuffer body, Duration timeout) {
        if (body.remaining() > Transport.MAX_MESSAGE_BYTES) {
            return unreachable("a request of " + body.remaining() + " bytes is too large");
        }
        if (pendingRequests.incrementAndGet() > MAX_REQUESTS || unsentBytes.get() > MAX_UNSENT_BYTES) {
            pendingRequests.decrementAndGet();
            traffic.onSendFailure();
            status.logOverload();
            return unreachable("too many requests to member " + target + " are pending");
        }
        var request = new Request(body);
        unsentBytes.addAndGet(request.bytes);
        try {
            eventLoop.execute(() -> enqueue(request, timeout));
        } catch (RejectedExecutionException e) {
            return unreachable("the network is closed");
        }
        return request.response;
    }

    static CompletableFuture<ByteBuffer> unreachable(String reason) {
        return CompletableFuture.failedFuture(new PeerException(Reason.UNREACHABLE, reason, null));
    }

    /** Connects asynchronously, unless the link is already connected or is backing off. */
    void open() {
        eventLoop.execute(() -> {
            status.logState();
            dialIfClosed();
        });
    }

    /** Closes the link permanently. */
    void close() {
        if (eventLoop.isShuttingDown()) {
            return;
        }
        eventLoop.execute(() -> {
            closedPermanently = true;
            ClientStream current = stream;
            if (current != null) {
                current.close();
            }
        });
    }

    // ---- called on the event loop

    private void enqueue(Request request, Duration timeout) {
        long id = ++lastRequestId;
        requests.put(id, request);
        request.deadline = eventLoop.schedule(() -> expire(id), timeout.toNanos(), TimeUnit.NANOSECONDS);
        switch (state) {
            case OPEN -> write(id, request);
            case OPENING -> {} // written by activate()
            case CLOSED -> {
                if (canDial()) {
                    dial();
                } else {
                    failAll();
                }
            }
        }
    }

    private boolean canDial() {
        return !closedPermanently && System.nanoTime() - backoffEndNanos >= 0;
    }

    private void dialIfClosed() {
        if (state == State.CLOSED && canDial()) {
            dial();
        }
    }

    private void dial() {
        state = State.OPENING;
        try {
            stream = dialer.dial(target, channel, consecutiveFailures, eventLoop, this);
        } catch (NoRouteToHostException | RuntimeException e) { // e.g. a secure URL without a TLS configuration
            onClosed(Status.UNAVAILABLE.withDescription(e.getMessage()));
        }
    }

    private void write(long id, Request request) {
        ClientStream current = stream;
        ByteBuffer body = request.body;
        if (current != null && body != null) {
            request.body = null;
            traffic.onSent(request.bytes);
            current.send(PeerProtocol.request(id, body));
        }
    }

    @Override
    public void onSent(int bytes) {
        unsentBytes.addAndGet(-bytes);
    }

    @Override
    public void onRoundTrip(long nanos) {
        if (channel == PeerChannel.CONTROL) { // on other channels, pings queue behind large messages
            traffic.onRoundTrip(nanos);
        }
    }

    @Override
    public void onMessage(ByteBuf message) {
        traffic.onReceived(message.readableBytes());
        long id = message.readLong();
        byte responseStatus = message.readByte();
        if (state == State.OPENING) {
            if (message.readableBytes() >= Long.BYTES) {
                status.checkClockDrift(message.readLong());
            }
            verify(ByteBuffer.wrap(ByteBufUtil.getBytes(message)), responseStatus == PeerProtocol.OK);
            return;
        }
        Request request = requests.remove(id);
        if (request == null) {
            return; // the request has timed out
        }
        release(request);
        if (responseStatus == PeerProtocol.OK) {
            request.response.complete(ByteBuffer.wrap(ByteBufUtil.getBytes(message)));
        } else {
            String reason = message.toString(StandardCharsets.UTF_8);
            request.response.completeExceptionally(new PeerException(Reason.REFUSED, reason, null));
        }
    }

    private void verify(ByteBuffer hello, boolean accepted) {
        ClientStream current = stream;
        if (current == null) {
            return;
        }
        try {
            CompletableFuture<Void> verified = dialer.handshake().verify(target, hello, accepted);
            if (accepted) { // otherwise the peer closes the stream with the reason
                var _ = verified.thenRunAsync(() -> activate(current), eventLoop);
            }
        } catch (PeerException e) {
            current.close(); // the handshake has logged the reason
        }
    }

    @SuppressWarnings("ReferenceEquality") // the stream may have been replaced meanwhile
    private void activate(ClientStream verified) {
        if (stream != verified || state != State.OPENING) {
            return;
        }
        state = State.OPEN;
        consecutiveFailures = 0;
        detectingExit = channel == PeerChannel.CONTROL; // one channel is enough to detect an exit
        status.activate();
        // Iterate over a copy: a write may fail and close the link.
        List.copyOf(requests.entrySet()).forEach(entry -> write(entry.getKey(), entry.getValue()));
    }

    @Override
    public void onClosed(Status reason) {
        String errorText = errorText(reason);
        boolean refused = reason.getCode() == Status.Code.FAILED_PRECONDITION;
        lastFailure = new PeerException(refused ? Reason.REFUSED : Reason.UNREACHABLE, errorText, reason.getCause());
        state = State.CLOSED;
        stream = null;
        long backoffNanos = Math.min(MAX_BACKOFF_NANOS, MIN_BACKOFF_NANOS << Math.min(consecutiveFailures, 10));
        backoffEndNanos = System.nanoTime() + backoffNanos;
        consecutiveFailures++;
        if (refused && errorText.equals(PeerProtocol.MEMBER_REMOVED)) {
            listener.onLocalMemberRemoved();
        }
        detectExit(errorText, backoffNanos);
        if (!closedPermanently) {
            status.deactivate(errorText);
        }
        failAll();
    }

    /**
     * Reconnects promptly after a disconnect to find out whether the peer's process has exited, which allows an early
     * election. The port of an exited process refuses connections, whereas a failed host or network times out.
     */
    private void detectExit(String error, long backoffNanos) {
        if (detectingExit && error.contains("Connection refused")) {
            detectingExit = false;
            listener.onPeerExit(target);
        } else if (detectingExit && consecutiveFailures < MAX_EXIT_PROBES && !closedPermanently) {
            var _ = eventLoop.schedule(this::dialIfClosed, backoffNanos, TimeUnit.NANOSECONDS);
        }
    }

    /** Returns the error text, with the JDK's alert for a rejected certificate mapped to the message that etcd logs. */
    private static String errorText(Status reason) {
        String errorText = String.valueOf(reason.getDescription());
        return errorText.contains("Received fatal alert: certificate_unknown")
                        || errorText.contains("Received fatal alert: bad_certificate")
                ? "remote error: tls: bad certificate"
                : errorText;
    }

    private void expire(long id) {
        Request request = requests.remove(id);
        if (request != null) {
            fail(request, new PeerException(Reason.UNREACHABLE, "timed out connecting to member " + target, null));
        }
    }

    private void failAll() {
        List<Request> pending = List.copyOf(requests.values());
        requests.clear();
        pending.forEach(request -> fail(request, lastFailure));
    }

    /** Fails a request with {@code cause} if it was never written, and as {@link Reason#LOST} otherwise. */
    private void fail(Request request, PeerException cause) {
        release(request);
        traffic.onSendFailure();
        request.response.completeExceptionally(
                request.isSent() ? new PeerException(Reason.LOST, "no response from member " + target, cause) : cause);
    }

    private void release(Request request) {
        pendingRequests.decrementAndGet();
        if (!request.isSent()) {
            unsentBytes.addAndGet(-request.bytes);
        }
        if (request.deadline != null) {
            request.deadline.cancel(false);
        }
    }
}
