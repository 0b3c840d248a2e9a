/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import dev.nightjar.api.etcdserverpb.AlarmMember;
import dev.nightjar.api.etcdserverpb.AlarmRequest;
import dev.nightjar.api.etcdserverpb.AlarmResponse;
import dev.nightjar.api.etcdserverpb.DefragmentRequest;
import dev.nightjar.api.etcdserverpb.DefragmentResponse;
import dev.nightjar.api.etcdserverpb.DowngradeInfo;
import dev.nightjar.api.etcdserverpb.MoveLeaderRequest;
import dev.nightjar.api.etcdserverpb.MoveLeaderResponse;
import dev.nightjar.api.etcdserverpb.StatusRequest;
import dev.nightjar.api.etcdserverpb.StatusResponse;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.cluster.ClusterVersion;
import dev.nightjar.server.config.Version;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.node.proposal.PendingWrite;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.time.Duration;
import java.util.concurrent.RejectedExecutionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The Maintenance service: the member's state, and the alarms of the cluster. Runs on the calls' loops. */
public final class MaintenanceService {
    private static final Logger LOG = LoggerFactory.getLogger(MaintenanceService.class);

    /** What tells that there is no quota. */
    private static final long NO_QUOTA = -1;

    private final Node node;
    private final HeaderWriter headers;
    private final HashService hashes;
    private final DowngradeService downgrades;
    private final SnapshotService snapshots;

    public MaintenanceService(Node node, HeaderWriter headers, Duration maxThrottleDelay) {
        this.node = node;
        this.headers = headers;
        this.hashes = new HashService(node, headers);
        this.downgrades = new DowngradeService(node, headers);
        this.snapshots = new SnapshotService(node);
    }

    /** The part of the service that reads everything. */
    public HashService hashes() {
        return hashes;
    }

    /** The part of the service that lowers the cluster's version. */
    public DowngradeService downgrades() {
        return downgrades;
    }

    /** The part of the service that sends everything. */
    public SnapshotService snapshots() {
        return snapshots;
    }

    /** {@code Maintenance.Status}; answered from local state. */
    void status(UnaryCall call, ByteBuf request) {
        if (call.parse(StatusRequest.parser(), request) == null) {
            return;
        }
        ConsensusStatus status = node.status();
        MemberId leader = status.leader();
        ClusterVersion version = node.registries().version();
        DowngradeInfo downgrade = version.isLowered()
                ? DowngradeInfo.newBuilder()
                        .setEnabled(true)
                        .setTargetVersion(version.full())
                        .build()
                : DowngradeInfo.getDefaultInstance();
        StatusResponse.Builder response = StatusResponse.newBuilder()
                .setHeader(headers.message(node.store().publishedRevision()))
                .setVersion(Version.ETCD)
                .setDbSize(node.store().sizeBytes())
                .setDbSizeInUse(node.store().sizeInUseBytes())
                .setDbSizeQuota(node.quotaBytes() == Long.MAX_VALUE ? NO_QUOTA : node.quotaBytes())
                .setLeader(leader == null ? 0 : leader.value())
                .setRaftIndex(status.committedIndex())
                .setRaftTerm(status.term())
                .setRaftAppliedIndex(status.appliedIndex())
                .setIsLearner(node.isLearner())
                .setStorageVersion(version.full())
                .setDowngradeInfo(downgrade);
        if (leader == null) {
            response.addErrors(ApiError.NO_LEADER.text());
        }
        for (AlarmMember alarm : node.alarms().all()) {
            response.addErrors(text(alarm));
        }
        call.reply(Messages.frame(call.raw(), response.build()));
    }

    /** An alarm in protobuf's text form. */
    private static String text(AlarmMember alarm) {
        String member = alarm.getMemberID() == 0 ? "" : "memberID:" + Long.toUnsignedString(alarm.getMemberID()) + " ";
        return member + "alarm:" + alarm.getAlarm();
    }

    /** {@code Maintenance.Defragment}: gives back disk space; the answer, without a header, comes when that is done. */
    void defragment(UnaryCall call, ByteBuf request) {
        if (call.parse(DefragmentRequest.parser(), request) == null) {
            return;
        }
        LOG.info("starting defragment");
        node.defragment(problem -> {
            if (problem != null) {
                LOG.atWarn().addKeyValue("error", problem.toString()).log("failed to defragment");
                Status status = problem instanceof RejectedExecutionException
                        ? Errors.status(node.isClosing() ? ApiError.STOPPED : ApiError.TOO_MANY_REQUESTS)
                        : Errors.status(problem, Status.UNKNOWN.withDescription(problem.getMessage()));
                call.raw().loop().execute(() -> call.finish(status));
                return;
            }
            LOG.info("finished defragment");
            call.raw()
                    .loop()
                    .execute(() -> call.step(
                            () -> call.reply(Messages.frame(call.raw(), DefragmentResponse.getDefaultInstance()))));
        });
    }

    /**
     * {@code Maintenance.MoveLeader}: makes another voter the leader; the answer, without a header, comes when it is.
     */
    void moveLeader(UnaryCall call, ByteBuf message) {
        MoveLeaderRequest request = call.parse(MoveLeaderRequest.parser(), message);
        if (request == null) {
            return;
        }
        if (!node.status().leading()) {
            call.fail(ApiError.NOT_LEADER);
            return;
        }
        boolean voter = node.members().all().stream()
                .anyMatch(member -> member.getID() == request.getTargetID() && !member.getIsLearner());
        if (!voter) {
            call.fail(ApiError.BAD_TRANSFEREE);
            return;
        }
        MemberId target = new MemberId(request.getTargetID());
        var _ = node.transferLeadership(target)
                .whenCompleteAsync(
                        (_, failure) -> {
                            if (failure == null) {
                                call.reply(Messages.frame(call.raw(), MoveLeaderResponse.getDefaultInstance()));
                            } else {
                                LOG.atWarn()
                                        .addKeyValue("transferee-member-id", target.toString())
                                        .addKeyValue("error", failure.getMessage())
                                        .log("failed to move the leader");
                                call.fail(ApiError.TRANSFER_TIMEOUT);
                            }
                        },
                        call.raw().loop());
    }

    /** {@code Maintenance.Alarm}; passes through the log, reads too. */
    void alarm(UnaryCall call, ByteBuf request) {
        AlarmRequest alarm = call.parse(AlarmRequest.parser(), request);
        if (alarm == null) {
            return;
        }
        boolean looks = alarm.getAction() == AlarmRequest.AlarmAction.GET;
        if (!looks && !call.admitWrite(may -> may.view().checkRoot(may.caller()))) {
            return;
        }
        node.submit(PendingWrite.of(
                CommandType.ALARM, alarm.toByteArray(), call.raw().loop(), result -> {
                    if (result instanceof Result.Alarms alarms) {
                        AlarmResponse response = AlarmResponse.newBuilder()
                                .setHeader(headers.message(alarms.revision()))
                                .addAllAlarms(alarms.alarms())
                                .build();
                        call.reply(Messages.frame(call.raw(), response));
                    } else if (result instanceof Result.Failed failed) {
                        call.fail(failed.error());
                    } else {
                        throw new IllegalStateException("not an answer to an alarm request: " + result);
                    }
                }));
    }
}
