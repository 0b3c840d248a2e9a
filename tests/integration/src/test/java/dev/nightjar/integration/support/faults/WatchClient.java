/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import dev.nightjar.integration.support.check.StreamLog;
import dev.nightjar.integration.support.check.WatchLog;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A client with several watches on one stream. It randomly reads fast or slowly, cancels and resumes watches, requests
 * progress, and reconnects when the stream ends. All responses are recorded. Runs on its own thread.
 */
public final class WatchClient implements Runnable {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

    /** Default time to catch up with the last revision after writes have stopped. */
    private static final Duration DRAIN_TIMEOUT = Duration.ofMinutes(3);

    /** A logical watch that outlives cancellations and reconnects. */
    private static final class Subscription {
        private final WatchCreateRequest template;
        private long nextRevision;
        private @Nullable WatchLog log;
        private long id = -1;
        private boolean canceling;

        Subscription(WatchCreateRequest template) {
            this.template = template;
        }

        WatchCreateRequest request() {
            return template.toBuilder().setStartRevision(nextRevision).build();
        }
    }

    private final List<String> endpoints;
    private final RandomGenerator random;
    private final List<Subscription> subscriptions = new ArrayList<>();
    private final List<StreamLog> streams = new ArrayList<>();
    /** Guarded by this. */
    private boolean serverUp = true;
    /** The revision that every watch must reach before the client finishes, or 0 until {@link #finish} is called. */
    private final AtomicLong lastRevision = new AtomicLong();
    /** The {@link System#nanoTime} by which the watches must reach {@link #lastRevision}. */
    private volatile long drainDeadlineNanos;

    /** The highest revision that all of this client's watches have reached. */
    private final AtomicLong knownRevision = new AtomicLong();

    private final AtomicBoolean aborted = new AtomicBoolean();
    private boolean witness;
    private boolean requestsProgress;

    /** @param endpoints the servers to choose from at random for each new stream */
    public WatchClient(List<String> endpoints, RandomGenerator random, List<WatchCreateRequest> watches) {
        this.endpoints = endpoints;
        this.random = random;
        watches.forEach(watch -> subscriptions.add(new Subscription(watch)));
    }

    /** Disables slow reads and cancellations, so that the client can serve as the reference for the history. */
    public WatchClient asWitness() {
        witness = true;
        return this;
    }

    /**
     * Enables progress requests: occasional ones while running, and continuous ones while finishing. Without them, the
     * watches depend on periodic progress notifications.
     */
    public WatchClient withProgressRequests() {
        requestsProgress = true;
        return this;
    }

    public synchronized void setServerUp(boolean up) {
        serverUp = up;
        notifyAll();
    }

    /** Sets the last revision. The client exits once all its watches have reached it, and fails if they do not. */
    public void finish(long revision) {
        finish(revision, DRAIN_TIMEOUT);
    }

    /** Like {@link #finish(long)}, with a timeout that spans all reconnects. */
    void finish(long revision, Duration timeout) {
        drainDeadlineNanos = System.nanoTime() + timeout.toNanos();
        lastRevision.set(revision);
    }

    /** Stops the client without draining its stream. */
    public synchronized void abort() {
        aborted.set(true);
        notifyAll();
    }

    public long knownRevision() {
        return knownRevision.get();
    }

    /** Returns one log per stream. Call only after the client's thread has finished. */
    public List<StreamLog> streams() {
        return List.copyOf(streams);
    }

    @Override
    public void run() {
        while (!isDone()) {
            awaitServerUp();
            try (ApiClient api = new ApiClient(endpoints.get(random.nextInt(endpoints.size())))) {
                runStream(api);
            }
        }
    }

    /** Waits until the server is up or the client is aborted. */
    private synchronized void awaitServerUp() {
        try {
            while (!serverUp && !aborted.get()) {
                wait();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError("interrupted while waiting for the server", e);
        }
    }

    /** @throws AssertionError if the timeout of {@link #finish} has expired */
    private boolean isDone() {
        if (aborted.get()) {
            return true;
        }
        long last = lastRevision.get();
        if (last == 0) {
            return false;
        }
        boolean caughtUp = subscriptions.stream().allMatch(s -> s.nextRevision > last);
        if (!caughtUp && System.nanoTime() - drainDeadlineNanos > 0) {
            throw new AssertionError("watches on %s did not catch up in time; reached revisions %s of %d"
                    .formatted(
                            endpoints,
                            subscriptions.stream().map(s -> s.nextRevision - 1).toList(),
                            last));
        }
        return caughtUp;
    }

    private void runStream(ApiClient api) {
        boolean slow = !witness && random.nextInt(2) == 0;
        StreamLog stream = new StreamLog();
        streams.add(stream);
        try (WatchCall call = slow ? WatchCall.openUnread(api) : WatchCall.open(api)) {
            subscriptions.forEach(subscription -> create(call, stream, subscription));
            Reader reader = new Reader(call, stream, slow);
            while (!isDone() && !call.hasEnded() && reader.step()) {
                knownRevision.set(subscriptions.stream()
                        .mapToLong(s -> s.nextRevision - 1)
                        .min()
                        .orElse(0));
            }
        }
        subscriptions.forEach(WatchClient::detach);
    }

    private static void create(WatchCall call, StreamLog stream, Subscription subscription) {
        WatchCreateRequest request = subscription.request();
        subscription.log = null;
        subscription.id = -1;
        subscription.canceling = false;
        stream.onCreateRequest(request);
        call.create(request.toBuilder());
    }

    private static void detach(Subscription subscription) {
        subscription.log = null;
        subscription.id = -1;
    }

    private final class Reader {
        private final WatchCall call;
        private final StreamLog stream;
        private boolean slow;

        Reader(WatchCall call, StreamLog stream, boolean slow) {
            this.call = call;
            this.stream = stream;
            this.slow = slow;
        }

        /** Takes random actions and polls for one response. Returns false to drop the stream. */
        boolean step() {
            boolean finishing = lastRevision.get() > 0;
            if (slow && (finishing || random.nextInt(20) == 0)) {
                call.read(finishing ? Integer.MAX_VALUE : 1 + random.nextInt(30));
                slow = !finishing;
            }
            if (requestsProgress && (finishing || random.nextInt(10) == 0)) {
                call.requestProgress();
            }
            if (!witness && !finishing) {
                int roll = random.nextInt(400);
                if (roll == 0) {
                    return false;
                }
                if (roll < 4) {
                    cancelRandomWatch();
                }
            }
            Optional<WatchResponse> response =
                    call.poll(finishing || !slow ? POLL_INTERVAL : POLL_INTERVAL.dividedBy(10));
            response.ifPresent(this::accept);
            return true;
        }

        private void cancelRandomWatch() {
            Subscription chosen = subscriptions.get(random.nextInt(subscriptions.size()));
            if (chosen.id >= 0 && !chosen.canceling) {
                chosen.canceling = true;
                stream.onCancelRequest(chosen.id);
                call.cancel(chosen.id);
            }
        }

        private void accept(WatchResponse response) {
            stream.accept(response);
            if (response.getCreated()) {
                if (response.getCanceled()) {
                    throw new AssertionError("watch rejected: " + response);
                }
                Subscription created = subscriptions.stream()
                        .filter(subscription -> subscription.id < 0)
                        .findFirst()
                        .orElseThrow();
                created.id = response.getWatchId();
                created.log = stream.watch(response.getWatchId()).orElseThrow();
            }
            for (Subscription subscription : subscriptions) {
                WatchLog log = subscription.log;
                if (log != null) {
                    subscription.nextRevision = log.lastKnownRevision() + 1;
                    if (log.isCanceled()) {
                        if (response.getCompactRevision() != 0) {
                            stream.onCancelRequest(subscription.id);
                            call.cancel(subscription.id);
                        }
                        subscription.nextRevision = Math.max(subscription.nextRevision, response.getCompactRevision());
                        create(call, stream, subscription);
                    }
                }
            }
        }
    }
}
