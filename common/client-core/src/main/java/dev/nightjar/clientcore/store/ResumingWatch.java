/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.store;

import com.google.protobuf.ByteString;
import dev.nightjar.CompactedException;
import dev.nightjar.KeyRange;
import dev.nightjar.clientcore.Backoff;
import dev.nightjar.clientcore.Call;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One watcher, whose responses have whole revisions and no gaps or duplicates. One thread at a time reads it; any thread
 * may close it.
 *
 * <p>Only the revisions of events and of progress responses advance the position: etcd's other headers may be ahead of
 * what it has sent. Resuming does not block, because thousands of watches may do it at once.
 */
public final class ResumingWatch {
    /** The watch ID of a response to a progress request. The stream also sends such requests by itself. */
    public static final long REQUESTED_PROGRESS_ID = -1;

    private static final Logger LOG = LoggerFactory.getLogger(ResumingWatch.class);
    private static final Messages NO_NAMESPACE = new Messages(ByteString.EMPTY);
    private static final ByteString ZERO = ByteString.copyFrom(new byte[1]);

    /** A watcher returns to a shared stream after this many progress responses without an event. */
    private static final int MAX_IDLE_RESPONSES = 3;

    /** Determines which failures end the watcher. */
    enum Mode {
        /** Fails with its stream, which is not shared. */
        SINGLE_STREAM,
        /**
         * Survives every transient failure. It shares a stream with others while its reader keeps up, and otherwise gets
         * one of its own, so that HTTP/2 flow control stops only this watcher.
         */
        FAILOVER,
        /**
         * Survives the loss of its stream or its token, but ends like etcdctl if the server cancels it or has no leader.
         * The stream is not shared, so the reader is woken for each progress response.
         */
        RECONNECT
    }

    private record EndedCall(Status status) implements Call {
        @Override
        public void onChange(Runnable listener) {}

        @Override
        public byte @Nullable [] poll() {
            return null;
        }

        @Override
        public boolean wasSent() {
            return true;
        }

        @Override
        public void cancel() {}
    }

    private final Rpc rpc;
    private final WatchCreateRequest wanted;
    private final Mode mode;
    private final Backoff backoff = new Backoff(20, 2000);

    private volatile @Nullable Call call;
    private volatile Runnable listener = () -> {};
    private volatile boolean closed;

    /** Null until the watcher has first been registered. */
    private @Nullable HistoryMark mark;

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

    /** Not null while a call is being opened. Yields the mark to continue with. */
    private @Nullable CompletableFuture<HistoryMark> registration;

    private ResumingWatch(Rpc rpc, WatchCreateRequest wanted, Mode mode) {
        this.rpc = rpc;
        this.wanted = wanted;
        this.mode = mode;
        shared = mode == Mode.FAILOVER;
        nextRevision = wanted.getStartRevision();
    }

    /** Creates a watcher, and waits until it is registered. Throws like {@link Rpc#call(Request)}. */
    static ResumingWatch open(Rpc rpc, WatchCreateRequest wanted, Mode mode) {
        var watch = new ResumingWatch(rpc, wanted, mode);
        while (true) {
            try {
                Rpc.Response created = rpc.await(watch.request());
                watch.call = created.call();
                watch.onRegistered(watch.firstMark(created));
                return watch;
            } catch (RpcException e) {
                if (watch.adaptTo(e.status())) {
                    continue;
                }
                if (!Errors.isResponseTooLarge(e.status())) {
                    throw rpc.convert(e);
                }
                watch.call = new EndedCall(e.status()); // the server has accepted the watcher, so poll reports this
                return watch;
            }
        }
    }

    /** Creates a watcher of the mode {@link Mode#RECONNECT} without waiting. {@link #poll} reports a rejection. */
    public static ResumingWatch start(Rpc rpc, WatchCreateRequest wanted, Runnable listener) {
        var watch = new ResumingWatch(rpc, wanted, Mode.RECONNECT);
        watch.onChange(listener);
        watch.register(0);
        return watch;
    }

    private Request request() {
        return Request.of(
                WatchGrpc.getWatchMethod(),
                WatchRequest.newBuilder()
                        .setCreateRequest(wanted.toBuilder()
                                .setStartRevision(nextRevision)
                                .setFragment(fragmented))
                        .build(),
                shared ? Request.Kind.SHARED_WATCH : Request.Kind.WATCH,
                isRemote());
    }

    private HistoryMark firstMark(Rpc.Response created) {
        return HistoryMark.of(
                Rpc.parse(WatchResponse.parser(), created.message()).getHeader(),
                KeyRange.from(Messages.bytes(wanted.getKey())));
    }

    private void onRegistered(HistoryMark current) {
        mark = current;
        if (nextRevision <= 0) {
            nextRevision = current.revision() + 1;
        }
    }

    /** Returns false while the watcher is starting or resuming, as of the last {@link #poll}. */
    public boolean isRegistered() {
        return registration == null;
    }

    /** Returns the revision up to which all events have been polled. */
    long revision() {
        return nextRevision - 1;
    }

    /** Returns the call of a watcher that {@linkplain #isRegistered is registered}. Only {@link #poll} may read it. */
    public Call call() {
        return Objects.requireNonNull(call);
    }

    /** Sets the listener to call when {@link #poll} may have a new result. It must not block. */
    void onChange(Runnable newListener) {
        listener = newListener;
        Call current = call;
        if (current != null) {
            current.onChange(newListener);
        }
    }

    /**
     * Returns the next response, or null if there is none yet. It has events, reports progress, or is the cancellation
     * with which the server has ended the watcher.
     *
     * @throws RpcException if the watcher was rejected, or its stream has ended for good
     * @throws CompactedException if the cluster now has a different history
     */
    public @Nullable WatchResponse poll() {
        while (!closed) {
            if (registration != null) {
                if (!registration.isDone()) {
                    return null;
                }
                finishRegistration(registration);
                continue;
            }
            Status status = call().status();
            byte[] message = call().poll();
            if (message != null) {
                WatchResponse response = accept(Rpc.parse(WatchResponse.parser(), message), message.length);
                if (response != null) {
                    return response;
                }
            } else if (status != null) {
                onEnd(status);
            } else {
                return null;
            }
        }
        return null;
    }

    private @Nullable WatchResponse accept(WatchResponse response, int bytes) {
        long compacted = response.getCompactRevision();
        if (compacted > 0 || response.getCanceled()) {
            Status cause = Errors.ofCancelReason(compacted > 0 ? Errors.COMPACTED : response.getCancelReason());
            // On a shared stream, the server's watcher may have started earlier than this one.
            if (compacted > 0 ? mode != Mode.FAILOVER || compacted >= nextRevision : !resumesAfter(cause)) {
                return response;
            }
            resume(cause);
            return null;
        }
        if (response.getEventsCount() == 0) {
            return incomplete.isEmpty() && onProgress(response.getHeader().getRevision()) ? response : null;
        }
        idleResponses = 0;
        List<Event> events = completeRevisions(response, bytes);
        long first = nextRevision;
        if (events.isEmpty() || revisionOf(events.get(events.size() - 1)) < first) {
            return null; // the server's watcher has started earlier than this one
        }
        advance(revisionOf(events.get(events.size() - 1)), events);
        WatchResponse.Builder whole = response.toBuilder().clearEvents().clearFragment();
        if (response.getFragment()) {
            whole.getHeaderBuilder().setRevision(revision()); // the server's covers the fragments that follow
        } else if (fragmented && revision() >= response.getHeader().getRevision()) {
            fragmented = false;
            resume(Status.OK.withDescription("the watcher no longer needs fragments"));
        }
        for (Event event : events) {
            if (revisionOf(event) >= first && endsAfter(event.getKv().getKey())) {
                whole.addEvents(event);
            }
        }
        return whole.getEventsCount() == 0 ? null : whole.build();
    }

    private static long revisionOf(Event event) {
        return event.getKv().getModRevision();
    }

    /** Behind grpc-proxy, the server's range is wider. Servers take an empty key for a zero byte. */
    private boolean endsAfter(ByteString key) {
        ByteString end = wanted.getRangeEnd();
        return end.isEmpty()
                ? key.size() <= Math.max(1, wanted.getKey().size())
                : end.equals(ZERO)
                        || ByteString.unsignedLexicographicalComparator().compare(end, key) > 0;
    }

    /** Returns false if the member lags, or events have arrived since. */
    private boolean onProgress(long revision) {
        if (revision < revision()) {
            return false;
        }
        advance(revision, List.of());
        if (mode == Mode.FAILOVER && !shared && ++idleResponses >= MAX_IDLE_RESPONSES) {
            shared = true;
            fragmented = false;
            resume(Status.OK.withDescription("the watcher has caught up"));
        }
        return true;
    }

    /** Returns the events whose revisions are complete with this response, and keeps the others. */
    private List<Event> completeRevisions(WatchResponse response, int bytes) {
        incomplete.addAll(response.getEventsList());
        long last = revisionOf(incomplete.get(incomplete.size() - 1));
        int count = response.getFragment()
                ? (int) incomplete.stream()
                        .takeWhile(event -> revisionOf(event) < last)
                        .count()
                : incomplete.size();
        incompleteBytes = (count > 0 ? 0 : incompleteBytes) + bytes;
        if (count == 0 && isRemote() && incompleteBytes > Call.MAX_WATCH_BYTES) {
            String reason = "a revision does not fit into " + Call.MAX_WATCH_BYTES + " bytes";
            throw new RpcException(Status.RESOURCE_EXHAUSTED.withDescription(reason), false);
        }
        List<Event> complete = List.copyOf(incomplete.subList(0, count));
        incomplete.subList(0, count).clear();
        return complete;
    }

    private void advance(long revision, List<Event> events) {
        nextRevision = revision + 1;
        if (mode != Mode.SINGLE_STREAM) {
            var lastPut = WatchResponse.newBuilder(); // the mark needs no other event
            for (int i = events.size() - 1; i >= 0 && lastPut.getEventsCount() == 0; i--) {
                if (events.get(i).getType() == Event.EventType.PUT) {
                    lastPut.addEventsBuilder().setKv(events.get(i).getKv());
                }
            }
            mark = Objects.requireNonNull(mark).advance(revision, NO_NAMESPACE.events(lastPut.build()));
            backoff.reset();
        }
    }

    /** An accepted stream may have lost only its token. The next one logs in again, or is rejected. */
    private boolean resumesAfter(Status status) {
        return switch (mode) {
            case SINGLE_STREAM -> false;
            case FAILOVER -> Errors.isTransient(status) || Errors.isAuthError(status);
            case RECONNECT ->
                Errors.cancelReason(status) != null
                        ? Errors.isStaleToken(status)
                        : Errors.isAuthError(status)
                                || (Errors.isTransient(status)
                                        && !Errors.NO_LEADER.equals(status.getDescription())
                                        && !Errors.NOT_FOR_LEARNERS.equals(status.getDescription()));
        };
    }

    private void onEnd(Status status) {
        if (!adaptTo(status) && !resumesAfter(status)) {
            throw new RpcException(status, false);
        }
        resume(status);
    }

    /**
     * Changes the next request if a backlog has ended the stream, which can happen even before the watcher is confirmed.
     * Returns false for any other cause, or if nothing is left to change.
     */
    private boolean adaptTo(Status status) {
        if (shared && status.equals(Errors.WATCHER_BEHIND)) {
            shared = false;
            return true;
        }
        if (!fragmented && mode != Mode.SINGLE_STREAM && Errors.isResponseTooLarge(status)) {
            fragmented = true;
            return true;
        }
        return false;
    }

    private void resume(Status cause) {
        cancelCall();
        incomplete.clear();
        incompleteBytes = 0;
        idleResponses = 0;
        rpc.threads().checkOpen();
        LOG.debug(
                "resuming the watch of \"{}\" at revision {}: {}",
                Messages.bytes(wanted.getKey()),
                nextRevision,
                Errors.text(cause));
        register(backoff.nextMillis(rpc.scheduler().random()));
    }

    private void register(long delayMillis) {
        Request request = request();
        HistoryMark expected = mark;
        CompletableFuture<Request> delayed = new CompletableFuture<>();
        registration = delayed.thenCompose(rpc::start).thenCompose(created -> {
            call = created.call();
            created.call().onChange(listener);
            if (closed) {
                cancelCall();
            }
            return expected == null ? CompletableFuture.completedFuture(firstMark(created)) : verify(expected);
        });
        var unused = registration.whenComplete((current, error) -> listener.run());
        rpc.threads().schedule(() -> delayed.complete(request), TimeUnit.MILLISECONDS.toNanos(delayMillis));
    }

    private CompletableFuture<HistoryMark> verify(HistoryMark expected) {
        return expected.verify(rpc, NO_NAMESPACE).thenApply(same -> {
            if (!same) {
                throw new CompactedException(
                        "the cluster was restored or replaced: it lacks the history up to revision "
                                + expected.revision(),
                        0);
            }
            return expected;
        });
    }

    private void finishRegistration(CompletableFuture<HistoryMark> result) {
        registration = null;
        try {
            onRegistered(Rpc.join(result));
        } catch (RpcException e) {
            if (e.getCause() instanceof CompactedException diverged) {
                throw diverged;
            }
            if (!adaptTo(e.status()) && !(Errors.isTransient(e.status()) && resumesAfter(e.status()))) {
                throw e;
            }
            resume(e.status());
        }
    }

    private boolean isRemote() {
        return mode == Mode.RECONNECT || rpc.router().failsOver();
    }

    private void cancelCall() {
        Call current = call;
        if (current != null) {
            current.cancel();
        }
    }

    public void close() {
        closed = true;
        cancelCall();
    }
}
