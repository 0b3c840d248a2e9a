/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import dev.nightjar.base.Supervisor;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport;
import dev.nightjar.peer.PeerException.Reason;
import dev.nightjar.wire.outbound.SimpleHttpClient;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.channel.EventLoop;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.util.concurrent.Future;
import java.net.NoRouteToHostException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This member's requests to one peer on one channel, and the connections that can carry them. Confined to the channel's
 * event loop, except where noted.
 *
 * <p>Requests normally use a connection that this member dials. Reconnects use exponential backoff, during which
 * requests fail immediately. If dialing does not succeed although the peer is connected, the link <em>falls back</em>:
 * it asks the peer to dial, and uses the accepted connection until its own connection works again.
 *
 * <p>A request times out only while the link makes no progress: no chunk of a message arrives at either end, and the
 * oldest request gets no response.
 */
final class PeerLink implements PeerStream.Listener {
    private static final Logger LOG = LoggerFactory.getLogger(PeerLink.class);

    /** The limit on pending requests; several times what JRaft keeps in flight. */
    static final int MAX_REQUESTS = 1024;

    /** New requests are rejected while more than this is pending or unsent. One request may overshoot it. */
    private static final long MAX_BYTES = 64L << 20;

    private static final long MIN_BACKOFF_NANOS = TimeUnit.MILLISECONDS.toNanos(25);

    /** Shorter than any realistic election timeout. */
    private static final long MAX_BACKOFF_NANOS = TimeUnit.MILLISECONDS.toNanos(400);

    /** After this many consecutive failures, the link reconnects only on demand. */
    private static final int MAX_EXIT_PROBES = 5;

    /** Receives the events that concern more than one link. */
    interface Listener {
        /** Called when the peer reports that the local member has been removed from the cluster. */
        void onLocalMemberRemoved();

        /** Called when the peer's process has exited. */
        void onPeerExit(MemberId member);

        /** Called when the peer asks this member to dial a channel. */
        void onDialRequest(MemberId member, PeerChannel channel);
    }

    private static final class Request {
        final int bytes;
        final long timeoutNanos;
        final CompletableFuture<ByteBuffer> response = new CompletableFuture<>();

        final long deadlineNanos;

        /** Null once the request is written, so that it is not retained until the response arrives. */
        @Nullable
        ByteBuffer body;

        Request(ByteBuffer body, Duration timeout) {
            this.body = body;
            bytes = body.remaining();
            timeoutNanos = timeout.toNanos();
            deadlineNanos = System.nanoTime() + timeoutNanos;
        }
    }

    private final PeerDialer dialer;
    private final MemberId target;
    private final PeerChannel channel;
    private final EventLoop eventLoop;
    private final PeerObserver.Traffic traffic;
    private final PeerStream.Context context;
    private final PeerStatus status;
    private final Listener listener;
    private final AtomicInteger pendingRequests = new AtomicInteger();
    private final AtomicLong pendingBytes = new AtomicLong();

    /** Whether the streams that each side has dialed have received anything since {@link #pollActivity}. */
    private final AtomicBoolean dialedActive = new AtomicBoolean();

    private final AtomicBoolean acceptedActive = new AtomicBoolean();

    /** Pending requests by ID, in submission order. All were written to {@link #current}, or none if that is null. */
    private final Map<Long, Request> requests = new LinkedHashMap<>();

    private @Nullable DialedStream dialed;
    private @Nullable PeerStream accepted;
    private @Nullable PeerStream current;

    /** One timer serves all requests, and is replaced only by an earlier one. */
    private @Nullable Future<?> expiryTimer;

    private long expiryNanos;
    private long ticks;
    private long lastRequestId;
    private long lastProgressNanos = System.nanoTime();
    private int consecutiveFailures;
    private long backoffEndNanos = System.nanoTime();
    private PeerException lastFailure = new PeerException(Reason.UNREACHABLE, "not connected yet", null);
    private boolean closedPermanently;

    /** The peer's wall clock minus the local monotonic one, which a step of the local wall clock does not change. */
    private volatile OptionalLong clockOffsetMillis = OptionalLong.empty();

    /** For how many ticks dialing has had no response from a connected peer, or -1 if the link is not trying. */
    private int dialingTicks = -1;

    /** Set once the control channel has connected, until a refused connection shows that the peer has exited. */
    private boolean detectingExit;

    private volatile boolean needsPeerToDial;
    private volatile long lastTickNanos = System.nanoTime();

    PeerLink(PeerDialer dialer, PeerStream.Context context, Listener listener) {
        this.dialer = dialer;
        this.context = context;
        this.listener = listener;
        target = context.peer();
        channel = context.channel();
        eventLoop = context.eventLoop();
        traffic = context.traffic();
        status = new PeerStatus(target, channel, traffic);
    }

    /** Thread-safe. */
    PeerStream.Context context() {
        return context;
    }

    /** Returns whether this link's event loop has been blocked for longer than a peer waits for it. Thread-safe. */
    boolean isBlocked() {
        return System.nanoTime() - lastTickNanos
                > context.limits().deadPeerTimeout().toNanos();
    }

    /** Runs a task on this link's event loop, unless that has stopped. Thread-safe. */
    void execute(Runnable task) {
        try {
            eventLoop.execute(task);
        } catch (RejectedExecutionException e) {
            LOG.debug("the event loop has stopped, and has closed its connections", e);
        }
    }

    /** Thread-safe. */
    long openSinceNanos() {
        return status.activeSinceNanos();
    }

    /** Thread-safe. */
    OptionalLong peerClockMillis() {
        OptionalLong offset = clockOffsetMillis;
        return offset.isEmpty() ? offset : OptionalLong.of(monotonicMillis() + offset.getAsLong());
    }

    private static long monotonicMillis() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }

    // ---- Requests

    /** Thread-safe. */
    void sendOneWay(ByteBuffer body) {
        try {
            eventLoop.execute(() -> {
                if (current != null && current.unsentBytes() <= MAX_BYTES) {
                    current.sendRequest(PeerProtocol.ONE_WAY_ID, body);
                }
            });
        } catch (RejectedExecutionException e) {
            traffic.onSendFailure(); // the network is closed
        }
    }

    /** Thread-safe. */
    CompletableFuture<ByteBuffer> send(ByteBuffer body, Duration timeout) {
        if (body.remaining() > Transport.MAX_MESSAGE_BYTES) {
            return unreachable("a request of " + body.remaining() + " bytes is too large");
        }
        if (pendingRequests.incrementAndGet() > MAX_REQUESTS || pendingBytes.get() > MAX_BYTES) {
            pendingRequests.decrementAndGet();
            traffic.onSendFailure();
            return CompletableFuture.failedFuture(overloaded());
        }
        var request = new Request(body, timeout);
        pendingBytes.addAndGet(request.bytes);
        try {
            eventLoop.execute(() -> enqueue(request));
        } catch (RejectedExecutionException e) {
            return unreachable("the network is closed");
        }
        return request.response;
    }

    static CompletableFuture<ByteBuffer> unreachable(String reason) {
        return CompletableFuture.failedFuture(new PeerException(Reason.UNREACHABLE, reason, null));
    }

    private PeerException overloaded() {
        status.logOverload();
        return new PeerException(Reason.UNREACHABLE, "too many requests to member " + target + " are pending", null);
    }

    private void enqueue(Request request) {
        dial();
        selectStream();
        if (!canConnect()) {
            fail(request, lastFailure);
        } else if (current != null && current.unsentBytes() > MAX_BYTES) { // requests that timed out are still queued
            fail(request, overloaded());
        } else {
            long id = ++lastRequestId;
            requests.put(id, request);
            expireAt(request.deadlineNanos);
            write(id, request);
        }
    }

    private void write(long id, Request request) {
        ByteBuffer body = request.body;
        if (current != null && body != null) {
            request.body = null;
            current.sendRequest(id, body);
        }
    }

    @Override
    public void onResponse(PeerStream stream, long id, boolean ok, ByteBuf body) {
        if (!stream.equals(current) || !requests.containsKey(id)) {
            return; // the request has timed out
        }
        if (id == requests.keySet().iterator().next()) {
            onProgress();
        }
        Request request = Objects.requireNonNull(requests.remove(id));
        release(request);
        if (ok) {
            request.response.complete(ByteBuffer.wrap(ByteBufUtil.getBytes(body)));
        } else {
            String reason = body.toString(StandardCharsets.UTF_8);
            request.response.completeExceptionally(new PeerException(Reason.REFUSED, reason, null));
        }
    }

    @Override
    public void onProgress() {
        lastProgressNanos = System.nanoTime();
    }

    private void expireAt(long deadlineNanos) {
        if (expiryTimer != null && deadlineNanos - expiryNanos >= 0) {
            return;
        }
        if (expiryTimer != null) {
            expiryTimer.cancel(false);
        }
        expiryNanos = deadlineNanos;
        expiryTimer = eventLoop.schedule(this::expire, deadlineNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
    }

    private void expire() {
        expiryTimer = null;
        long nowNanos = System.nanoTime();
        new LinkedHashMap<>(requests).forEach((id, request) -> {
            long remainingNanos =
                    Math.max(request.deadlineNanos - nowNanos, request.timeoutNanos - (nowNanos - lastProgressNanos));
            if (remainingNanos > 0) {
                expireAt(nowNanos + remainingNanos);
            } else if (requests.remove(id) != null) {
                fail(request, new PeerException(Reason.UNREACHABLE, "timed out waiting for member " + target, null));
            }
        });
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
                request.body == null
                        ? new PeerException(Reason.LOST, "no response from member " + target, cause)
                        : cause);
    }

    private void release(Request request) {
        pendingRequests.decrementAndGet();
        pendingBytes.addAndGet(-request.bytes);
    }

    // ---- Connections

    /** Returns the open stream that this member has dialed, or the one that it has accepted, or null. */
    @Nullable
    PeerStream stream(boolean ownDial) {
        if (ownDial) {
            return dialed != null && dialed.isOpen() ? dialed : null;
        }
        return accepted;
    }

    /** Returns whether requests were waiting for the peer to dial at the last tick. Thread-safe. */
    boolean needsPeerToDial() {
        return needsPeerToDial;
    }

    /** Returns whether the stream that one side has dialed has received anything since the last call. Thread-safe. */
    boolean pollActivity(boolean ownDial) {
        return (ownDial ? dialedActive : acceptedActive).getAndSet(false);
    }

    private boolean isFallingBack() {
        return dialingTicks >= RemotePeer.TICKS_TO_FALL_BACK && !closedPermanently;
    }

    /** Returns whether there is a connection, or one is expected. */
    private boolean canConnect() {
        return current != null || dialed != null || isFallingBack();
    }

    /** Chooses the stream for new requests. To keep their order, it changes only while none is in flight. */
    private void selectStream() {
        if (current != null && !requests.isEmpty()) {
            return;
        }
        PeerStream previous = current;
        current = stream(true);
        if (current == null && isFallingBack() && accepted != null && accepted.isReady()) {
            current = accepted;
        }
        if (current != null && previous == null) {
            onProgress();
            status.activate();
            // Iterate over a copy: a write may fail and close the stream.
            new LinkedHashMap<>(requests).forEach(this::write);
        }
    }

    /** Replaces a stream that has closed, and fails the requests that were lost with it or have no prospect of one. */
    private void recover() {
        if (current != null && current.isClosed()) {
            current = null;
            failAll();
        }
        selectStream();
        if (current == null && (consecutiveFailures > 0 || openSinceNanos() != 0) && !closedPermanently) {
            status.deactivate(String.valueOf(lastFailure.getMessage()));
        }
        if (!canConnect()) {
            failAll();
        }
    }

    /** @param peerConnected whether the peer can be asked to dial */
    void tick(boolean peerConnected) {
        lastTickNanos = System.nanoTime();
        boolean longTick = ++ticks % RemotePeer.TICKS_PER_SECOND == 0;
        if (dialed != null && dialed.tick(longTick)) {
            dialedActive.set(true);
        }
        if (accepted != null && accepted.tick(longTick)) {
            acceptedActive.set(true);
        }
        if (!peerConnected) {
            dialingTicks = -1;
        } else if (dialingTicks >= 0 || (dialed != null && !dialed.responded)) {
            dialingTicks = Math.min(dialingTicks + 1, RemotePeer.TICKS_TO_FALL_BACK);
        }
        recover();
        needsPeerToDial = isFallingBack() && accepted == null && !requests.isEmpty();
        status.logState();
        if (current != null && stream(true) == null && consecutiveFailures > 0) {
            status.logFallback(String.valueOf(lastFailure.getMessage()));
        }
    }

    /** Closes the stream of a side whose connections have stopped working. If that is this side, falls back at once. */
    void abandon(boolean ownDial) {
        if (ownDial) {
            dialingTicks = RemotePeer.TICKS_TO_FALL_BACK;
        }
        PeerStream stream = stream(ownDial);
        if (stream != null) {
            stream.disconnect("keepalive timeout");
        }
    }

    void onAccepted(PeerStream stream) {
        accepted = stream;
    }

    void onAcceptedClosed(PeerStream stream) {
        if (stream.equals(accepted)) {
            accepted = null;
            recover();
            detectExit();
        }
    }

    @Override
    public void onReady() {
        selectStream();
    }

    @Override
    public long clockMillis() {
        return dialer.clock().millis();
    }

    @Override
    public void onClock(long millis) {
        clockOffsetMillis = OptionalLong.of(millis - monotonicMillis());
    }

    @Override
    public void onDialRequest(PeerChannel requested) {
        listener.onDialRequest(target, requested);
    }

    /** Connects, unless the link has already dialed or is backing off. */
    void dial() {
        if (dialed != null || closedPermanently || System.nanoTime() - backoffEndNanos < 0) {
            return;
        }
        dialingTicks = Math.max(0, dialingTicks);
        DialedStream stream = new DialedStream();
        dialed = stream;
        try {
            stream.upgrade = dialer.dial(target, channel, consecutiveFailures, eventLoop, stream.connection);
            Supervisor.observe(stream.upgrade.handle(stream::onHttpResponse));
        } catch (NoRouteToHostException | RuntimeException e) { // e.g. a secure URL without a TLS configuration
            stream.disconnect(String.valueOf(e.getMessage()));
        }
    }

    /** Closes the link permanently. */
    void close() {
        closedPermanently = true;
        if (dialed != null) {
            dialed.disconnect("closed locally");
        }
        current = null;
        failAll();
    }

    private void onDialedClosed(PeerException reason, ByteBuffer rejectionHello) {
        boolean refused = reason.reason() == Reason.REFUSED;
        lastFailure = reason;
        dialed = null;
        long backoffNanos = Math.min(MAX_BACKOFF_NANOS, MIN_BACKOFF_NANOS << Math.min(consecutiveFailures, 10));
        backoffEndNanos = System.nanoTime() + backoffNanos;
        consecutiveFailures++;
        if (refused) {
            dialingTicks = -1;
        }
        if (refused
                && dialer.handshake()
                        .onRejected(target, rejectionHello, PeerProtocol.MEMBER_REMOVED.equals(reason.getMessage()))) {
            listener.onLocalMemberRemoved();
        }
        detectExit();
        if (detectingExit && consecutiveFailures < MAX_EXIT_PROBES && !closedPermanently) {
            var _ = eventLoop.schedule(this::dial, backoffNanos, TimeUnit.NANOSECONDS);
        }
        recover();
    }

    /**
     * Reports that the peer's process has exited, which allows an early election: its connections have closed, and its
     * port refuses new ones. A failed host or network times out instead.
     */
    private void detectExit() {
        boolean refused = consecutiveFailures > 0
                && String.valueOf(lastFailure.getMessage()).contains("Connection refused");
        if (detectingExit && refused && accepted == null) {
            detectingExit = false;
            listener.onPeerExit(target);
        }
    }

    /** A stream that this member has dialed. It is open once both ends have verified each other. */
    private final class DialedStream extends PeerStream {
        private @Nullable CompletableFuture<SimpleHttpClient.Response> upgrade;
        private ByteBuffer rejectionHello = ByteBuffer.allocate(0);
        private boolean responded;
        private boolean open;

        DialedStream() {
            super(context, true, PeerLink.this);
        }

        @Override
        boolean isOpen() {
            return open;
        }

        private @Nullable Void onHttpResponse(
                SimpleHttpClient.@Nullable Response response, @Nullable Throwable failure) {
            if (response == null) {
                Supervisor.reportIfFatal(Objects.requireNonNull(failure));
                onDisconnected(failure);
            } else if (response.status() == PeerProtocol.HTTP_REJECTED) {
                onRejected(response);
            } else if (response.status() == PeerProtocol.HTTP_UNAVAILABLE) {
                disconnect(response.body());
            } else if (response.status() != HttpResponseStatus.SWITCHING_PROTOCOLS.code()) {
                disconnect("incompatible peer protocol: the upgrade request got HTTP status " + response.status()
                        + "; run the same release on all members, and let proxies pass on the Upgrade header");
            }
            return null;
        }

        private void onRejected(SimpleHttpClient.Response response) {
            try {
                rejectionHello = PeerProtocol.readHello(response.headers());
                close(new PeerException(Reason.REFUSED, response.body(), null));
            } catch (PeerProtocol.RejectedException e) {
                disconnect(String.valueOf(e.getMessage()));
            }
        }

        @Override
        void onAccept(long clockMillis, ByteBuffer hello) {
            if (responded) {
                return;
            }
            responded = true;
            dialingTicks = -1;
            status.checkClockDrift(clockMillis);
            try {
                Supervisor.observe(dialer.handshake()
                        .verify(target, channel, hello, true)
                        .thenRunAsync(this::activate, eventLoop));
            } catch (PeerException e) {
                disconnect(String.valueOf(e.getMessage()));
            }
        }

        private void activate() {
            if (!isClosed()) {
                open = true;
                consecutiveFailures = 0;
                detectingExit = channel == PeerChannel.CONTROL; // one channel is enough to detect an exit
                sendKeepalive();
                selectStream();
            }
        }

        @Override
        void onClosed(PeerException reason) {
            if (upgrade != null) {
                upgrade.completeExceptionally(reason); // ends an attempt to connect
            }
            onDialedClosed(reason, rejectionHello);
        }
    }
}
