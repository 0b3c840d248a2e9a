/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.watch;

import com.google.protobuf.TextFormat;
import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.Delays;
import dev.nightjar.bench.load.Check;
import dev.nightjar.bench.scenario.TimeLimitException;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import io.netty.channel.EventLoopGroup;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.Recorder;
import org.jspecify.annotations.Nullable;

/**
 * Watchers of the ranges of a {@link WriteTracker}, on connections of their own. Every event is checked, and its
 * latency is recorded from the time at which its write was sent. Not thread-safe.
 */
public final class Watchers implements AutoCloseable {
    /** Events that are missing after this long without any response count as lost. */
    private static final Duration MAX_SILENCE = Duration.ofSeconds(30);

    private static final Duration POLL_INTERVAL = Duration.ofMillis(2);
    private static final int MAX_PENDING_CREATES_PER_STREAM = 100;

    // Not the writers' event loops, where decoding events would add to the latency of writes.
    private static final EventLoopGroup EVENT_LOOPS = Client.newEventLoops("bench-watch");

    private final WriteTracker writes;
    private final EventChecker checker;
    private final List<Client> connections = new ArrayList<>();
    private final List<WatchStream> streams = new ArrayList<>();
    private final Recorder latency = new Recorder(3);
    private final AtomicLong created = new AtomicLong();
    private final AtomicLong events = new AtomicLong();
    private final AtomicReference<@Nullable RuntimeException> failure = new AtomicReference<>();
    private volatile Consumer<Event> listener = _ -> {};
    private volatile boolean paused;
    private volatile boolean canceled;
    private Duration timeLimit = Duration.ofMinutes(1);

    /** Opens connections to an endpoint, without any watchers yet. */
    public Watchers(Cluster cluster, int endpoint, int connectionCount, WriteTracker writes)
            throws InterruptedException {
        this.writes = writes;
        checker = new EventChecker(writes);
        for (int i = 0; i < connectionCount; i++) {
            connections.add(cluster.connect(endpoint, channel -> channel.eventLoopGroup(EVENT_LOOPS)));
        }
    }

    /** Sets a listener for all later events. It runs on an event loop, before {@link #awaitEvents} counts the event. */
    public void onEvent(Consumer<Event> listener) {
        this.listener = listener;
    }

    /** Sets how long a server may take to create watchers, or to deliver a backlog of events. The default is a minute. */
    void setTimeLimit(Duration limit) {
        timeLimit = limit;
    }

    /** Like {@link #add(int)}, but returns false if the server refuses a watcher. */
    boolean tryAdd(int count) throws InterruptedException {
        try {
            add(count);
            return true;
        } catch (Check.FailedException e) {
            if (!canceled) {
                throw e;
            }
            return false;
        }
    }

    long created() {
        return created.get();
    }

    /** Creates watchers that start with the next write, on one new stream per connection, and waits for them. */
    public void add(int count) throws InterruptedException {
        add(count, Math.min(count, connections.size()), WatchCreateRequest.getDefaultInstance());
    }

    /** Creates one watcher that starts at a past revision, and waits for it. */
    public void addFrom(long startRevision) throws InterruptedException {
        add(
                1,
                1,
                WatchCreateRequest.newBuilder().setStartRevision(startRevision).build());
    }

    /**
     * Creates watchers on new streams, and waits for them.
     *
     * @param options the fields of the requests other than range and ID
     */
    public void add(int count, int streamCount, WatchCreateRequest options) throws InterruptedException {
        int first = checker.addWatchers(count);
        for (int i = 0; i < streamCount; i++) {
            WatchStream stream = new WatchStream(
                    first + (int) ((long) count * i / streamCount),
                    first + (int) (count * (i + 1L) / streamCount),
                    options);
            WatchGrpc.newStub(connections.get(i % connections.size()).channel()).watch(stream);
            streams.add(stream);
            stream.create(MAX_PENDING_CREATES_PER_STREAM);
        }
        await(created, first + count, "watchers created");
    }

    Client firstConnection() {
        return connections.getFirst();
    }

    /** Stops reading from the streams, so that flow control stalls them. */
    void pause() {
        paused = true;
    }

    void resume() {
        paused = false;
        streams.forEach(WatchStream::requestResponse);
    }

    /** Returns a revision up to which all watchers have received their events. */
    long minRevision() {
        return checker.minRevision();
    }

    /**
     * Waits for the events of all acknowledged writes, and checks them. No write may be in flight.
     *
     * @return the latencies in nanoseconds of the events since the previous call
     * @throws TimeLimitException if events are still arriving at the time limit
     */
    public Histogram awaitEvents() throws InterruptedException {
        await(events, checker.expectedEvents(), "events delivered");
        checker.verify();
        return latency.getIntervalHistogram();
    }

    private void await(AtomicLong counter, long target, String what) throws InterruptedException {
        long start = System.nanoTime();
        long lastProgress = start;
        long previous = -1;
        while (true) {
            long current = counter.get();
            RuntimeException failed = failure.get();
            if (failed != null) {
                throw failed;
            }
            if (current >= target) {
                return;
            }
            long now = System.nanoTime();
            if (current > previous) {
                previous = current;
                lastProgress = now;
            }
            if (now - lastProgress > MAX_SILENCE.toNanos()) {
                throw new Check.FailedException("only %d of %d %s, and none for %d s"
                        .formatted(current, target, what, MAX_SILENCE.toSeconds()));
            }
            if (now - start > timeLimit.toNanos()) {
                throw new TimeLimitException(
                        "%d of %d %s after %d s".formatted(current, target, what, timeLimit.toSeconds()));
            }
            Delays.waitFor(POLL_INTERVAL);
        }
    }

    @Override
    public void close() {
        connections.forEach(Client::close);
    }

    /** The stream of the watchers from {@code first}, inclusive, to {@code end}, exclusive. Thread-safe. */
    private final class WatchStream implements ClientResponseObserver<WatchRequest, WatchResponse> {
        private final int first;
        private final int end;
        private final WatchCreateRequest options;
        private @Nullable ClientCallStreamObserver<WatchRequest> call;
        private int next;

        WatchStream(int first, int end, WatchCreateRequest options) {
            this.first = first;
            this.end = end;
            this.options = options;
            next = first;
        }

        @Override
        public void beforeStart(ClientCallStreamObserver<WatchRequest> call) {
            this.call = call;
            call.disableAutoRequestWithInitial(1);
        }

        synchronized void create(int count) {
            for (int i = 0; i < count && next < end; i++, next++) {
                // ID 0 would let the server choose.
                WatchCreateRequest.Builder request =
                        writes.request(next).mergeFrom(options).setWatchId(next + 1L);
                Objects.requireNonNull(call)
                        .onNext(WatchRequest.newBuilder()
                                .setCreateRequest(request)
                                .build());
            }
        }

        void requestResponse() {
            Objects.requireNonNull(call).request(1);
        }

        @Override
        public void onNext(WatchResponse response) {
            try {
                handle(response);
            } catch (RuntimeException e) {
                failure.compareAndSet(null, e);
            }
            if (!paused) {
                requestResponse();
            }
        }

        private void handle(WatchResponse response) {
            if (response.getCanceled()) {
                canceled = true;
                throw new Check.FailedException("a watcher was canceled: "
                        + TextFormat.printer().emittingSingleLine(true).printToString(response));
            }
            long watcher = response.getWatchId() - 1;
            Check.that(watcher >= first && watcher < end, "a response must be for a watcher of its stream");
            if (response.getCreated()) {
                created.incrementAndGet();
                create(1);
            }
            long now = System.nanoTime();
            checker.received((int) watcher, response.getEventsList());
            for (Event event : response.getEventsList()) {
                latency.recordValue(now - WriteTracker.sentNanos(event.getKv()));
                listener.accept(event);
            }
            events.addAndGet(response.getEventsCount());
        }

        @Override
        public void onError(Throwable error) {
            failure.compareAndSet(null, new IllegalStateException("a watch stream failed", error));
        }

        @Override
        public void onCompleted() {
            failure.compareAndSet(null, new Check.FailedException("the server ended a watch stream"));
        }
    }
}
