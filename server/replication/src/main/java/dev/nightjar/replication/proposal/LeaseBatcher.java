/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import dev.nightjar.base.Supervisor;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.lease.Lessor;
import io.netty.channel.EventLoop;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.IntToLongFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the lease requests of one event loop to the leader in batches, and repeats them until they have a result or
 * time out. Confined to that event loop. Callers limit the number of their requests by charging memory for each.
 *
 * <p>The requests that arrive while a batch is in flight form the next batch, which is sent when the response arrives
 * or after an interval. A request that the leader cannot serve yet leaves its batch, so that it does not delay the
 * other requests.
 */
public final class LeaseBatcher {
    private static final Logger LOG = LoggerFactory.getLogger(LeaseBatcher.class);

    static final int MAX_BATCH_LEASES = 1000;

    /** The limit on batches in flight. It is enough even if a round trip and a barrier together take a second. */
    static final int MAX_BATCHES = 10;

    /** How often a batch without a response is sent again to the members that may be the leader. */
    static final long INTERVAL_MILLIS = 100;

    private static final long MAX_BACKOFF_MILLIS = 500;

    /** Receives the outcome of one request. */
    @FunctionalInterface
    public interface Callback {
        /**
         * @param seconds the leader's result, or {@link Lessor#NOT_FOUND}
         * @param error null on success
         */
        void onComplete(long seconds, @Nullable ApiError error);
    }

    @FunctionalInterface
    interface Sender {
        /** Completes with a result for each lease, or with none if the member does not lead or cannot be reached. */
        CompletableFuture<long[]> send(MemberId member, long[] leases);
    }

    @FunctionalInterface
    interface Candidates {
        /** Returns the members that may be the leader. */
        Collection<MemberId> get(boolean overdue);
    }

    private record Request(long lease, long startNanos, Callback callback) {}

    private static final class Batch {
        final List<Request> requests = new ArrayList<>();

        /**
         * The members whose response is awaited. A response is accepted however late it arrives, as long as the batch
         * is in flight.
         */
        final Set<MemberId> asked = new HashSet<>();

        @Nullable
        Future<?> timer;
    }

    private final Sender sender;
    private final Candidates candidates;
    private final EventLoop eventLoop;
    private final Proposer.Timeouts timeouts;
    private final ArrayDeque<Request> waiting = new ArrayDeque<>();
    private final List<Batch> inFlight = new ArrayList<>();
    private boolean sendScheduled;

    LeaseBatcher(Sender sender, Candidates candidates, EventLoop eventLoop, Proposer.Timeouts timeouts) {
        this.sender = sender;
        this.candidates = candidates;
        this.eventLoop = eventLoop;
        this.timeouts = timeouts;
    }

    /** Calls back on the event loop, never before this method returns. */
    public void submit(long lease, Callback callback) {
        enqueue(new Request(lease, eventLoop.ticker().nanoTime(), callback));
    }

    private void enqueue(Request request) {
        waiting.add(request);
        if (!sendScheduled && (inFlight.isEmpty() || waiting.size() % MAX_BATCH_LEASES == 0)) {
            sendScheduled = true;
            eventLoop.execute(() -> {
                sendScheduled = false;
                sendWaiting();
            });
        }
    }

    private void sendWaiting() {
        while (!waiting.isEmpty() && inFlight.size() < MAX_BATCHES) {
            Batch batch = new Batch();
            while (!waiting.isEmpty() && batch.requests.size() < MAX_BATCH_LEASES) {
                batch.requests.add(waiting.remove());
            }
            inFlight.add(batch);
            batch.timer = eventLoop.scheduleWithFixedDelay(
                    () -> onInterval(batch), INTERVAL_MILLIS, INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
            send(batch, false);
        }
    }

    private void send(Batch batch, boolean overdue) {
        long[] leases = batch.requests.stream().mapToLong(Request::lease).toArray();
        for (MemberId member : candidates.get(overdue)) {
            if (batch.asked.add(member)) {
                Supervisor.observe(sender.send(member, leases)
                        .thenAcceptAsync(results -> onResponse(batch, member, results), eventLoop));
            }
        }
    }

    private void onInterval(Batch batch) {
        long ageMillis = ageMillis(batch.requests.getFirst());
        if (ageMillis >= timeouts.request().toMillis()) {
            finish(batch, _ -> Lessor.RETRY);
        } else {
            send(batch, ageMillis >= timeouts.election().toMillis());
            if (batch.equals(inFlight.getLast())) {
                sendWaiting();
            }
        }
    }

    private void onResponse(Batch batch, MemberId member, long[] results) {
        batch.asked.remove(member);
        if (results.length > 0 && inFlight.contains(batch)) {
            finish(batch, i -> results[i]);
        }
    }

    private void finish(Batch batch, IntToLongFunction results) {
        inFlight.remove(batch);
        Objects.requireNonNull(batch.timer).cancel(false);
        for (int i = 0; i < batch.requests.size(); i++) {
            long result = results.applyAsLong(i);
            if (result == Lessor.RETRY) {
                retry(batch.requests.get(i));
            } else {
                complete(batch.requests.get(i), result, null);
            }
        }
        sendWaiting();
    }

    /** Backs off by half of the request's age, because the entry that it waits for usually takes a single disk write. */
    private void retry(Request request) {
        long ageMillis = ageMillis(request);
        if (ageMillis >= timeouts.request().toMillis()) {
            complete(request, Lessor.NOT_FOUND, ApiError.TIMEOUT);
        } else {
            var _ = eventLoop.schedule(
                    () -> enqueue(request), Math.clamp(ageMillis / 2, 1, MAX_BACKOFF_MILLIS), TimeUnit.MILLISECONDS);
        }
    }

    private long ageMillis(Request request) {
        return TimeUnit.NANOSECONDS.toMillis(eventLoop.ticker().nanoTime() - request.startNanos());
    }

    private static void complete(Request request, long seconds, @Nullable ApiError error) {
        try {
            request.callback().onComplete(seconds, error);
        } catch (RuntimeException e) {
            LOG.atError().setCause(e).log("failed to respond to a lease request");
        }
    }
}
