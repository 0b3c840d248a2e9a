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
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The requests to one member on one lane, and the connection on which they travel. Owned by its loop; any thread may
 * send.
 *
 * <pre>
 * CLOSED -- a request, or open() --> OPENING -- accepted --> OPEN
 *    ^------------- refused, broken ----'----------------------'
 * </pre>
 *
 * <p>After each failure in a row there is a longer pause, in which requests fail at once.
 */
final class PeerLink implements ClientStream.Listener {

    /** Several times what the log's engine has under way. */
    static final int MAX_REQUESTS = 1024;

    /** What may wait for the network before one more request is taken, however large. */
    static final long MAX_UNSENT_BYTES = 64L << 20;

    private static final long FIRST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(25);

    /** Shorter than any time in which a new leader is elected. */
    private static final long LONGEST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(400);

    /** After so many in a row it is up to others to ask for a connection. */
    private static final int OWN_ATTEMPTS = 5;

    /** Is told, on the loop, what only a connection shows. */
    interface Findings {
        /** The other member says that this one was removed. */
        void expelled();

        /** The other member's process has ended. */
        void ended(MemberId member);
    }

    private enum State {
        CLOSED,
        OPENING,
        OPEN
    }

    /** A request under way. */
    private static final class Request {
        final ByteBuffer body;
        final int bytes;
        final CompletableFuture<ByteBuffer> answer = new CompletableFuture<>();

        @Nullable
        Future<?> deadline;

        boolean sent;

        Request(ByteBuffer body) {
            this.body = body;
            bytes = PeerFrames.requestBytes(body);
        }
    }

    private final PeerDialer dialer;
    private final MemberId target;
    private final PeerLane lane;
    private final EventLoop loop;
    private final PeerObserver.Traffic traffic;
    private final PeerStatus status;
    private final Findings findings;
    private final AtomicInteger unanswered = new AtomicInteger();
    private final AtomicLong unsentBytes = new AtomicLong();

    /** By number, in the order in which they were sent. */
    private final Map<Long, Request> requests = new LinkedHashMap<>();

    private State state = State.CLOSED;
    private @Nullable ClientStream stream;
    private long lastNumber;
    private int failures;
    private long pauseEndNanos = System.nanoTime();
    private PeerException failure = new PeerException(Reason.UNREACHABLE, "not connected yet", null);
    private boolean ended;

    /** There was a connection, and it is not known why it broke. */
    private boolean missing;

    PeerLink(
            PeerDialer dialer,
            MemberId target,
            PeerLane lane,
            EventLoop loop,
            PeerObserver.Traffic traffic,
            Findings findings) {
        this.traffic = traffic;
        this.findings = findings;
        this.dialer = dialer;
        this.target = target;
        this.lane = lane;
        this.loop = loop;
        status = new PeerStatus(target, lane, traffic);
    }

    // ---- any thread ----

    long openSinceNanos() {
        return status.sinceNanos();
    }

    CompletableFuture<ByteBuffer> send(ByteBuffer body, Duration timeout) {
        if (body.remaining() > Transport.MAX_MESSAGE_BYTES) {
            return unreachable("a request of " + body.remaining() + " bytes is too large");
        }
        if (unanswered.incrementAndGet() > MAX_REQUESTS || unsentBytes.get() > MAX_UNSENT_BYTES) {
            unanswered.decrementAndGet();
            traffic.sendFailed();
            status.overloaded();
            return unreachable("too many requests to member " + target + " are under way");
        }
        var request = new Request(body);
        unsentBytes.addAndGet(request.bytes);
        try {
            loop.execute(() -> begin(request, timeout));
        } catch (RejectedExecutionException e) {
            return unreachable("the network is closed");
        }
        return request.answer;
    }

    static CompletableFuture<ByteBuffer> unreachable(String reason) {
        return CompletableFuture.failedFuture(new PeerException(Reason.UNREACHABLE, reason, null));
    }

    /** Sees to it that there is a connection soon. */
    void open() {
        loop.execute(() -> {
            status.tell();
            dialIfClosed();
        });
    }

    /** Ends the connection for good. */
    void close() {
        if (loop.isShuttingDown()) {
            return;
        }
        loop.execute(() -> {
            ended = true;
            ClientStream current = stream;
            if (current != null) {
                current.close();
            }
        });
    }

    // ---- the loop ----

    private void begin(Request request, Duration timeout) {
        long number = ++lastNumber;
        requests.put(number, request);
        request.deadline = loop.schedule(() -> expire(number), timeout.toNanos(), TimeUnit.NANOSECONDS);
        switch (state) {
            case OPEN -> write(number, request);
            case OPENING -> {} // goes out when the other side has accepted
            case CLOSED -> {
                if (mayDial()) {
                    dial();
                } else {
                    failAll();
                }
            }
        }
    }

    private boolean mayDial() {
        return !ended && System.nanoTime() - pauseEndNanos >= 0;
    }

    private void dialIfClosed() {
        if (state == State.CLOSED && mayDial()) {
            dial();
        }
    }

    private void dial() {
        state = State.OPENING;
        try {
            stream = dialer.dial(target, lane, failures, loop, this);
        } catch (NoRouteToHostException | RuntimeException e) { // also where TLS is asked for and there is none
            onClosed(Status.UNAVAILABLE.withDescription(e.getMessage()));
        }
    }

    private void write(long number, Request request) {
        ClientStream current = stream;
        if (current != null) {
            request.sent = true;
            traffic.sent(request.bytes);
            current.send(PeerFrames.request(number, request.body));
        }
    }

    @Override
    public void onSent(int bytes) {
        unsentBytes.addAndGet(-bytes);
    }

    @Override
    public void onRoundTrip(long nanos) {
        if (lane == PeerLane.CONTROL) { // on the others pings wait behind what is large
            traffic.roundTrip(nanos);
        }
    }

    @Override
    public void onMessage(ByteBuf message) {
        traffic.received(message.readableBytes());
        long number = message.readLong();
        byte outcome = message.readByte();
        if (state == State.OPENING) {
            if (message.readableBytes() >= Long.BYTES) {
                status.compareClocks(message.readLong());
            }
            verify(ByteBuffer.wrap(ByteBufUtil.getBytes(message)), outcome == PeerFrames.ANSWERED);
            return;
        }
        Request request = requests.remove(number);
        if (request == null) {
            return; // its time was over
        }
        settle(request);
        if (outcome == PeerFrames.ANSWERED) {
            request.answer.complete(ByteBuffer.wrap(ByteBufUtil.getBytes(message)));
        } else {
            String reason = message.toString(StandardCharsets.UTF_8);
            request.answer.completeExceptionally(new PeerException(Reason.REFUSED, reason, null));
        }
    }

    private void verify(ByteBuffer hello, boolean accepted) {
        ClientStream current = stream;
        if (current == null) {
            return;
        }
        try {
            CompletableFuture<Void> verified = dialer.handshake().verify(target, hello, accepted);
            if (accepted) { // otherwise the peer ends the stream with its reason
                var _ = verified.thenRunAsync(() -> activate(current), loop);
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
        failures = 0;
        missing = lane == PeerLane.CONTROL; // one lane is enough to find that out
        status.activate();
        // A copy, as a write may find that the connection has just broken.
        List.copyOf(requests.entrySet()).forEach(waiting -> write(waiting.getKey(), waiting.getValue()));
    }

    @Override
    public void onClosed(Status reason) {
        String text = text(reason);
        boolean refused = reason.getCode() == Status.Code.FAILED_PRECONDITION;
        failure = new PeerException(refused ? Reason.REFUSED : Reason.UNREACHABLE, text, reason.getCause());
        state = State.CLOSED;
        stream = null;
        long pause = Math.min(LONGEST_PAUSE_NANOS, FIRST_PAUSE_NANOS << Math.min(failures, 10));
        pauseEndNanos = System.nanoTime() + pause;
        failures++;
        if (refused && text.equals(LaneService.REMOVED)) {
            findings.expelled();
        }
        lookFor(text, pause);
        if (!ended) {
            status.deactivate(text);
        }
        failAll();
    }

    /**
     * Finds out soon after a connection broke whether that member's process has ended, as a leader's place is free
     * then: its port refuses, while a machine or a network that is down gives no answer.
     */
    private void lookFor(String error, long pauseNanos) {
        if (missing && error.contains("Connection refused")) {
            missing = false;
            findings.ended(target);
        } else if (missing && failures < OWN_ATTEMPTS && !ended) {
            var _ = loop.schedule(this::dialIfClosed, pauseNanos, TimeUnit.NANOSECONDS);
        }
    }

    /** TLS libraries have names of their own for what etcd's users look for in the log. */
    private static String text(Status reason) {
        String text = String.valueOf(reason.getDescription());
        return text.toLowerCase(Locale.ROOT).contains("bad_certificate") ? "remote error: tls: bad certificate" : text;
    }

    private void expire(long number) {
        Request request = requests.remove(number);
        if (request != null) {
            fail(
                    request,
                    new PeerException(Reason.UNREACHABLE, "no connection to member " + target + " in time", null));
        }
    }

    private void failAll() {
        List<Request> all = List.copyOf(requests.values());
        requests.clear();
        all.forEach(request -> fail(request, failure));
    }

    /** @param unsent what is told if the request has not left */
    private void fail(Request request, PeerException unsent) {
        settle(request);
        traffic.sendFailed();
        request.answer.completeExceptionally(
                request.sent
                        ? new PeerException(Reason.LOST, "member " + target + " has not answered", unsent)
                        : unsent);
    }

    private void settle(Request request) {
        unanswered.decrementAndGet();
        if (!request.sent) {
            unsentBytes.addAndGet(-request.bytes);
        }
        if (request.deadline != null) {
            request.deadline.cancel(false);
        }
    }
}
