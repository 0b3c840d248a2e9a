/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.watch;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.base.Supervisor;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.replication.admission.RetentionLimiter.Registration;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.Authorization.Permit;
import dev.nightjar.services.ProtoEncoding;
import dev.nightjar.services.RequestObserver;
import dev.nightjar.services.Statuses;
import dev.nightjar.services.watch.WatchEncoder.Flags;
import dev.nightjar.services.watch.WatchEncoder.ResponseBuffer;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.state.auth.Access;
import dev.nightjar.state.auth.AuthView;
import dev.nightjar.state.auth.RequestPermissions;
import dev.nightjar.watch.WatchShard;
import dev.nightjar.watch.WatchSink;
import dev.nightjar.watch.WatchStream;
import dev.nightjar.watch.WatcherMemory;
import dev.nightjar.watch.model.EventBatch;
import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatchOptions;
import dev.nightjar.watch.stats.ClientInfo;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.TimeSlicedQueue;
import dev.nightjar.wire.memory.StreamReservation.Admission;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves one Watch stream, like etcd's {@code serverWatchStream}. Confined to the call's event loop, as is its
 * {@link WatchShard}.
 *
 * <p>etcd's two goroutines are two sets of callbacks here. The <em>receive path</em> ({@code recvLoop}) is the
 * {@link RawCall.Listener}: it authorizes create, cancel and progress requests and passes them to the
 * {@link WatchStream}. The <em>send path</em> ({@code sendLoop}) is the {@link WatchSink}: it encodes all responses of
 * a dispatch round into one buffer and sends that to the call.
 *
 * <p>While the call is not {@linkplain #isWritable writable}, the shard holds events back. Requests are still
 * served, up to a limit, so that their responses cannot accumulate either.
 *
 * <p>The caller's {@link Permit} is checked before each response with events. If the caller is no longer a valid user,
 * the stream ends. A watcher whose keys the user may no longer read is <em>revoked</em>: the client is sent its
 * cancellation at once, and its other responses are dropped until a later task has removed it from the shard, which is
 * not reentrant.
 */
final class ServerWatchStream implements RawCall.Listener, WatchSink, WatcherMemory {
    /**
     * How many requests are served while the client is not reading responses. This is the size of etcd's channel for
     * control responses.
     */
    static final int MAX_REQUESTS_WHILE_BLOCKED = 128;

    /** Further requests wait for a time slice, so that clients that create many watchers do not delay other calls. */
    static final int REQUESTS_PER_TIME_SLICE = 32;

    private static final TimeSlicedQueue TIME_SLICES = new TimeSlicedQueue();

    /** The buffer is flushed at this size, while it is still in the CPU cache. */
    private static final int FLUSH_BYTES = 32 * 1024;

    /** Approximate size of one chunk of a large response, including a value of the default maximum size. */
    private static final int CHUNK_BYTES = 2 << 20;

    private static final Flags REVOKED = Flags.revoked(Statuses.text(ApiError.PERMISSION_DENIED));

    private static final Logger LOG = LoggerFactory.getLogger(ServerWatchStream.class);

    private final RawCall call;
    private final WatchEncoder encoder;
    private final WatchStream stream;
    private final Registration registration;
    private final RequestObserver observer;
    private final Authorization authorization;
    private final ResponseBuffer.Pool buffers;
    private @Nullable ResponseBuffer out;
    private @Nullable ChunkedEvents chunked;

    /** The call's meter for the next chunked response; null if it needs none. */
    private @Nullable Consumer<ByteBuf> meter;

    /** Responses for other watchers, such as cancellations, that wait for the end of a chunked response. */
    private final ArrayDeque<Responses> deferredResponses = new ArrayDeque<>(0);

    /** Null until a watcher has been admitted. */
    private @Nullable Permit permit;

    private Set<Long> revoked = Set.of();

    /** Whether the next events continue a response, which no cancellation may interrupt. */
    private boolean betweenFragments;

    private boolean closed;
    private int requestsWhileBlocked;

    private int requestsBeforeYield = REQUESTS_PER_TIME_SLICE;

    /** Whether waiting requests are being served, whose responses share one flush. */
    private boolean inTimeSlice;

    /**
     * A response that is being sent in chunks, each a fragment or a part of one message. Nothing else is sent
     * meanwhile.
     *
     * @param permitted false if the chunks are dropped
     */
    private record ChunkedEvents(
            long watchId, long revision, boolean fragment, int eventBytes, boolean permitted, boolean started) {
        ChunkedEvents asStarted() {
            return new ChunkedEvents(watchId, revision, fragment, eventBytes, permitted, true);
        }
    }

    /** Complete framed messages. */
    private record Responses(ByteBuf bytes, int messages) {}

    /** @param buffers the pool of the call's event loop */
    ServerWatchStream(
            RawCall call,
            WatchEncoder encoder,
            ResponseBuffer.Pool buffers,
            WatchShard shard,
            RequestObserver observer,
            Authorization authorization) {
        this.call = call;
        this.buffers = buffers;
        this.encoder = encoder;
        this.observer = observer;
        this.authorization = authorization;
        this.stream = shard.openStream(this, this);
        // Unavailable makes clients reconnect.
        this.registration = authorization.limitRetention(
                stream::retention,
                () -> finish(
                        Status.UNAVAILABLE.withDescription("etcdserver: a large watch response was read too slowly")));
        registration.markNotResumable(); // the revision may have been compacted since the response began
    }

    // Receive path (etcd's recvLoop)

    @Override
    public void onMessage(ByteBuf message) {
        WatchRequest request;
        try {
            request = ProtoParser.parseRequest(WatchRequest.parser(), message.nioBuffer());
        } catch (InvalidProtocolBufferException e) {
            observer.onWatchRequestFailed();
            finish(Statuses.malformed(e));
            return;
        }
        removeRevoked(); // the client may use their IDs again
        switch (request.getRequestUnionCase()) {
            case CREATE_REQUEST -> create(request.getCreateRequest());
            case CANCEL_REQUEST -> stream.cancel(request.getCancelRequest().getWatchId());
            case PROGRESS_REQUEST -> stream.requestProgress();
            case REQUESTUNION_NOT_SET -> LOG.debug("ignored an empty watch request");
        }
        endRequest();
        if (chunked != null || !call.isWritable()) {
            requestsWhileBlocked++;
        }
        if (--requestsBeforeYield == 0) {
            awaitTimeSlice();
        }
        if (!acceptsRequests()) {
            call.setAutoRead(false);
        }
    }

    @Override
    public void endRequest() {
        if (!inTimeSlice) {
            flush();
        }
    }

    private void awaitTimeSlice() {
        if (call.memory().isLow()) {
            requestsBeforeYield = REQUESTS_PER_TIME_SLICE; // the call would fail if its waiting requests did not fit
        } else {
            TIME_SLICES.submit(call.eventLoop(), this::runTimeSlice);
        }
    }

    private void runTimeSlice() {
        if (closed) {
            return;
        }
        requestsBeforeYield = REQUESTS_PER_TIME_SLICE;
        inTimeSlice = true;
        try {
            call.setAutoRead(acceptsRequests());
            flush();
        } catch (RuntimeException | Error e) {
            Supervisor.reportIfFatal(e);
            fail(e);
        } finally {
            inTimeSlice = false;
        }
    }

    private boolean acceptsRequests() {
        return requestsWhileBlocked < MAX_REQUESTS_WHILE_BLOCKED && requestsBeforeYield > 0;
    }

    private void resumeRequests() {
        requestsWhileBlocked = 0;
        call.setAutoRead(acceptsRequests());
    }

    private void create(WatchCreateRequest request) {
        byte[] key = request.getKey().toByteArray();
        byte[] rangeEnd = request.getRangeEnd().toByteArray();
        ApiError denied = authorization.check(
                permissions -> permissions.view().checkKeys(permissions.caller(), Access.READ, key, rangeEnd));
        if (denied == null) {
            create(new WatchCreate(
                    key, rangeEnd, request.getStartRevision(), request.getWatchId(), toOptions(request)));
        } else if (!authorization.retryAfterBarrier()) {
            authorization.onDenied(denied);
            stream.reject(Statuses.text(denied));
        }
    }

    private void create(WatchCreate request) {
        Admission admission = authorization.admitWatcher(WatcherMemory.bytesOf(request.keys()));
        if (admission == Admission.GRANTED) {
            if (permit == null && !closed) {
                permit = authorization.permit(this::revokeUnreadable, this::checkPermit);
            }
            stream.create(request);
            if (permit != null) {
                permit.onExtended();
            }
        } else if (admission == Admission.REFUSED && stream.isEmpty()) {
            finish(Statuses.status(ApiError.NO_MEMORY_FOR_STREAM)); // unlike a rejection, this makes clients retry
        } else if (admission == Admission.REFUSED) {
            stream.reject(ApiError.NO_MEMORY_FOR_STREAM.text());
        }
    }

    @Override
    public void addWatchers(long bytes) {
        call.memory().stream().add(bytes);
    }

    @Override
    public boolean tryAddQueued(long bytes, boolean optional) {
        return call.memory().tryAddCache(bytes, optional);
    }

    @Override
    public void onHalfClose() {
        // As in etcd, the watchers stay until the client cancels the call or disconnects.
    }

    @Override
    public void onCancel(Status status) {
        boolean byClient =
                status.getCode() == Status.Code.CANCELLED || status.getCode() == Status.Code.DEADLINE_EXCEEDED;
        if (!byClient) {
            observer.onWatchRequestFailed();
        }
        close();
    }

    @Override
    public void onWritable() {
        if (chunked == null) {
            resumeRequests();
        }
        stream.onWritable();
        flush();
    }

    private void finish(Status status) {
        close();
        call.finish(status);
    }

    private void close() {
        closed = true;
        if (permit != null) {
            permit.close();
        }
        registration.close();
        stream.close();
        chunked = null;
        deferredResponses.forEach(responses -> responses.bytes().release());
        deferredResponses.clear();
        if (out != null) {
            buffers.release(out);
            out = null;
        }
    }

    private static WatchOptions toOptions(WatchCreateRequest request) {
        boolean noPut = request.getFiltersList().contains(WatchCreateRequest.FilterType.NOPUT);
        boolean noDelete = request.getFiltersList().contains(WatchCreateRequest.FilterType.NODELETE);
        return new WatchOptions(
                request.getProgressNotify(), noPut, noDelete, request.getPrevKv(), request.getFragment());
    }

    // Permissions

    private void checkPermit() {
        ApiError denied = permit == null || closed ? null : permit.check();
        if (denied != null) {
            finish(authorization.status(denied));
        }
    }

    /** Returns whether responses for a watcher may be sent, as of the last {@link #checkPermit}. */
    private boolean isPermitted(long watchId) {
        return !closed && (revoked.isEmpty() || !revoked.contains(watchId));
    }

    /** Returns null, because the stream itself stays open. */
    private @Nullable ApiError revokeUnreadable(RequestPermissions permissions) {
        AuthView view = permissions.view();
        if (view.checkRoot(permissions.caller()) == null) {
            return null;
        }
        List<Long> unreadable = stream.findWatchers(keys -> keys.scope().ranges().stream()
                .anyMatch(range ->
                        view.checkKeys(permissions.caller(), Access.READ, range.key(), range.rangeEnd()) != null));
        if (!unreadable.isEmpty()) {
            revoked = new HashSet<>(revoked);
            for (long watchId : unreadable) {
                if (revoked.add(watchId)) {
                    // Without a revision, which would promise the events up to it.
                    encoder.writeControl(buffer(), watchId, 0, REVOKED);
                }
            }
            authorization.onDenied(ApiError.PERMISSION_DENIED);
            call.eventLoop().execute(this::removeRevoked);
        }
        return null;
    }

    private void removeRevoked() {
        if (!revoked.isEmpty()) {
            for (long watchId : List.copyOf(revoked)) {
                stream.cancel(watchId);
                revoked.remove(watchId);
            }
            flush();
        }
    }

    // Send path (etcd's sendLoop)

    /**
     * Called for every watcher, so it avoids querying the call, whose writability cannot change until the next flush.
     */
    @Override
    public boolean isWritable() {
        ResponseBuffer current = out;
        return chunked == null && ((current != null && current.length() < FLUSH_BYTES) || call.isWritable());
    }

    @Override
    public boolean throttlesRetries() {
        return true;
    }

    @Override
    public boolean prefersChunks() {
        return call.memory().isLow();
    }

    @Override
    public void created(long watchId, long revision) {
        encoder.writeControl(buffer(), watchId, revision, Flags.CREATED);
    }

    @Override
    public void rejected(String reason, long revision) {
        encoder.writeControl(buffer(), -1, revision, Flags.rejected(reason));
    }

    @Override
    public void canceled(long watchId, long revision) {
        writeIfPermitted(watchId, revision, Flags.CANCELED);
    }

    @Override
    public void compacted(long watchId, long compactRevision) {
        writeIfPermitted(watchId, 0, Flags.compacted(compactRevision));
    }

    @Override
    public void progress(long watchId, long revision) {
        writeIfPermitted(watchId, revision, Flags.PROGRESS);
    }

    private void writeIfPermitted(long watchId, long revision, Flags flags) {
        if (isPermitted(watchId)) {
            encoder.writeControl(buffer(), watchId, revision, flags);
        }
    }

    @Override
    public void events(long watchId, long headerRevision, EventBatch batch, boolean fragment) {
        if (!betweenFragments) {
            checkPermit();
        }
        betweenFragments = fragment;
        if (!isPermitted(watchId)) {
            return;
        }
        ResponseBuffer buffer = buffer();
        encoder.writeEvents(buffer, watchId, headerRevision, batch, fragment);
        if (buffer.length() >= FLUSH_BYTES) {
            flush(); // so that the connection's other streams see the reduced capacity at once
        }
    }

    @Override
    public @Nullable Consumer<EventBatch> newMeter() {
        Consumer<ByteBuf> fields = call.newMeter();
        meter = fields;
        return fields == null ? null : batch -> fields.accept(Unpooled.wrappedBuffer(encoder.encodeEvents(batch)));
    }

    @Override
    public void beginChunked(long watchId, long headerRevision, boolean fragment, long eventBytes) {
        checkPermit();
        flush();
        chunked = new ChunkedEvents(
                watchId, headerRevision, fragment, Math.toIntExact(eventBytes), isPermitted(watchId), false);
    }

    @Override
    public boolean acceptsChunk() {
        return call.isWritable();
    }

    @Override
    public boolean hasMemoryForChunk() {
        return call.memory().hasMemoryFor(CHUNK_BYTES);
    }

    @Override
    public void chunk(EventBatch batch, boolean last) {
        ChunkedEvents current = Objects.requireNonNull(chunked);
        if (current.permitted && current.fragment) {
            flush();
            encoder.writeEvents(buffer(), current.watchId, current.revision, batch, !last);
            send(drain(Objects.requireNonNull(out)));
        } else if (current.permitted) {
            ByteBuf part = call.buffer(WatchEncoder.MAX_HEAD_BYTES + Math.toIntExact(batch.encodedBytes()));
            if (!current.started) {
                encoder.writeHead(part, current.watchId, current.revision, current.eventBytes);
                if (meter != null) {
                    meter.accept(part.slice().skipBytes(ProtoEncoding.PREFIX_BYTES));
                }
            }
            part.writeBytes(encoder.encodeEvents(batch));
            call.sendPart(part, !current.started);
        }
        chunked = last ? null : current.asStarted();
        if (last) {
            while (!deferredResponses.isEmpty()) {
                send(deferredResponses.remove());
            }
            resumeRequests();
        }
    }

    @Override
    public int headerBytes(long revision) {
        return encoder.headerBytes(revision);
    }

    @Override
    public long queuedBytes() {
        return call.queuedBytes();
    }

    @Override
    public ClientInfo client() {
        return new ClientInfo(
                WatchServer.clientAddress(call), authorization.caller().user(), false, false);
    }

    @Override
    public void fail(Throwable cause) {
        LOG.atError().setCause(cause).log("watch stream failed");
        finish(Statuses.status(cause, Status.INTERNAL.withDescription("watch stream failed: " + cause.getMessage())));
    }

    private ResponseBuffer buffer() {
        ResponseBuffer current = out;
        if (current != null && current.length() >= FLUSH_BYTES) {
            flush();
            current = out;
        }
        if (current == null) {
            current = buffers.acquire();
            out = current;
        }
        return current;
    }

    @Override
    public void flush() {
        ResponseBuffer buffer = out;
        if (buffer == null) {
            return;
        }
        Responses responses = drain(buffer);
        if (chunked == null) {
            send(responses);
        } else {
            deferredResponses.add(responses);
        }
    }

    /** Moves the buffered responses into a network buffer. */
    private Responses drain(ResponseBuffer buffer) {
        out = null;
        try {
            ByteBuf bytes = call.buffer(buffer.length());
            buffer.copyTo(bytes);
            return new Responses(bytes, buffer.messages());
        } finally {
            buffers.release(buffer);
        }
    }

    private void send(Responses responses) {
        call.send(responses.bytes, responses.messages);
    }
}
