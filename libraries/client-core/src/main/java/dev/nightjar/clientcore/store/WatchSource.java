/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.store;

import dev.nightjar.CompactedException;
import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import dev.nightjar.clientcore.Backoff;
import dev.nightjar.clientcore.Call;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.clientcore.Selection;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One watcher. It shares a stream with others while its reader keeps up, and otherwise gets one of its own, so that HTTP/2
 * flow control stops only this watcher.
 *
 * <p>Only the revisions of events and of progress responses advance the position: etcd's other headers may be ahead of
 * what it has sent. Resuming does not block, because thousands of watches may do it at once.
 */
final class WatchSource implements Source<WatchBatch> {
    private static final Logger LOG = LoggerFactory.getLogger(WatchSource.class);
    private static final long REQUESTED_PROGRESS_ID = -1;

    /** A watcher returns to a shared stream after this many progress responses without an event. */
    private static final int MAX_IDLE_RESPONSES = 3;

    private final Rpc rpc;
    private final Messages messages;
    private final Watch watch;
    private final boolean resumes;
    private final Backoff backoff = new Backoff(20, 2000);

    private volatile Call call;
    private volatile Runnable listener = () -> {};
    private volatile boolean closed;

    private HistoryMark mark;
    private long nextRevision;
    private boolean shared;
    private int idleResponses;

    /**
     * Whether to request fragments. Set only after a backlog has arrived as one oversized response, because etcd builds
     * fragments in quadratic time.
     */
    private boolean fragmented;

    /** The events of a revision that continues in the next fragment. */
    private final List<Event> incomplete = new ArrayList<>();

    private long incompleteBytes;

    /** While resuming: whether the new call is to the same history. */
    private @Nullable CompletableFuture<Boolean> resumed;

    /**
     * Creates a watcher and waits until it is registered.
     *
     * @param resumes false to fail with the stream, which is then not shared, and to deliver all progress responses
     */
    WatchSource(Rpc rpc, Messages messages, Watch watch, boolean resumes) {
        this.rpc = rpc;
        this.messages = messages;
        this.watch = watch;
        this.resumes = resumes;
        shared = resumes;
        Rpc.Response created = rpc.call(request(watch));
        call = created.call();
        mark = HistoryMark.of(
                Rpc.parse(WatchResponse.parser(), created.message()).getHeader(), watch.range());
        nextRevision = watch.startRevision() > 0 ? watch.startRevision() : mark.revision() + 1;
    }

    private Request request(Watch watcher) {
        WatchRequest.Builder request = messages.request(watcher).toBuilder();
        request.getCreateRequestBuilder().setFragment(fragmented);
        return Request.of(
                WatchGrpc.getWatchMethod(),
                request.build(),
                shared ? Request.Kind.SHARED_WATCH : Request.Kind.WATCH,
                rpc.router().failsOver());
    }

    /** Returns the revision up to which all events have been polled. */
    long revision() {
        return nextRevision - 1;
    }

    /** The server ignores this while the watcher is catching up. */
    void requestProgress() {
        call.requestProgress();
    }

    boolean reportsProgress() {
        return call.reportsProgress();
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
                WatchBatch batch = accept(Rpc.parse(WatchResponse.parser(), message), message.length);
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

    private @Nullable WatchBatch accept(WatchResponse response, int bytes) {
        long compacted = response.getCompactRevision();
        if (compacted >= nextRevision || (compacted > 0 && !resumes)) {
            throw new CompactedException(Errors.COMPACTED, compacted);
        }
        if (compacted > 0) { // the server's watcher may have started earlier than this one
            resume(Errors.ofCancelReason(Errors.COMPACTED));
            return null;
        }
        if (response.getCanceled()) {
            onEnd(Errors.ofCancelReason(response.getCancelReason()));
            return null;
        }
        if (response.getEventsCount() == 0) {
            return incomplete.isEmpty() ? onProgress(response) : null;
        }
        idleResponses = 0;
        List<Event> events = completeRevisions(response, bytes);
        long first = nextRevision;
        if (events.isEmpty() || events.get(events.size() - 1).revision() < first) {
            return null; // the server's watcher has started earlier than this one
        }
        advance(events.get(events.size() - 1).revision(), events);
        if (fragmented
                && !response.getFragment()
                && revision() >= response.getHeader().getRevision()) {
            fragmented = false;
            resume(Status.OK.withDescription("the watcher no longer needs fragments"));
        }
        var range = new KeyRange(
                KeyRange.from(watch.range().key()).key(), watch.range().end());
        List<Event> wanted = events.stream()
                .filter(event -> event.revision() >= first && Selection.endsAfter(range, event.key()))
                .toList();
        return wanted.isEmpty() ? null : new WatchBatch(revision(), wanted);
    }

    private @Nullable WatchBatch onProgress(WatchResponse response) {
        long revision = response.getHeader().getRevision();
        if (revision < revision()) {
            return null; // the member lags, or events have arrived since
        }
        advance(revision, List.of());
        if (resumes && !shared && ++idleResponses >= MAX_IDLE_RESPONSES) {
            shared = true;
            fragmented = false;
            resume(Status.OK.withDescription("the watcher has caught up"));
        }
        boolean wanted = !resumes || (watch.progress() && response.getWatchId() != REQUESTED_PROGRESS_ID);
        return wanted ? new WatchBatch(revision, List.of()) : null;
    }

    /** Returns the events whose revisions are complete with this response, and keeps the others. */
    private List<Event> completeRevisions(WatchResponse response, int bytes) {
        incomplete.addAll(messages.events(response));
        long last = incomplete.get(incomplete.size() - 1).revision();
        int count = response.getFragment()
                ? (int) incomplete.stream()
                        .takeWhile(event -> event.revision() < last)
                        .count()
                : incomplete.size();
        incompleteBytes = (count > 0 ? 0 : incompleteBytes) + bytes;
        if (count == 0 && rpc.router().failsOver() && incompleteBytes > Call.MAX_WATCH_BYTES) {
            throw tooLarge("more than " + Call.MAX_WATCH_BYTES + " bytes");
        }
        List<Event> complete = List.copyOf(incomplete.subList(0, count));
        incomplete.subList(0, count).clear();
        return complete;
    }

    private void advance(long revision, List<Event> events) {
        nextRevision = revision + 1;
        if (resumes) {
            mark = mark.advance(revision, events);
            backoff.reset();
        }
    }

    /** The remedy is the same as after a compaction. */
    private CompactedException tooLarge(String reason) {
        return new CompactedException(
                "the events from revision " + nextRevision + " on arrive at once, and are too much for the heap ("
                        + reason + "); read the keys again",
                0);
    }

    /** An accepted stream may have lost only its token. The next one logs in again, or is rejected. */
    private void onEnd(Status status) {
        if (Errors.isResponseTooLarge(status)) {
            if (fragmented || !resumes) {
                throw tooLarge(Errors.text(status));
            }
            fragmented = true;
        } else if (!resumes || !(Errors.isTransient(status) || Errors.isAuthError(status))) {
            throw Errors.of(status);
        }
        shared &= !status.equals(Errors.WATCHER_BEHIND);
        resume(status);
    }

    private void resume(Status cause) {
        call.cancel();
        incomplete.clear();
        incompleteBytes = 0;
        idleResponses = 0;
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
        long delayMillis = backoff.nextMillis(rpc.scheduler().random());
        rpc.threads().schedule(() -> delayed.complete(request), TimeUnit.MILLISECONDS.toNanos(delayMillis));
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
        if (status != null && !resumes && !Errors.isResponseTooLarge(status)) {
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
    }
}
