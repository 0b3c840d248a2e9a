/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.node.peer;

import dev.nightjar.base.Supervisor;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport;
import dev.nightjar.node.peer.PeerException.Reason;
import dev.nightjar.node.peer.PeerNetwork.PeerHandler;
import dev.nightjar.wire.outbound.ClientStream;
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
import java.util.Objects;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * This member's requests to one peer on one channel, and the connections that can carry them. {@link #send}, {@link
 * #sendOneWay}, {@link #peerClockMillis} and {@link #openSinceNanos} are thread-safe; everything else is confined to the
 * peer event loop.
 *
 * <p>Requests normally use a connection that this member dials. Reconnects use exponential backoff, during which
 * requests fail immediately. If dialing does not succeed although the peer is connected, the link <em>falls back</em>:
 * it asks the peer to dial, and uses the accepted connection until its own connection works again.
 *
 * <p>A request times out only while the link makes no progress: no chunk of a message arrives at either end, and the
 * oldest request gets no response.
 */
final class PeerLink implements PeerStream.Listener {
    private static final Pattern BAD_CERTIFICATE_ALERT =
            Pattern.compile("(?i)alert(?:: |_)(?:certificate_unknown|bad_certificate)");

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

        @Nullable
        Future<?> deadline;

        /** Null once the request is written, so that it is not retained until the response arrives. */
        @Nullable
        ByteBuffer body;

        Request(ByteBuffer body, Duration timeout) {
            this.body = body;
            bytes = body.remaining();
            timeoutNanos = timeout.toNanos();
        }
    }

    private final PeerDialer dialer;
    private final MemberId target;
    private final PeerChannel channel;
    private final EventLoop eventLoop;
    private final PeerObserver observer;
    private final PeerObserver.Traffic traffic;
    private final PeerHandler handler;
    private final PeerStatus status;
    private final Listener listener;
    private final AtomicInteger pendingRequests = new AtomicInteger();
    private final AtomicLong pendingBytes = new AtomicLong();

    /** Pending requests by ID, in submission order. All were written to {@link #current}, or none if that is null. */
    private final Map<Long, Request> requests = new LinkedHashMap<>();

    private @Nullable DialedStream dialed;
    private @Nullable PeerStream accepted;
    private @Nullable PeerStream current;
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

    /** @param handler handles the requests that the peer sends on a connection that this member has dialed */
    PeerLink(
            PeerDialer dialer,
            MemberId target,
            PeerChannel channel,
            EventLoop eventLoop,
            PeerObserver observer,
            PeerHandler handler,
            Listener listener) {
        this.dialer = dialer;
        this.target = target;
        this.channel = channel;
        this.eventLoop = eventLoop;
        this.observer = observer;
        this.handler = handler;
        this.listener = listener;
        traffic = observer.forPeer(target);
        status = new PeerStatus(target, channel, traffic);
    }

    long openSinceNanos() {
        return status.activeSinceNanos();
    }

    OptionalLong peerClockMillis() {
        OptionalLong offset = clockOffsetMillis;
        return offset.isEmpty() ? offset : OptionalLong.of(monotonicMillis() + offset.getAsLong());
    }

    private static long monotonicMillis() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }

    // ---- Requests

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
            expireAfter(request.timeoutNanos, id, request);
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

    private void expireAfter(long delayNanos, long id, Request request) {
        request.deadline = eventLoop.schedule(() -> expire(id, request), delayNanos, TimeUnit.NANOSECONDS);
    }

    private void expire(long id, Request request) {
        long remainingNanos = request.timeoutNanos - (System.nanoTime() - lastProgressNanos);
        if (remainingNanos > 0) {
            expireAfter(remainingNanos, id, request);
        } else if (requests.remove(id) != null) {
            fail(request, new PeerException(Reason.UNREACHABLE, "timed out waiting for member " + target, null));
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
                request.body == null
                        ? new PeerException(Reason.LOST, "no response from member " + target, cause)
                        : cause);
    }

    private void release(Request request) {
        pendingRequests.decrementAndGet();
        pendingBytes.addAndGet(-request.bytes);
        if (request.deadline != null) {
            request.deadline.cancel(false);
        }
    }

    // ---- Connections

    /** Returns the open stream that this member has dialed, or the one that it has accepted, or null. */
    @Nullable
    PeerStream stream(boolean ownDial) {
        if (ownDial) {
            return dialed != null && dialed.open ? dialed : null;
        }
        return accepted;
    }

    /** Returns whether requests are waiting for the peer to dial. */
    boolean needsPeerToDial() {
        return isFallingBack() && accepted == null && !requests.isEmpty();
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
        if (!peerConnected) {
            dialingTicks = -1;
        } else if (dialingTicks >= 0 || (dialed != null && !dialed.responded)) {
            dialingTicks = Math.min(dialingTicks + 1, RemotePeer.TICKS_TO_FALL_BACK);
        }
        recover();
        status.logState();
        if (current != null && stream(true) == null && consecutiveFailures > 0) {
            status.logFallback(String.valueOf(lastFailure.getMessage()));
        }
    }

    /** Falls back at once, because the connections that this member dials have stopped working. */
    void fallBack() {
        dialingTicks = RemotePeer.TICKS_TO_FALL_BACK;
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
            stream.connection = dialer.dial(target, channel, consecutiveFailures, eventLoop, stream);
        } catch (NoRouteToHostException | RuntimeException e) { // e.g. a secure URL without a TLS configuration
            stream.onClosed(Status.UNAVAILABLE.withDescription(e.getMessage()));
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

    private void onDialedClosed(Status reason, ByteBuffer rejectionHello) {
        String errorText = errorText(reason);
        boolean refused = reason.getCode() == Status.Code.FAILED_PRECONDITION;
        lastFailure = new PeerException(refused ? Reason.REFUSED : Reason.UNREACHABLE, errorText, reason.getCause());
        dialed = null;
        long backoffNanos = Math.min(MAX_BACKOFF_NANOS, MIN_BACKOFF_NANOS << Math.min(consecutiveFailures, 10));
        backoffEndNanos = System.nanoTime() + backoffNanos;
        consecutiveFailures++;
        if (refused) {
            dialingTicks = -1;
        }
        if (refused
                && dialer.handshake()
                        .onRejected(target, rejectionHello, errorText.equals(PeerProtocol.MEMBER_REMOVED))) {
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

    /** Returns the error text, with either provider's alert for a rejected certificate mapped to the message that etcd logs. */
    private static String errorText(Status reason) {
        String errorText = String.valueOf(reason.getDescription());
        return BAD_CERTIFICATE_ALERT.matcher(errorText).find() ? "remote error: tls: bad certificate" : errorText;
    }

    /** A stream that this member has dialed. It is open once both ends have verified each other. */
    private final class DialedStream extends PeerStream implements ClientStream.Listener {
        private @Nullable ClientStream connection;
        private long queuedBytes;
        private ByteBuffer rejectionHello = ByteBuffer.allocate(0);
        private boolean responded;
        private boolean open;

        DialedStream() {
            super(target, true, eventLoop, observer.forPeer(target), handler, PeerLink.this, dialer.maxPendingBytes());
        }

        @Override
        void write(ByteBuf frame) {
            queuedBytes += frame.readableBytes();
            Objects.requireNonNull(connection).send(frame);
        }

        @Override
        long queuedBytes() {
            return queuedBytes;
        }

        @Override
        void setAutoRead(boolean enabled) {
            Objects.requireNonNull(connection).setAutoRead(enabled);
        }

        @Override
        void disconnect(String reason) {
            onClosed(Status.UNAVAILABLE.withDescription(reason));
            Objects.requireNonNull(connection).close();
        }

        @Override
        public void onSent(int bytes) {
            queuedBytes -= bytes;
        }

        @Override
        public void onRoundTrip(long nanos) {
            if (channel == PeerChannel.CONTROL) { // on other channels, pings queue behind large messages
                traffic.onRoundTrip(nanos);
            }
        }

        @Override
        public void onMessage(ByteBuf message) {
            if (!responded) {
                responded = true;
                dialingTicks = -1;
                verify(message);
            } else if (open || PeerProtocol.isKeepalive(message)) {
                receive(message);
            }
        }

        private void verify(ByteBuf response) {
            traffic.onReceived(response.readableBytes());
            boolean ok = response.skipBytes(Long.BYTES).readByte() == PeerProtocol.OK;
            if (response.readableBytes() >= Long.BYTES) {
                status.checkClockDrift(response.readLong());
            }
            ByteBuffer hello = ByteBuffer.wrap(ByteBufUtil.getBytes(response));
            if (!ok) {
                rejectionHello = hello; // the peer closes the stream with the reason
                return;
            }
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
                signal(PeerProtocol.KEEPALIVE);
                selectStream();
            }
        }

        @Override
        public void onClosed(Status reason) {
            if (!isClosed()) {
                markClosed();
                onDialedClosed(reason, rejectionHello);
            }
        }
    }
}
