/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.rpc.store;

import dev.nightjar.CompactedException;
import dev.nightjar.Event;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import dev.nightjar.api.etcdserverpb.WatchGrpc;
import dev.nightjar.api.etcdserverpb.WatchProgressRequest;
import dev.nightjar.api.etcdserverpb.WatchRequest;
import dev.nightjar.api.etcdserverpb.WatchResponse;
import dev.nightjar.rpc.Backoff;
import dev.nightjar.rpc.Call;
import dev.nightjar.rpc.Errors;
import dev.nightjar.rpc.Request;
import dev.nightjar.rpc.Rpc;
import dev.nightjar.rpc.RpcException;
import io.grpc.Status;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One watcher on a stream of its own, so that HTTP/2 flow control applies to each watch separately.
 *
 * <p>Only the revisions of events and of progress responses advance the position: etcd's other headers may be ahead of
 * what it has sent. Resuming does not block, because thousands of watches may do it at once.
 */
final class WatchSource implements Source<WatchBatch> {
    private static final Logger LOG = LoggerFactory.getLogger(WatchSource.class);

    /** Keeps the position of an idle watch recent, so that it can resume after a compaction. */
    private static final long PROGRESS_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(2);

    private static final long REQUESTED_PROGRESS_ID = -1;
    private static final byte[] PROGRESS_REQUEST = WatchRequest.newBuilder()
            .setProgressRequest(WatchProgressRequest.getDefaultInstance())
            .build()
            .toByteArray();

    private final Rpc rpc;
    private final Messages messages;
    private final Watch watch;
    private final boolean resumes;
    private final @Nullable Future<?> progressTimer;
    private final Backoff backoff = new Backoff(20, 2000);

    private volatile Call call;
    private volatile Runnable listener = () -> {};
    private volatile boolean closed;

    private HistoryMark mark;
    private long nextRevision;

    /** While resuming: whether the new call is to the same history. */
    private @Nullable CompletableFuture<Boolean> resumed;

    /**
     * Creates a watcher and waits until it is registered.
     *
     * @param resumes false to fail with the stream, and to deliver the responses to {@link #requestProgress}
     */
    WatchSource(Rpc rpc, Messages messages, Watch watch, boolean resumes) {
        this.rpc = rpc;
        this.messages = messages;
        this.watch = watch;
        this.resumes = resumes;
        Rpc.Response created = rpc.call(request(watch));
        call = created.call();
        mark = HistoryMark.of(
                Rpc.parse(WatchResponse.parser(), created.message()).getHeader(), watch.range());
        nextRevision = watch.startRevision() > 0 ? watch.startRevision() : mark.revision() + 1;
        progressTimer = resumes ? rpc.threads().repeat(this::requestProgress, PROGRESS_INTERVAL_NANOS) : null;
    }

    private Request request(Watch watcher) {
        return Request.of(
                WatchGrpc.getWatchMethod(),
                messages.request(watcher),
                Request.Kind.WATCH,
                rpc.router().failsOver());
    }

    /** Returns the revision up to which all events have been polled. */
    long revision() {
        return nextRevision - 1;
    }

    /** The server ignores this while the watcher is catching up. */
    void requestProgress() {
        call.offer(PROGRESS_REQUEST);
    }

    @Override
    public void onChange(Runnable newListener) {
        listener = newListener;
        call.onChange(newListener);
    }

    @Override
    public @Nullable WatchBatch poll() {
        while (!closed) {
            if (resumed != null) {
                if (!resumed.isDone()) {
                    return null;
                }
                finishResuming(resumed);
                continue;
            }
            Status status = call.status();
            byte[] message = call.poll();
            if (message != null) {
                WatchBatch batch = accept(Rpc.parse(WatchResponse.parser(), message));
                if (batch != null) {
                    return batch;
                }
            } else if (status != null) {
                onEnd(status);
            } else {
                return null;
            }
        }
        return null;
    }

    private @Nullable WatchBatch accept(WatchResponse response) {
        if (response.getCompactRevision() > 0) {
            throw new CompactedException(Errors.COMPACTED, response.getCompactRevision());
        }
        if (response.getCanceled()) {
            onEnd(Errors.ofCancelReason(response.getCancelReason()));
            return null;
        }
        List<Event> events = messages.events(response);
        long revision = events.isEmpty()
                ? response.getHeader().getRevision()
                : events.get(events.size() - 1).revision();
        if (revision < (events.isEmpty() ? revision() : nextRevision)) {
            return null; // the member lags, or etcd registered the watcher before the revision that it reported
        }
        long first = nextRevision;
        nextRevision = revision + 1;
        if (resumes) {
            mark = mark.advance(revision, events);
            backoff.reset();
            if (response.getWatchId() == REQUESTED_PROGRESS_ID) {
                return null;
            }
        }
        return new WatchBatch(
                revision,
                events.stream().dropWhile(event -> event.revision() < first).toList());
    }

    /** An accepted stream may have lost only its token. The next one logs in again, or is rejected. */
    private void onEnd(Status status) {
        if (!resumes || !(Errors.isTransient(status) || Errors.isAuthError(status))) {
            throw Errors.of(status);
        }
        resume(status);
    }

    private void resume(Status cause) {
        call.cancel();
        rpc.threads().checkOpen();
        LOG.debug(
                "resuming the watch of \"{}\" at revision {}: {}",
                watch.range().key(),
                nextRevision,
                Errors.text(cause));
        Request request = request(watch.withStartRevision(nextRevision));
        HistoryMark expected = mark;
        CompletableFuture<Request> delayed = new CompletableFuture<>();
        resumed = delayed.thenCompose(rpc::start).thenCompose(created -> {
            call = created.call();
            call.onChange(listener);
            if (closed) {
                call.cancel();
            }
            return expected.verify(rpc, messages);
        });
        var unused = resumed.whenComplete((same, error) -> listener.run());
        rpc.threads().schedule(() -> delayed.complete(request), TimeUnit.MILLISECONDS.toNanos(backoff.nextMillis()));
    }

    private void finishResuming(CompletableFuture<Boolean> sameHistory) {
        resumed = null;
        try {
            if (!Rpc.join(sameHistory)) {
                throw new CompactedException(
                        "the cluster was restored or replaced: it lacks the history up to revision " + mark.revision(),
                        0);
            }
        } catch (RpcException e) {
            if (!Errors.isTransient(e.status())) {
                throw rpc.convert(e);
            }
            resume(e.status());
        }
    }

    @Override
    public void checkOpen() {
        Status status = call.status();
        if (status != null && !resumes) {
            throw Errors.of(status);
        }
        rpc.threads().checkOpen();
    }

    @Override
    public void setPaused(boolean paused) {
        call.setPaused(paused);
    }

    @Override
    public void close() {
        closed = true;
        call.cancel();
        if (progressTimer != null) {
            progressTimer.cancel(false);
        }
    }
}
