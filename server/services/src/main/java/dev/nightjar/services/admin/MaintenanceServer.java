/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.admin;

import com.google.protobuf.MessageLite;
import dev.nightjar.config.Version;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.formats.snapshot.StoreBackup;
import dev.nightjar.mvcc.hash.KvHash;
import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmResponse;
import dev.nightjar.proto.etcdserverpb.DefragmentResponse;
import dev.nightjar.proto.etcdserverpb.DowngradeInfo;
import dev.nightjar.proto.etcdserverpb.DowngradeRequest;
import dev.nightjar.proto.etcdserverpb.DowngradeResponse;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.HashKVResponse;
import dev.nightjar.proto.etcdserverpb.HashResponse;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MoveLeaderRequest;
import dev.nightjar.proto.etcdserverpb.MoveLeaderResponse;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import dev.nightjar.replication.RaftStatus;
import dev.nightjar.replication.ReadPath;
import dev.nightjar.replication.maintenance.Defragmenter;
import dev.nightjar.replication.maintenance.MaintenanceObserver;
import dev.nightjar.services.AccessPolicy;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.CallSemaphore;
import dev.nightjar.services.CallTasks;
import dev.nightjar.services.ChunkSender;
import dev.nightjar.services.ChunkedResponse.MinReadRate;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.Request;
import dev.nightjar.services.Statuses;
import dev.nightjar.services.UnaryCall;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.cluster.ClusterVersion;
import dev.nightjar.state.cluster.RaftIndex;
import dev.nightjar.wire.RawCall;
import io.grpc.Status;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Comparator;
import java.util.concurrent.CancellationException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongUnaryOperator;
import java.util.function.Supplier;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The Maintenance service: status, alarms, hashes, defragmentation, snapshots, leader transfer and downgrades. */
public final class MaintenanceServer implements MethodRegistry.Service {

    private static final Logger LOG = LoggerFactory.getLogger(MaintenanceServer.class);

    /** Each snapshot reads the whole store twice. */
    private static final int MAX_CONCURRENT_SNAPSHOTS = 4;

    /**
     * Delays the error of a failed leadership transfer. etcd reports that error only at the caller's deadline, so
     * callers retry without a delay of their own.
     */
    private static final long FAILED_TRANSFER_DELAY_MILLIS = 1000;

    /**
     * Adds warnings to the errors of a status. Warnings are opt-in because Cluster API treats any error as a failure.
     */
    private static final String WARNINGS_HEADER = "nightjar-warnings";

    /** Selects log indexes instead of {@link RaftIndex}. A standby recognizes a restored source by its shorter log. */
    private static final String LOG_INDEX_HEADER = "nightjar-log-index";

    private final Defragmenter defragmenter;
    private final Consensus consensus;
    private final long reportedQuotaBytes;
    private final Executor hashExecutor;
    private final BooleanSupplier closing;
    private final ReadPath reads;
    private final HashCoalescer hashes;
    private final RaftStatus raft;
    private final Registries registries;
    private final MaintenanceObserver observer;
    private final HeaderWriter headers;
    private final Duration maxThrottleDelay;
    private final CallSemaphore snapshots = new CallSemaphore(MAX_CONCURRENT_SNAPSHOTS);

    /**
     * @param reportedQuotaBytes -1 if there is no quota
     * @param closing whether the member is shutting down, which aborts a hash
     * @param maxThrottleDelay the longest delay between two steps of a snapshot while clients write
     */
    public MaintenanceServer(
            Defragmenter defragmenter,
            Consensus consensus,
            long reportedQuotaBytes,
            Executor hashExecutor,
            BooleanSupplier closing,
            MaintenanceObserver observer,
            ReadPath reads,
            RaftStatus raft,
            Registries registries,
            HeaderWriter headers,
            Duration maxThrottleDelay) {
        this.defragmenter = defragmenter;
        this.consensus = consensus;
        this.reportedQuotaBytes = reportedQuotaBytes;
        this.hashExecutor = hashExecutor;
        this.closing = closing;
        this.reads = reads;
        this.hashes = new HashCoalescer(reads.store()::hash);
        this.raft = raft;
        this.registries = registries;
        this.observer = observer;
        this.headers = headers;
        this.maxThrottleDelay = maxThrottleDelay;
    }

    @Override
    public void register(MethodRegistry registry) {
        AccessPolicy root = AccessPolicy.ROOT_MAINTENANCE;
        var status = MaintenanceGrpc.getStatusMethod();
        registry.unary(status, AccessPolicy.USER, (call, _) -> call.respond(status(false, false)));
        registry.unaryIfHeader(
                status, AccessPolicy.USER, WARNINGS_HEADER, (call, _) -> call.respond(status(true, false)));
        registry.unaryIfHeader(
                status, AccessPolicy.USER, LOG_INDEX_HEADER, (call, _) -> call.respond(status(false, true)));
        registry.described(MaintenanceGrpc.getAlarmMethod(), AccessPolicy.USER_PROPOSAL, this::alarm);
        registry.unary(MaintenanceGrpc.getHashMethod(), root, (call, _) -> {
            var keys = hashes.request(0);
            computeHash(call, canceled -> hash(() -> keys.apply(canceled)));
        });
        registry.unary(MaintenanceGrpc.getHashKVMethod(), root, this::hashKv);
        registry.unary(MaintenanceGrpc.getDefragmentMethod(), root, (call, _) -> defragment(call));
        registry.unary(MaintenanceGrpc.getMoveLeaderMethod(), root, this::moveLeader);
        registry.unary(MaintenanceGrpc.getDowngradeMethod(), AccessPolicy.ROOT_PROPOSAL, this::downgrade);
        registry.serverStream(MaintenanceGrpc.getSnapshotMethod(), root, this::snapshot);
    }

    private StatusResponse status(boolean wantsWarnings, boolean wantsLogIndex) {
        ConsensusStatus status = raft.status();
        LongUnaryOperator index = logIndex -> wantsLogIndex ? logIndex : RaftIndex.reported(logIndex, reads.store());
        // The store advances meanwhile, so the values are read from lowest to highest: revision, applied index,
        // committed index.
        ResponseHeader header = header();
        long applied = index.applyAsLong(status.appliedIndex());
        long committed = index.applyAsLong(status.committedIndex());
        MemberId leader = status.leader();
        ClusterVersion version = registries.version();
        DowngradeInfo.Builder downgrade = DowngradeInfo.newBuilder();
        if (version.isDowngrading()) {
            downgrade.setEnabled(true).setTargetVersion(version.withPatch());
        }
        StatusResponse.Builder response = StatusResponse.newBuilder()
                .setHeader(header)
                .setVersion(Version.ETCD)
                .setDbSize(reads.store().sizeBytes())
                .setDbSizeInUse(reads.store().sizeInUseBytes())
                .setDbSizeQuota(reportedQuotaBytes)
                .setLeader(leader == null ? 0 : leader.value())
                .setRaftIndex(committed)
                .setRaftTerm(status.term())
                .setRaftAppliedIndex(applied)
                .setIsLearner(raft.isLearner())
                .setStorageVersion(version.withPatch())
                .setDowngradeInfo(downgrade);
        if (leader == null) {
            response.addErrors(ApiError.NO_LEADER.text());
        }
        registries.alarms().all().forEach(alarm -> response.addErrors(toTextFormat(alarm)));
        response.addAllErrors(
                wantsWarnings ? raft.stateLimit().warnings() : raft.stateLimit().errors());
        return response.build();
    }

    private static String toTextFormat(AlarmMember alarm) {
        String member = alarm.getMemberID() == 0 ? "" : "memberID:" + Long.toUnsignedString(alarm.getMemberID()) + " ";
        return member + "alarm:" + alarm.getAlarm();
    }

    /** Every action goes through the log, including GET. */
    private Request alarm(UnaryCall call, AlarmRequest request) {
        Request write = Request.write(CommandType.ALARM, request.toByteArray(), result -> {
            Result.Alarms alarms = (Result.Alarms) result;
            call.respond(AlarmResponse.newBuilder()
                    .setHeader(headers.message(alarms.revision()))
                    .addAllAlarms(alarms.alarms())
                    .build());
        });
        return request.getAction() == AlarmRequest.AlarmAction.GET
                ? write
                : write.permission(permissions -> permissions.view().checkRoot(permissions.caller()));
    }

    /** Hashes all replicated state: keys, members and alarms. */
    private HashResponse hash(Supplier<KvHash> keyHash) {
        long startNanos = System.nanoTime();
        KvHash keys = keyHash.get();
        CRC32C crc = new CRC32C();
        crc.update(ByteBuffer.allocate(Integer.BYTES).putInt(0, keys.hash()));
        registries.members().all().stream()
                .sorted(Comparator.comparingLong(Member::getID))
                .forEach(member -> crc.update(member.toByteArray()));
        registries.alarms().all().stream()
                .sorted(Comparator.comparingLong(AlarmMember::getMemberID).thenComparingInt(AlarmMember::getAlarmValue))
                .forEach(alarm -> crc.update(alarm.toByteArray()));
        observer.onHash(System.nanoTime() - startNanos);
        return HashResponse.newBuilder()
                .setHeader(headers.message(keys.revision()))
                .setHash((int) crc.getValue())
                .build();
    }

    private void hashKv(UnaryCall call, HashKVRequest request) {
        var keys = hashes.request(request.getRevision());
        computeHash(call, canceled -> {
            long startNanos = System.nanoTime();
            KvHash hash = keys.apply(canceled);
            observer.onHashKv(System.nanoTime() - startNanos);
            return HashKVResponse.newBuilder()
                    .setHeader(header())
                    .setHash(hash.hash())
                    .setCompactRevision(hash.compactedRevision())
                    .setHashRevision(hash.revision())
                    .build();
        });
    }

    /** Runs a computation on the hash thread. It is canceled if the call is aborted or the member stops. */
    private void computeHash(UnaryCall call, Function<BooleanSupplier, MessageLite> computation) {
        call.reauthorizeBeforeResponse(Authorization.Check.NONE);
        AtomicBoolean aborted = new AtomicBoolean();
        call.onAbort(() -> aborted.set(true));
        if (!call.isClosed()) {
            long revision = reads.store().publishedRevision();
            call.limitRetention(() -> reads.store().retentionAt(revision));
        }
        BooleanSupplier canceled = () -> aborted.get() || closing.getAsBoolean();
        Supplier<MessageLite> work = () -> {
            if (canceled.getAsBoolean()) {
                throw new CancellationException();
            }
            return computation.apply(canceled);
        };
        Consumer<Throwable> onFailure = cause -> {
            switch (cause) {
                // Reaches the client only if the member is stopping; otherwise the call is already closed.
                case CancellationException _ -> call.fail(ApiError.STOPPED);
                case RevisionCompactedException _ -> call.fail(ApiError.COMPACTED);
                case FutureRevisionException _ -> call.fail(ApiError.FUTURE_REVISION);
                default -> call.failInternal(cause);
            }
        };
        if (!CallTasks.tryOffload(
                call.raw(), hashExecutor, work, response -> call.runStep(() -> call.respond(response)), onFailure)) {
            call.fail(rejectionError());
        }
    }

    private ApiError rejectionError() {
        return closing.getAsBoolean() ? ApiError.STOPPED : ApiError.TOO_MANY_REQUESTS;
    }

    /** Responds, without a header as in etcd, once the disk space has been freed. */
    private void defragment(UnaryCall call) {
        LOG.info("starting defragment");
        defragmenter.defragment(failure -> {
            if (failure != null) {
                LOG.atWarn().addKeyValue("error", failure.toString()).log("failed to defragment");
                Status status = failure instanceof RejectedExecutionException
                        ? Statuses.status(rejectionError())
                        : Statuses.status(failure, Status.UNKNOWN.withDescription(failure.getMessage()));
                call.eventLoop().execute(() -> call.finish(status));
                return;
            }
            LOG.info("finished defragment");
            call.eventLoop().execute(() -> call.runStep(() -> call.respond(DefragmentResponse.getDefaultInstance())));
        });
    }

    /** Responds, without a header as in etcd, once the target is the leader. */
    private void moveLeader(UnaryCall call, MoveLeaderRequest request) {
        if (!raft.status().isLeader()) {
            call.fail(ApiError.NOT_LEADER);
            return;
        }
        Member member = registries.members().find(request.getTargetID());
        if (member == null || member.getIsLearner()) {
            call.fail(ApiError.BAD_TRANSFEREE);
            return;
        }
        MemberId target = new MemberId(request.getTargetID());
        BiConsumer<Object, Throwable> onComplete = (_, failure) -> {
            if (failure == null) {
                call.respond(MoveLeaderResponse.getDefaultInstance());
            } else {
                LOG.atWarn()
                        .addKeyValue("transferee-member-id", target.toString())
                        .addKeyValue("error", failure.getMessage())
                        .log("failed to move the leader");
                Runnable finish = () -> call.runStep(() -> finishFailedTransfer(call, target));
                var _ = call.eventLoop().schedule(finish, FAILED_TRANSFER_DELAY_MILLIS, TimeUnit.MILLISECONDS);
            }
        };
        var _ = consensus.transferLeadership(target).whenCompleteAsync(onComplete, call.eventLoop());
    }

    /** The target may have become the leader anyway, such as through a concurrent request. */
    private void finishFailedTransfer(UnaryCall call, MemberId target) {
        if (target.equals(raft.status().leader())) {
            call.respond(MoveLeaderResponse.getDefaultInstance());
        } else {
            call.fail(ApiError.TRANSFER_TIMEOUT);
        }
    }

    /** The response carries the cluster version from before the change. */
    private void downgrade(UnaryCall call, DowngradeRequest request) {
        ClusterVersion version = registries.version();
        switch (request.getAction()) {
            case VALIDATE -> {
                Runnable validate = () ->
                        respondDowngrade(call, version.validateDowngrade(request.getVersion()), version.current());
                call.submit(Request.of(validate).barrier(Request.Barrier.CLUSTER));
            }
            case ENABLE, CANCEL -> {
                String previous = version.current();
                call.submit(Request.write(
                                CommandType.DOWNGRADE,
                                request.toByteArray(),
                                _ -> respondDowngrade(call, null, previous))
                        .onFailure(error -> respondDowngrade(call, error, previous)));
            }
            case UNRECOGNIZED -> call.finish(Status.UNKNOWN.withDescription("etcdserver: unknown method"));
        }
    }

    private void respondDowngrade(UnaryCall call, @Nullable ApiError error, String version) {
        if (error == ApiError.NO_DOWNGRADE) {
            // As in etcd, canceling succeeds even if no downgrade is in progress.
            LOG.atWarn().addKeyValue("error", error.text()).log("failed to cancel downgrade");
        } else if (error != null) {
            LOG.atWarn().addKeyValue("error", error.text()).log("reject downgrade request");
            call.fail(error);
            return;
        }
        call.respond(DowngradeResponse.newBuilder()
                .setHeader(header())
                .setVersion(version)
                .build());
    }

    private RawCall.Listener snapshot(RawCall call, Authorization authorization) {
        return new SnapshotCall(
                call,
                authorization,
                new ChunkSender.Readers(reads.executor(), 1),
                () -> StoreBackup.take(reads.store(), registries),
                MinReadRate.DEFAULT,
                snapshots,
                observer::onBackupSent,
                maxThrottleDelay,
                reads.store()::publishedRevision);
    }

    private ResponseHeader header() {
        return headers.message(reads.store().publishedRevision());
    }
}
