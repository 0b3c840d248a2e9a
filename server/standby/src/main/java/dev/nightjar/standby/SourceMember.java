/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.nightjar.clientcore.Call;
import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.clientcore.remote.MemberConnection;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.SnapshotRequest;
import dev.nightjar.proto.etcdserverpb.SnapshotResponse;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.FindRevisionRequest;
import dev.nightjar.proto.v1.HistoryGrpc;
import dev.nightjar.proto.v1.SourceAddress.Outcome;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import dev.nightjar.standby.policy.OperationResult.Failed;
import dev.nightjar.standby.policy.OperationResult.SourceStatus;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.time.Duration;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The connection to one member of the source. Thread-safe. Methods block, and throw {@link RpcException}. */
final class SourceMember implements AutoCloseable {

    static final Duration TIMEOUT = Duration.ofSeconds(5);

    /** For calls that take longer with more data. Keep-alive pings end them earlier if the member is dead. */
    private static final Duration LONG_TIMEOUT = Duration.ofMinutes(10);

    /**
     * A revision that exceeds this size is copied from a snapshot instead. Watches do not request fragmented responses,
     * because etcd builds them in quadratic time.
     */
    private static final int MAX_WATCH_RESPONSE_BYTES = 16 << 20;

    /** The smallest key. As the end of a range, it means that the range has no upper bound. */
    static final ByteString ZERO = ByteString.copyFrom(new byte[1]);

    private final MemberConnection connection;
    private final Rpc rpc;
    private final Rpc slowRpc;
    private final long ownClusterId;
    private final Runnable onClose;
    private volatile long clusterId;
    private volatile boolean leader;
    private volatile long respondingClusterId;
    private volatile long memberId;

    SourceMember(MemberConnection connection, CallbackThreads threads, long ownClusterId, Runnable onClose) {
        this.ownClusterId = ownClusterId;
        this.connection = connection;
        this.onClose = onClose;
        rpc = new Rpc(() -> connection, threads, TIMEOUT);
        slowRpc = new Rpc(() -> connection, threads, LONG_TIMEOUT);
    }

    /**
     * Checks that the member has a quorum and, unless {@code expectedClusterId} is 0, that it belongs to that cluster.
     */
    void identify(long expectedClusterId) {
        clusterId = expectedClusterId;
        StatusResponse status = status();
        checkCluster(status.getHeader());
        clusterId = status.getHeader().getClusterId();
        memberId = status.getHeader().getMemberId();
        leader = status.getLeader() == memberId;

        var _ = revision();
    }

    private void checkCluster(ResponseHeader header) {
        respondingClusterId = header.getClusterId();
        if (header.getClusterId() == ownClusterId) {
            throw StandbyException.transientFailure(
                    "it has the standby's own cluster ID: either the URL points to the standby itself, or the"
                            + " standby needs a different --initial-cluster-token");
        }
        if (clusterId != 0 && header.getClusterId() != clusterId) {
            throw StandbyException.diverged(connection.endpoint() + " belongs to cluster "
                    + Long.toHexString(header.getClusterId()) + " instead of " + Long.toHexString(clusterId));
        }
    }

    /** Returns which cluster sent the last response; {@code RESPONDED} if it was the source or is not known. */
    Outcome identity() {
        long id = respondingClusterId;
        return id == ownClusterId
                ? Outcome.THIS_CLUSTER
                : id != 0 && clusterId != 0 && id != clusterId ? Outcome.OTHER_CLUSTER : Outcome.RESPONDED;
    }

    long clusterId() {
        return clusterId;
    }

    /** Returns 0 unless the member has reported the expected cluster ID. */
    long memberId() {
        return memberId;
    }

    boolean isEtcd() {
        try {
            var _ = call(HistoryGrpc.getFindRevisionMethod(), FindRevisionRequest.getDefaultInstance());
            return false;
        } catch (RpcException e) {
            if (e.status().getCode() == Status.Code.UNIMPLEMENTED) {
                return true;
            }
            throw e;
        }
    }

    /** Adds the source's Raft position to a state, for {@link #requireSameLog}. */
    Consumer<StandbyState.Builder> position() {
        long index = status().getRaftIndex();
        long revision = revision();
        return state -> state.setSourceIndex(index).setSourceIndexRevision(revision);
    }

    /**
     * Throws if the source has started a new Raft log since a recorded position, as every restore does. etcd uses at
     * least one log entry for each revision, so further writes do not hide the restore.
     */
    void requireSameLog(StandbyState state) {
        long revisions = isEtcd() ? revision() - state.getSourceIndexRevision() : 0;
        long index = status().getRaftIndex();
        if (index - state.getSourceIndex() < revisions) {
            throw StandbyException.diverged("its Raft log ends at index " + index + ", but had reached "
                    + state.getSourceIndex() + " at revision " + state.getSourceIndexRevision());
        }
    }

    boolean wasLeader() {
        return leader;
    }

    <Q extends Message, R extends Message> R call(MethodDescriptor<Q, R> method, Q request) {
        return Rpc.join(start(rpc, method, request));
    }

    /** Starts a call whose duration depends on the amount of data, or that queues behind others. */
    <Q extends Message, R extends Message> CompletableFuture<R> startSlow(MethodDescriptor<Q, R> method, Q request) {
        return start(slowRpc, method, request);
    }

    private static <Q extends Message, R extends Message> CompletableFuture<R> start(
            Rpc rpc, MethodDescriptor<Q, R> method, Q request) {
        return rpc.start(Request.of(method, request, Request.Kind.IDEMPOTENT, false))
                .thenApply(response -> method.parseResponse(new ByteArrayInputStream(response.message())));
    }

    StatusResponse status() {
        return call(MaintenanceGrpc.getStatusMethod(), StatusRequest.getDefaultInstance());
    }

    /**
     * Reads the parts of the source's status that the standby monitors. No call depends on the size of the store.
     *
     * @param knownCompacted a revision that is known to be compacted, or -1
     * @param fence the ID with which to test whether the source accepts writes; 0 for no test
     */
    SourceStatus poll(long knownCompacted, long fence) {
        boolean acceptsWrites = fence != 0 && !Fence.holds(this, fence);
        StatusResponse status = status();
        long revision = revision();
        return new SourceStatus(
                revision,
                revision < knownCompacted ? knownCompacted : compactedRevision(knownCompacted),
                status.getRaftIndex(),
                status.getDbSize(),
                status.getDbSizeInUse(),
                Fence.in(status),
                call(ClusterGrpc.getMemberListMethod(), MemberListRequest.getDefaultInstance())
                        .getMembersList(),
                acceptsWrites);
    }

    /** Returns the source's revision, by a linearizable read. The member has then applied all earlier changes. */
    long revision() {
        ResponseHeader header = call(KVGrpc.getRangeMethod(), probe().build()).getHeader();
        checkCluster(header);
        return header.getRevision();
    }

    /**
     * Like {@link #revision()}, but throws if the source's revision is below {@code known}, which it had reached before
     * this call.
     */
    long revisionFrom(long known) {
        long revision = revision();
        if (revision < known) {
            throw new StandbyException(Failed.wentBack(known, revision));
        }
        return revision;
    }

    private static RangeRequest.Builder probe() {
        return RangeRequest.newBuilder().setKey(ZERO).setCountOnly(true);
    }

    /**
     * Returns the member's compacted revision, or {@code known} if the member has not compacted beyond it. Only a watch
     * reports the compacted revision, but a watch from an uncompacted revision would read the history. A range request
     * therefore checks first whether the revision is compacted.
     */
    long compactedRevision(long known) {
        long oldest = Math.max(1, known);
        try {
            var _ = call(
                    KVGrpc.getRangeMethod(),
                    probe().setRevision(oldest).setSerializable(true).build());
            return known;
        } catch (RpcException e) {
            if (!Errors.text(e.status()).equals(Errors.COMPACTED)) {
                throw e;
            }
        }
        try (Responses watch =
                watch(WatchCreateRequest.newBuilder().setKey(ZERO).setStartRevision(oldest))) {
            long compacted = 0;
            while (compacted == 0) {
                compacted =
                        Rpc.parse(WatchResponse.parser(), watch.take(TIMEOUT)).getCompactRevision();
            }
            return compacted;
        }
    }

    /** Watches all keys from a revision, or from the next one if that is 0. */
    Responses watchFrom(long revision) {
        return watch(
                WatchCreateRequest.newBuilder().setKey(ZERO).setRangeEnd(ZERO).setStartRevision(revision));
    }

    private Responses watch(WatchCreateRequest.Builder create) {
        var request = WatchRequest.newBuilder().setCreateRequest(create).build();
        return new Responses(rpc.await(Request.of(WatchGrpc.getWatchMethod(), request, Request.Kind.WATCH, true)
                .withMaxResponseBytes(MAX_WATCH_RESPONSE_BYTES)));
    }

    /** Subscribes to all changes of a Nightjar source after a revision, with times and authors. */
    Responses subscribeAfter(long revision) {
        var request = SubscribeRequest.newBuilder()
                .addRanges(
                        dev.nightjar.proto.v1.KeyRange.newBuilder().setKey(ZERO).setRangeEnd(ZERO))
                .setChangesAfter(revision)
                .setTimes(true)
                .setAuthors(true);
        return new Responses(rpc.await(
                Request.of(SubscriptionGrpc.getSubscribeMethod(), request.build(), Request.Kind.STREAM, true)));
    }

    /**
     * Writes the member's snapshot, with its checksum, to a file.
     *
     * @param timeout is sent to the member, which closes the snapshot after it even if this process is suspended
     */
    void download(FileChannel file, Duration timeout) throws IOException {
        var request = Request.of(
                        MaintenanceGrpc.getSnapshotMethod(),
                        SnapshotRequest.getDefaultInstance(),
                        Request.Kind.STREAM,
                        false)
                .withDeadline(timeout);
        try (Responses responses = new Responses(slowRpc.await(request))) {
            while (true) {
                ByteBuffer blob = Rpc.parse(SnapshotResponse.parser(), responses.take(timeout.plus(TIMEOUT)))
                        .getBlob()
                        .asReadOnlyByteBuffer();
                while (blob.hasRemaining()) {
                    var _ = file.write(blob);
                }
            }
        } catch (RpcException e) {
            if (e.status().getCode() == Status.Code.DEADLINE_EXCEEDED) {
                throw StandbyException.transientFailure("the source's snapshot did not arrive within "
                        + timeout.toSeconds() + " s; the next attempt has a longer timeout");
            }
            if (!e.status().isOk()) {
                throw e;
            }
        }
    }

    /** Ends all calls. */
    @Override
    public void close() {
        onClose.run();
    }

    /** The responses of a stream. Its end is thrown as an {@link RpcException}, even if the status is OK. */
    static final class Responses implements AutoCloseable {

        private final Call call;
        private final Semaphore signals = new Semaphore(0);
        private byte @Nullable [] first;

        private Responses(Rpc.Response response) {
            first = response.message();
            call = response.call();
            call.onChange(signals::release);
        }

        /** Returns the next response, or null if none has arrived. */
        byte @Nullable [] poll() {
            byte[] message = first;
            first = null;
            if (message != null) {
                return message;
            }
            Status status = call.status();
            message = call.poll();
            if (message == null && status != null) {
                throw new RpcException(status, false);
            }
            return message;
        }

        byte[] take(Duration timeout) {
            byte[] message = poll();
            while (message == null) {
                if (!await(timeout.toMillis())) {
                    throw StandbyException.transientFailure("a stream of the source has timed out");
                }
                message = poll();
            }
            return message;
        }

        /** Waits until there may be a response, or for {@link #wake}. Returns false after the timeout. */
        boolean await(long timeoutMillis) {
            try {
                boolean signaled = signals.tryAcquire(timeoutMillis, TimeUnit.MILLISECONDS);
                var _ = signals.drainPermits();
                return signaled;
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new CancellationException();
            }
        }

        /** Thread-safe. */
        void wake() {
            signals.release();
        }

        @Override
        public void close() {
            call.cancel();
        }
    }
}
