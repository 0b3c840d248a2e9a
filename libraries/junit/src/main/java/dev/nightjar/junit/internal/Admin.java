/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.nightjar.AuthException;
import dev.nightjar.CompactedException;
import dev.nightjar.InvalidRequestException;
import dev.nightjar.LeaseNotFoundException;
import dev.nightjar.UnavailableException;
import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Credentials;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.embedded.InProcessRouter;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.DowngradeRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseStatus;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.MoveLeaderRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.server.FaultHooks;
import dev.nightjar.state.ApiError;
import io.grpc.MethodDescriptor;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Sends the in-process requests behind the fault controls, as {@code root}. Requests are retried after a leader change,
 * so each must be idempotent. Thread-safe.
 */
final class Admin {
    /** Short, because a member never responds to a read that was lost in a partition. */
    private static final Duration READ_TIMEOUT = Duration.ofSeconds(1);

    private static final int MAX_ATTEMPTS = 5;

    private static final ByteString FIRST_KEY = ByteString.copyFrom(new byte[] {0});

    /** The range end that means "no upper bound". */
    private static final ByteString NO_END = FIRST_KEY;

    /** Half of the default of {@code --max-txn-ops}. */
    private static final int MAX_BATCH_PUTS = 64;

    private static final int MAX_BATCH_BYTES = 256 * 1024;

    private final Members members;
    private final Credentials credentials;
    private final Rpc leader;
    private final List<Rpc> readers;

    Admin(Members members, Credentials credentials, CallbackThreads threads) {
        this.members = members;
        this.credentials = credentials;
        this.leader = new Rpc(new InProcessRouter(members::leaderServer, credentials), threads, Poll.TIMEOUT);
        this.readers = members.all().stream()
                .map(index ->
                        new Rpc(new InProcessRouter(() -> members.server(index), credentials), threads, READ_TIMEOUT))
                .toList();
    }

    /** Sends a request that is not idempotent, without retries. */
    <Q extends Message, R extends Message> void callOnce(MethodDescriptor<Q, R> method, Q request) {
        leader.call(method, request);
    }

    private <Q extends Message, R extends Message> R call(MethodDescriptor<Q, R> method, Q request) {
        for (int attempt = 1; ; attempt++) {
            try {
                return leader.call(method, request);
            } catch (UnavailableException e) {
                if (attempt == MAX_ATTEMPTS) {
                    throw e;
                }
                leader();
            }
        }
    }

    /** Returns the leader, once a quorum has confirmed it. */
    int leader() {
        return Poll.forValue("a leader", () -> {
            int index = members.currentLeader();
            return index >= 0 && isCurrent(index) && members.currentLeader() == index ? index : null;
        });
    }

    /** Waits until the members of the quorum, if there is one, have applied all acknowledged writes. */
    void awaitCatchUp() {
        for (int index : members.quorum()) {
            Poll.until(
                    "member m" + index + " to catch up", () -> !members.quorum().contains(index) || isCurrent(index));
        }
    }

    private boolean isCurrent(int index) {
        try {
            readers.get(index).call(KVGrpc.getRangeMethod(), countRequest());
            return true;
        } catch (AuthException | UnavailableException e) { // the former if users or roles changed during the read
            // A member that a CORRUPT alarm names refuses the read only after it has caught up.
            return String.valueOf(e.getMessage()).contains(ApiError.CORRUPT.text());
        }
    }

    private static RangeRequest countRequest() {
        return RangeRequest.newBuilder().setKey(FIRST_KEY).setCountOnly(true).build();
    }

    void moveLeader(int target) {
        Poll.until("member m" + target + " to become the leader", () -> {
            if (!members.quorum().contains(target)) {
                throw new IllegalStateException("member m" + target + " cannot lead: " + members);
            }
            if (leader() == target) {
                return true;
            }
            try {
                leader.call(
                        MaintenanceGrpc.getMoveLeaderMethod(),
                        MoveLeaderRequest.newBuilder().setTargetID(id(target)).build());
            } catch (UnavailableException | InvalidRequestException transferFailed) {
                return false; // a concurrent election aborted the transfer
            }
            return leader() == target;
        });
    }

    private long id(int index) {
        return Long.parseUnsignedLong(members.server(index).memberId(), 16);
    }

    // Keys

    long revision() {
        return call(KVGrpc.getRangeMethod(), countRequest()).getHeader().getRevision();
    }

    long put(String key, String value) {
        PutRequest put = putRequest(ByteString.copyFromUtf8(key), ByteString.copyFromUtf8(value));
        return call(KVGrpc.getPutMethod(), put).getHeader().getRevision();
    }

    private static PutRequest putRequest(ByteString key, ByteString value) {
        return PutRequest.newBuilder().setKey(key).setValue(value).build();
    }

    /**
     * @param entries encoded like {@link ClusterSpec#seed}
     * @param batched whether the server's limits allow transactions of the usual size
     */
    void putAll(Map<String, String> entries, boolean batched) {
        TxnRequest.Builder batch = TxnRequest.newBuilder();
        int bytes = 0;
        for (Map.Entry<String, String> entry : new TreeMap<>(entries).entrySet()) {
            PutRequest put = putRequest(ClusterSpec.decode(entry.getKey()), ClusterSpec.decode(entry.getValue()));
            if (!batched || put.getSerializedSize() > MAX_BATCH_BYTES) {
                call(KVGrpc.getPutMethod(), put);
                continue;
            }
            batch.addSuccess(RequestOp.newBuilder().setRequestPut(put));
            bytes += put.getSerializedSize();
            if (batch.getSuccessCount() == MAX_BATCH_PUTS || bytes > MAX_BATCH_BYTES) {
                call(KVGrpc.getTxnMethod(), batch.build());
                batch.clear();
                bytes = 0;
            }
        }
        if (batch.getSuccessCount() > 0) {
            call(KVGrpc.getTxnMethod(), batch.build());
        }
    }

    Optional<KeyValue> get(String key) {
        RangeRequest request =
                RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8(key)).build();
        return call(KVGrpc.getRangeMethod(), request).getKvsList().stream().findAny();
    }

    List<KeyValue> getPrefix(String prefix) {
        RangeRequest request = RangeRequest.newBuilder()
                .setKey(prefixStart(prefix))
                .setRangeEnd(prefixEnd(prefix))
                .build();
        return call(KVGrpc.getRangeMethod(), request).getKvsList();
    }

    static ByteString prefixStart(String prefix) {
        return prefix.isEmpty() ? FIRST_KEY : ByteString.copyFromUtf8(prefix);
    }

    static ByteString prefixEnd(String prefix) {
        if (prefix.isEmpty()) {
            return NO_END;
        }
        byte[] end = prefix.getBytes(StandardCharsets.UTF_8);
        end[end.length - 1]++; // UTF-8 has no byte 0xff
        return ByteString.copyFrom(end);
    }

    boolean delete(String key) {
        DeleteRangeRequest request = DeleteRangeRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .build();
        return call(KVGrpc.getDeleteRangeMethod(), request).getDeleted() > 0;
    }

    void deleteAll() {
        call(
                KVGrpc.getDeleteRangeMethod(),
                DeleteRangeRequest.newBuilder()
                        .setKey(FIRST_KEY)
                        .setRangeEnd(NO_END)
                        .build());
    }

    /** Compacts at the current revision on all members of the quorum, and returns that revision. */
    long compact() {
        long revision = revision();
        try {
            call(
                    KVGrpc.getCompactMethod(),
                    CompactionRequest.newBuilder().setRevision(revision).build());
        } catch (CompactedException e) {
            revision = Math.max(revision, e.compactRevision());
        }
        awaitCatchUp();
        return revision;
    }

    private StatusResponse status() {
        return call(MaintenanceGrpc.getStatusMethod(), StatusRequest.getDefaultInstance());
    }

    void cancelDowngrade() {
        if (status().getDowngradeInfo().getEnabled()) {
            call(
                    MaintenanceGrpc.getDowngradeMethod(),
                    DowngradeRequest.newBuilder()
                            .setAction(DowngradeRequest.DowngradeAction.CANCEL)
                            .build());
        }
    }

    /** Frees the space of the history if it takes more than half of the quota. */
    void reclaimSpace() {
        StatusResponse status = status();
        if (status.getDbSizeQuota() > 0 && status.getDbSize() > status.getDbSizeQuota() / 2) {
            compact();
            for (int index : members.quorum()) {
                new Rpc(new InProcessRouter(() -> members.server(index), credentials), leader.threads(), Poll.TIMEOUT)
                        .call(MaintenanceGrpc.getDefragmentMethod(), DefragmentRequest.getDefaultInstance());
            }
            clearAlarms(type -> type == AlarmType.NOSPACE); // a client may have raised it again meanwhile
        }
    }

    // Leases

    List<Long> leases() {
        return call(LeaseGrpc.getLeaseLeasesMethod(), LeaseLeasesRequest.getDefaultInstance()).getLeasesList().stream()
                .map(LeaseStatus::getID)
                .toList();
    }

    /** Returns whether the lease existed. */
    boolean revoke(long id) {
        try {
            call(
                    LeaseGrpc.getLeaseRevokeMethod(),
                    LeaseRevokeRequest.newBuilder().setID(id).build());
            return true;
        } catch (LeaseNotFoundException e) {
            return false;
        }
    }

    /** Advances the lease clock and revokes overdue leases directly, without waiting for the leader's next tick. */
    void advanceLeaseTime(Duration time) {
        long target = members.server(leader()).faultHooks().leaseClockMillis() + time.toMillis();
        List<Long> due = Poll.forValue("the lease clock to advance", () -> {
            FaultHooks hooks = members.leaderServer().faultHooks();
            return Poll.await("the lease clock", hooks.advanceLeaseClockTo(target)) ? hooks.overdueLeases() : null;
        });
        due.forEach(this::revoke);
    }

    // Alarms

    void raiseNoSpace() {
        AlarmRequest request = AlarmRequest.newBuilder()
                .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                .setMemberID(id(leader()))
                .setAlarm(AlarmType.NOSPACE)
                .build();
        call(MaintenanceGrpc.getAlarmMethod(), request);
    }

    private List<AlarmMember> alarms() {
        return call(MaintenanceGrpc.getAlarmMethod(), AlarmRequest.getDefaultInstance())
                .getAlarmsList();
    }

    void clearAlarms(Predicate<AlarmType> types) {
        for (AlarmMember alarm : alarms()) {
            if (types.test(alarm.getAlarm())) {
                AlarmRequest request = AlarmRequest.newBuilder()
                        .setAction(AlarmRequest.AlarmAction.DEACTIVATE)
                        .setMemberID(alarm.getMemberID())
                        .setAlarm(alarm.getAlarm())
                        .build();
                call(MaintenanceGrpc.getAlarmMethod(), request);
            }
        }
    }
}
