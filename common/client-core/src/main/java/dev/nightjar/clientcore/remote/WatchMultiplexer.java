/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.remote;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.WireFormat;
import dev.nightjar.clientcore.Call;
import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.proto.etcdserverpb.WatchCancelRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchProgressRequest;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import io.grpc.Status;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One Watch RPC, whose watchers each appear as a {@link Call}. Thread-safe; listeners never run under its lock.
 *
 * <p><b>Backpressure.</b> An exclusive stream is not read while the queue of its only watcher is full. A shared one is
 * always read, and cancels a watcher whose queue overflows.
 *
 * <p><b>The server.</b> A proxy hides its version, and may choose another member for each stream, so the stream tests it.
 * It begins with a progress request, to which only etcd before 3.4.25 and 3.5.8 responds while there is no watcher. Those
 * responses can overtake events (etcd#15220). It then chooses watch IDs, which only {@code etcd grpc-proxy} replaces. That
 * ignores progress requests, and registers watchers out of order. It also merges the watchers of a range, and then loses
 * events if one of them is catching up or was compacted, so each gets a range of its own.
 */
final class WatchMultiplexer {
    /** nginx ends a stream after 1 MiB of requests, and all watchers must fit into the next one. */
    private static final int MAX_WATCHERS = 1000;

    private static final int MAX_QUEUED_BYTES = 1 << 20;
    private static final int MESSAGE_OVERHEAD_BYTES = 24;

    /** The rest of a response for a cancelled watcher delays the others. Beyond this, a new stream is faster. */
    private static final int MAX_DISCARDED_BYTES = 16 << 20;

    /** Progress keeps the position of an idle watcher recent, so that it can resume after a compaction. */
    private static final Duration TICK = Duration.ofSeconds(2);

    private static final long NO_WATCHER = -1;
    private static final ByteString ZERO = ByteString.copyFrom(new byte[1]);
    private static final String NEEDS_PREFIX =
            "rpc error: code = PermissionDenied desc = etcdserver: permission denied;"
                    + " behind grpc-proxy, watching a key needs read permission for all keys with that"
                    + " key as their prefix";
    private static final Status RESTART = Status.UNAVAILABLE.withDescription("the watcher has to be created again");
    private static final WatchRequest PROGRESS = WatchRequest.newBuilder()
            .setProgressRequest(WatchProgressRequest.getDefaultInstance())
            .build();

    /** Every server responds to it with a rejection. Its key is a watched one, so that no denial is audited. */
    private WatchCreateRequest ping = emptyRange(ByteString.copyFromUtf8("a"));

    enum Server {
        UNKNOWN,
        CURRENT,
        OLD,
        PROXY;

        boolean reportsProgress() {
            return this == CURRENT || this == UNKNOWN;
        }
    }

    private final Map<String, String> headers;
    private final boolean shared;
    private final CallbackThreads threads;
    private final Consumer<Server> onServerKnown;
    private final RemoteCall call;
    private final Future<?> ticker;
    private final AtomicInteger pendingReads = new AtomicInteger();
    private volatile Server server = Server.UNKNOWN;

    /** Why a response was lost. Accessed only by the thread that reads. */
    private @Nullable Throwable failure;

    // Guarded by this, as is the state of the watchers.
    private final Set<Watcher> unsent = new LinkedHashSet<>();
    private final Queue<Watcher> unconfirmed = new ArrayDeque<>();
    private final Map<Long, Watcher> active = new HashMap<>();
    private long lastId;
    private long revision;
    private long discardedBytes;
    private boolean progressed = true;
    private boolean closed;

    /**
     * Opens a stream of the kind that its first watcher needs.
     *
     * @param starter starts a call with the headers
     * @param onServerKnown receives the detected kind of server
     */
    WatchMultiplexer(
            Request first,
            Map<String, String> headers,
            CallbackThreads threads,
            Function<Request, RemoteCall> starter,
            Consumer<Server> onServerKnown) {
        this.onServerKnown = onServerKnown;
        this.headers = headers;
        this.threads = threads;
        shared = first.kind() == Request.Kind.SHARED_WATCH;
        call = starter.apply(
                Request.of(WatchGrpc.getWatchMethod(), PROGRESS, Request.Kind.BIDI_STREAM, first.requireLeader())
                        .withMaxResponseBytes(Math.min(first.maxResponseBytes(), Call.MAX_WATCH_BYTES))
                        .withMaxSilence(TICK.multipliedBy(2)));
        ticker = threads.repeat(this::tick, TICK.toNanos());
    }

    /** Adds the first watcher, and starts to read. */
    Call start(Request request) {
        Watcher watcher = add(request);
        call.onChange(this::read);
        read();
        return watcher;
    }

    /** Adds a watcher to a shared stream, or returns null if it needs another stream. */
    synchronized @Nullable Call tryAdd(Request request, Map<String, String> wantedHeaders) {
        return !closed && size() < MAX_WATCHERS && headers.equals(wantedHeaders) ? add(request) : null;
    }

    synchronized boolean isClosed() {
        return closed;
    }

    private int size() {
        return unsent.size() + unconfirmed.size() + active.size();
    }

    private static WatchCreateRequest emptyRange(ByteString key) {
        return WatchCreateRequest.newBuilder().setKey(key).setRangeEnd(key).build();
    }

    private synchronized Watcher add(Request request) {
        var watcher =
                new Watcher(Rpc.parse(WatchRequest.parser(), request.message()).getCreateRequest());
        ByteString key = watcher.wanted.getKey();
        if (!key.isEmpty() && !key.equals(ZERO)) { // one zero byte would mean all keys
            ping = emptyRange(key);
        }
        unsent.add(watcher);
        sendCreates();
        return watcher;
    }

    private void sendCreates() {
        boolean ordered = server == Server.CURRENT || server == Server.OLD;
        for (var next = unsent.iterator(); next.hasNext() && (ordered || unconfirmed.isEmpty()); ) {
            Watcher watcher = next.next();
            next.remove();
            unconfirmed.add(watcher);
            watcher.sent = adapt(watcher.wanted);
            send(WatchRequest.newBuilder()
                    .setCreateRequest(watcher.sent.toBuilder().setWatchId(++lastId)));
        }
    }

    /** Returns what to ask the server for. The reader of the watcher drops the responses that it did not want. */
    private WatchCreateRequest adapt(WatchCreateRequest wanted) {
        WatchCreateRequest.Builder create = wanted.toBuilder();
        if (shared && wanted.getStartRevision() > revision) {
            create.clearStartRevision(); // one that is in the future would make etcd ignore all progress requests
        }
        if (!server.reportsProgress()) {
            create.setProgressNotify(true);
        }
        if (server == Server.PROXY) {
            create.setRangeEnd(uniqueEnd(wanted));
        }
        return create.build();
    }

    /**
     * Returns an end that no other watcher has. It is lower if possible, to stay within the user's permissions; that misses
     * only keys with a run of 64 bytes 0xff there. Otherwise it adds keys that continue with a zero byte.
     */
    private static ByteString uniqueEnd(WatchCreateRequest wanted) {
        byte[] end =
                (wanted.getRangeEnd().isEmpty() ? wanted.getKey().concat(ZERO) : wanted.getRangeEnd()).toByteArray();
        byte[] padding = new byte[64];
        if (end.length == 1 || end[end.length - 1] != 0) {
            end[end.length - 1]--; // a single zero byte means no end
            Arrays.fill(padding, (byte) 0xff);
        }
        return ByteString.copyFrom(end)
                .concat(ByteString.copyFrom(padding))
                .concat(ByteString.copyFromUtf8(UUID.randomUUID().toString()));
    }

    private void send(WatchRequest.Builder request) {
        call.offer(request.build().toByteArray());
    }

    private void cancel(long id) {
        active.remove(id);
        send(WatchRequest.newBuilder()
                .setCancelRequest(WatchCancelRequest.newBuilder().setWatchId(id)));
    }

    private void requestProgress() {
        if (server == Server.CURRENT && call.isWritable()) {
            call.offer(PROGRESS.toByteArray());
        }
    }

    /** Requests progress or sends a ping, so that a healthy stream is never silent. */
    private void tick() {
        read();
        synchronized (this) {
            // grpc-proxy never responds if its own server rejects the watcher.
            boolean stuck = server == Server.PROXY && unconfirmed.stream().anyMatch(watcher -> watcher.status != null);
            if (size() > 0 && !stuck) {
                requestProgress();
                if (!progressed && unconfirmed.isEmpty()) {
                    unsent.add(new Watcher(ping));
                    sendCreates();
                }
                progressed = false;
                return;
            }
            closed = true;
        }
        call.abort(RESTART);
    }

    private void read() {
        if (pendingReads.getAndIncrement() > 0) {
            return;
        }
        for (int reads = 1; reads > 0; reads = pendingReads.addAndGet(-reads)) {
            try {
                readAvailable();
            } catch (IOException | RuntimeException | Error e) {
                if (failure == null) {
                    failure = e;
                    pendingReads.incrementAndGet(); // the next iteration or tick fails the watchers
                }
            }
        }
    }

    private void readAvailable() throws IOException {
        while (true) {
            Status status = failure == null ? call.status() : Status.UNKNOWN.withCause(failure);
            byte[] message = failure != null || (status == null && isBlocked()) ? null : call.poll();
            if (message == null) {
                if (status != null) {
                    end(status).forEach(watcher -> watcher.listener.run());
                    ticker.cancel(false);
                    call.cancel();
                }
                return;
            }
            dispatch(message).forEach(watcher -> watcher.listener.run());
            if (discardedBytes > MAX_DISCARDED_BYTES) {
                call.abort(RESTART);
            }
        }
    }

    private synchronized boolean isBlocked() {
        return !shared && active.values().stream().anyMatch(Watcher::isFull);
    }

    /** The watcher of an oversized message is unknown, so each watcher resumes on an exclusive stream. */
    private synchronized List<Watcher> end(Status status) {
        closed = true;
        boolean tooLarge = Errors.isResponseTooLarge(status) || status.getCause() instanceof OutOfMemoryError;
        List<Watcher> watchers = Stream.of(unsent, unconfirmed, active.values())
                .flatMap(Collection::stream)
                .toList();
        watchers.forEach(watcher -> watcher.end(shared && tooLarge ? Errors.WATCHER_BEHIND : status));
        unsent.clear();
        unconfirmed.clear();
        active.clear();
        return watchers;
    }

    /** Returns the watchers that have something new. */
    private synchronized List<Watcher> dispatch(byte[] message) throws IOException {
        WatchResponse.Builder response = parseWithoutEvents(message);
        long id = response.getWatchId();
        if (response.getCreated()) {
            Watcher watcher = unconfirmed.remove();
            onCreated(watcher, response, message);
            sendCreates();
            return List.of(watcher);
        }
        if (id == NO_WATCHER && !response.getCanceled()) {
            return onProgress(response.getHeader().getRevision(), message);
        }
        Watcher watcher = active.get(id);
        if (watcher == null) {
            discardedBytes += message.length;
            return List.of();
        }
        discardedBytes = 0;
        if (shared && watcher.isFull()) {
            watcher.end(Errors.WATCHER_BEHIND);
        } else {
            watcher.enqueue(message);
            if (response.getCanceled()) {
                watcher.end(RESTART);
            }
        }
        if (watcher.status != null) {
            cancel(id); // also after a compaction, where etcd keeps the watcher
        }
        return List.of(watcher);
    }

    /** The events are left for the thread of the reader. */
    private static WatchResponse.Builder parseWithoutEvents(byte[] message) throws IOException {
        WatchResponse.Builder response = WatchResponse.newBuilder();
        CodedInputStream input = CodedInputStream.newInstance(message);
        while (!input.isAtEnd()) {
            int start = input.getTotalBytesRead();
            int tag = input.readTag();
            input.skipField(tag);
            if (WireFormat.getTagFieldNumber(tag) != WatchResponse.EVENTS_FIELD_NUMBER) {
                response.mergeFrom(message, start, input.getTotalBytesRead() - start);
            }
        }
        return response;
    }

    private void onCreated(Watcher watcher, WatchResponse.Builder response, byte[] message) {
        if (response.getCanceled()) {
            boolean widened = watcher.wanted.getRangeEnd().isEmpty()
                    && !watcher.sent.getRangeEnd().isEmpty();
            watcher.enqueue(
                    widened && response.getCancelReason().contains("permission denied")
                            ? response.setCancelReason(NEEDS_PREFIX).build().toByteArray()
                            : message);
            watcher.end(RESTART);
            return;
        }
        long id = response.getWatchId();
        if (server == Server.UNKNOWN) {
            server = id == 0 ? Server.PROXY : Server.CURRENT;
        }
        onServerKnown.accept(server);
        watcher.id = id;
        watcher.createdRevision = response.getHeader().getRevision();
        revision = Math.max(revision, watcher.createdRevision);
        if (watcher.status != null) {
            cancel(id);
        } else if (!isSufficient(watcher)) {
            cancel(id);
            unsent.add(watcher);
        } else {
            active.put(id, watcher);
            watcher.enqueue(message);
        }
    }

    /** Returns whether the request that was sent is still right, given what its response has shown. */
    private boolean isSufficient(Watcher watcher) {
        WatchCreateRequest sent = watcher.sent;
        long start = watcher.wanted.getStartRevision();
        return (sent.getStartRevision() == start || start > watcher.createdRevision)
                && (server.reportsProgress() || sent.getProgressNotify())
                && (server != Server.PROXY || !sent.getRangeEnd().equals(watcher.wanted.getRangeEnd()));
    }

    private List<Watcher> onProgress(long progressRevision, byte[] message) {
        if (server != Server.CURRENT) {
            server = Server.OLD;
            return List.of();
        }
        progressed = true;
        revision = Math.max(revision, progressRevision);
        for (Watcher watcher : active.values()) {
            // In etcd, the confirmation of a watcher can overtake a progress response that does not cover it.
            if (!shared || progressRevision > watcher.createdRevision) {
                watcher.progress = message;
            }
        }
        return shared ? List.of() : List.copyOf(active.values());
    }

    private final class Watcher implements Call {
        private final WatchCreateRequest wanted;
        private final Queue<byte[]> messages = new ArrayDeque<>(2);
        private volatile Runnable listener = () -> {};
        private volatile @Nullable Status status;
        private WatchCreateRequest sent;
        private long id = NO_WATCHER;
        private long createdRevision;
        private long queuedBytes;

        /** The latest progress response. An idle watcher needs it only when it resumes, so it is not woken for it. */
        private byte @Nullable [] progress;

        Watcher(WatchCreateRequest wanted) {
            this.wanted = wanted;
            sent = wanted;
        }

        boolean isFull() {
            return queuedBytes >= MAX_QUEUED_BYTES;
        }

        void enqueue(byte[] message) {
            messages.add(message);
            queuedBytes += message.length + MESSAGE_OVERHEAD_BYTES;
        }

        void end(Status reason) {
            if (status == null) {
                status = reason;
            }
        }

        @Override
        public void onChange(Runnable newListener) {
            listener = newListener;
        }

        @Override
        public byte @Nullable [] poll() {
            synchronized (WatchMultiplexer.this) {
                byte[] message = messages.poll();
                if (message == null) {
                    message = progress;
                    progress = null;
                    return message;
                }
                boolean wasFull = isFull();
                queuedBytes -= message.length + MESSAGE_OVERHEAD_BYTES;
                if (!shared && wasFull && !isFull()) {
                    threads.execute(WatchMultiplexer.this::read);
                }
                return message;
            }
        }

        @Override
        public @Nullable Status status() {
            return status;
        }

        @Override
        public boolean wasSent() {
            return call.wasSent();
        }

        @Override
        public boolean reportsProgress() {
            return server.reportsProgress();
        }

        @Override
        public void requestProgress() {
            WatchMultiplexer.this.requestProgress();
        }

        @Override
        public void cancel() {
            synchronized (WatchMultiplexer.this) {
                end(Status.CANCELLED);
                unsent.remove(this);
                if (shared && equals(active.get(id))) {
                    WatchMultiplexer.this.cancel(id);
                }
            }
            if (!shared) {
                call.cancel();
            }
        }
    }
}
