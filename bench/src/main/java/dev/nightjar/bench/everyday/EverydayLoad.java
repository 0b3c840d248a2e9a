/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.everyday;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.Delays;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.bench.load.Check;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;

/**
 * Puts, linearizable gets and lists that arrive as a Poisson process at random members, and a watch of all keys on each
 * member. The calling thread sends requests without waiting for responses, and latencies count from the time at which
 * a request was due. Not thread-safe.
 */
final class EverydayLoad implements AutoCloseable {
    private static final int PUTS_PER_SECOND = 100;
    private static final int GETS_PER_SECOND = 200;
    private static final int LISTS_PER_SECOND = 1;
    private static final int REQUESTS_PER_SECOND = PUTS_PER_SECOND + GETS_PER_SECOND + LISTS_PER_SECOND;
    private static final int LIST_KEYS = 500;
    private static final int VALUE_BYTES = 2_000;

    /** Limits memory if the cluster stalls. Requests that wait for this limit are charged for the wait. */
    private static final int MAX_IN_FLIGHT = 10_000;

    private static final Duration POLL_INTERVAL = Duration.ofMillis(2);

    private final Balancer balancer;
    private final Dataset data;
    private final int keys;
    private final double speed;
    private final History history;
    private final List<Watcher> watchers = new ArrayList<>();
    private final SplittableRandom random = new SplittableRandom(1); // the same schedule for every target
    private final AtomicInteger inFlight = new AtomicInteger();
    private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
    private volatile Window window = new Window(false);
    private volatile boolean closed;

    /** The latencies, in nanoseconds, of the requests that were due in one run, and of their events. */
    static final class Window {
        final Histogram puts = Load.newHistogram();
        final Histogram gets = Load.newHistogram();
        final Histogram lists = Load.newHistogram();
        final Histogram events = Load.newHistogram();
        final AtomicInteger failedRequests = new AtomicInteger();
        private final boolean restarting;
        private final long startNanos = System.nanoTime();

        Window(boolean restarting) {
            this.restarting = restarting;
        }

        void add(Window other) {
            puts.add(other.puts);
            gets.add(other.gets);
            lists.add(other.lists);
            events.add(other.events);
        }
    }

    /** Writes the keys and creates the watches. */
    static EverydayLoad of(Cluster cluster, Balancer balancer, Scale scale) throws InterruptedException {
        return new EverydayLoad(cluster, balancer, scale.pick(500, 5_000), scale.pick(0.2, 1.0));
    }

    /** @param speed multiplies the rates */
    private EverydayLoad(Cluster cluster, Balancer balancer, int keys, double speed) throws InterruptedException {
        this.balancer = balancer;
        this.keys = keys;
        this.speed = speed;
        data = new Dataset(cluster.key("data/"), VALUE_BYTES);
        data.fill(balancer.pick(0), 0, keys);
        history = new History(data, keys, balancer.pick(0).revision(data.prefix()));
        for (int member = 0; member < cluster.size(); member++) {
            watchers.add(new Watcher(member));
            watchers.getLast().open();
        }
        await(() -> watchers.stream().allMatch(watcher -> watcher.created), "watches were not created");
    }

    /** Sends requests for the given time, and waits for their responses and events. None may fail. */
    Window runFor(Duration duration) throws InterruptedException {
        return run(false, elapsedNanos -> elapsedNanos < duration.toNanos());
    }

    /** Sends requests until a restart has ended. Failed requests are counted, and watches resume. */
    Window runDuring(Future<?> restart) throws InterruptedException {
        balancer.useDeadlines(true);
        try {
            return run(true, _ -> !restart.isDone());
        } finally {
            balancer.useDeadlines(false);
        }
    }

    /** Puts as fast as the cluster responds, and returns without waiting for the events. */
    Histogram saturate(int clients, Duration duration) throws InterruptedException {
        window = new Window(false);
        return Load.closedLoop(
                        clients,
                        (client, sequence) -> put(client, (int) Dataset.scatter(sequence, keys), System.nanoTime()))
                .runFor(duration);
    }

    private Window run(boolean restarting, LongPredicate continues) throws InterruptedException {
        Window current = new Window(restarting);
        window = current;
        // The first requests are a list, a put and a get, so that even a short window has one of each.
        int[] firstKinds = {REQUESTS_PER_SECOND - 1, 0, PUTS_PER_SECOND};
        int sent = 0;
        for (long elapsed = 0; sent < firstKinds.length || continues.test(elapsed); elapsed += nextIntervalNanos()) {
            long due = current.startNanos + elapsed;
            Delays.waitUntil(due);
            await(() -> inFlight.get() < MAX_IN_FLIGHT, "no response");
            int member = random.nextInt(watchers.size());
            int kind = sent < firstKinds.length ? firstKinds[sent++] : random.nextInt(REQUESTS_PER_SECOND);
            if (kind < PUTS_PER_SECOND) {
                track(put(member, random.nextInt(keys), due), due, current, current.puts);
            } else if (kind < PUTS_PER_SECOND + GETS_PER_SECOND) {
                track(read(member, random.nextInt(keys), 1), due, current, current.gets);
            } else {
                track(read(member, random.nextInt(keys - LIST_KEYS + 1), LIST_KEYS), due, current, current.lists);
            }
        }
        await(() -> inFlight.get() == 0, "no response");
        long revision = history.lastAcknowledged();
        await(() -> watchers.stream().allMatch(watcher -> watcher.cursor.revision() >= revision), "events are missing");
        return current;
    }

    private long nextIntervalNanos() {
        return (long) (random.nextExponential() * 1e9 / REQUESTS_PER_SECOND / speed);
    }

    private CompletableFuture<?> put(int member, int key, long dueNanos) {
        ByteString value = history.value(key, dueNanos);
        return balancer.send(member, false, client -> client.put(data.key(key), value))
                .thenAccept(response ->
                        history.acknowledged(key, dueNanos, response.getHeader().getRevision()));
    }

    private CompletableFuture<?> read(int member, int first, int count) {
        RangeRequest request = RangeRequest.newBuilder()
                .setKey(data.key(first))
                .setRangeEnd(count == 1 ? ByteString.EMPTY : data.key(first + count))
                .build();
        long[] minRevisions = history.minRevisions(first, count);
        return balancer.send(member, true, client -> client.range(request))
                .thenAccept(response -> history.checkRead(first, minRevisions, response));
    }

    /** A failed request counts with the time until its failure, so that failing does not hide a wait. */
    private void track(CompletableFuture<?> response, long dueNanos, Window current, Histogram latency) {
        inFlight.incrementAndGet();
        var _ = response.whenComplete((_, error) -> {
            latency.recordValue(System.nanoTime() - dueNanos);
            Throwable cause = error instanceof CompletionException ? error.getCause() : error;
            if (current.restarting && cause instanceof StatusRuntimeException) {
                current.failedRequests.incrementAndGet();
            } else if (cause != null) {
                failure.compareAndSet(null, cause);
            }
            inFlight.decrementAndGet();
        });
    }

    private void await(BooleanSupplier condition, String problem) throws InterruptedException {
        long start = System.nanoTime();
        while (!condition.getAsBoolean() && failure.get() == null) {
            if (System.nanoTime() - start > Client.TIMEOUT.toNanos()) {
                throw new Check.FailedException(problem + " after " + Client.TIMEOUT.toSeconds() + " s");
            }
            Delays.waitFor(POLL_INTERVAL);
        }
        Throwable failed = failure.get();
        if (failed != null) {
            throw new IllegalStateException(failed.getMessage(), failed);
        }
    }

    /** Stops resuming watches. Their streams end with the cluster's connections. */
    @Override
    public void close() {
        closed = true;
    }

    /** A watch that moves to another member when its stream ends during a restart. */
    private final class Watcher implements StreamObserver<WatchResponse> {
        private final History.Cursor cursor = history.new Cursor();
        private final int member;
        private volatile boolean created;

        Watcher(int member) {
            this.member = member;
        }

        void open() {
            WatchRequest.Builder request = WatchRequest.newBuilder();
            request.getCreateRequestBuilder()
                    .setKey(data.prefix())
                    .setRangeEnd(Cluster.prefixEnd(data.prefix()))
                    .setStartRevision(cursor.revision() + 1)
                    .setPrevKv(true);
            WatchGrpc.newStub(balancer.pick(member).channel()).watch(this).onNext(request.build());
        }

        @Override
        public void onNext(WatchResponse response) {
            long now = System.nanoTime();
            Window current = window;
            try {
                if (response.getCanceled()) {
                    throw new Check.FailedException("a watch was canceled: " + response.getCancelReason());
                }
                created = true;
                for (Event event : response.getEventsList()) {
                    long due = History.stamp(event.getKv().getValue());
                    if (due - current.startNanos >= 0 && now - due >= 0) {
                        current.events.recordValue(now - due);
                    }
                    cursor.advance(event);
                }
            } catch (RuntimeException e) {
                failure.compareAndSet(null, e);
            }
        }

        @Override
        public void onError(Throwable error) {
            if (window.restarting && !closed) {
                Balancer.AFTER_BACKOFF.execute(this::open);
            } else {
                failure.compareAndSet(null, new IllegalStateException("a watch stream failed", error));
            }
        }

        @Override
        public void onCompleted() {
            onError(Status.UNAVAILABLE.withDescription("ended by the server").asRuntimeException());
        }
    }
}
