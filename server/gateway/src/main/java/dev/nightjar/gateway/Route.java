/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import com.google.protobuf.Message;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.HistoryGrpc;
import dev.nightjar.proto.v1.KeysGrpc;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import dev.nightjar.proto.v3electionpb.ElectionGrpc;
import dev.nightjar.proto.v3lockpb.LockGrpc;
import dev.nightjar.wire.RawHandler;
import dev.nightjar.wire.WireObserver;
import io.grpc.MethodDescriptor;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Executor;

/**
 * The gRPC method behind a gateway path, with the handler and settings that serve it.
 *
 * @param maxMessageBytes the maximum size of a request, as protobuf
 * @param maxTxnOps the maximum length of each list in a transaction
 * @param conversionExecutor converts large messages to and from JSON
 */
record Route(
        MethodDescriptor<?, ?> method,
        RawHandler handler,
        WireObserver observer,
        int maxMessageBytes,
        int maxTxnOps,
        Executor conversionExecutor) {

    /** JSON is larger than protobuf: base64 alone adds a third. */
    private static final int JSON_SIZE_FACTOR = 2;

    /** Allows a transaction of roughly ten thousand operations, which takes about 50 ms to parse. */
    private static final int DEFAULT_MAX_VALUES = 100_000;

    /** The bytes that JSON adds to the protobuf size of a compare or an operation, for field names and punctuation. */
    private static final int JSON_BYTES_PER_OP = 128;

    /** The number of JSON values in a put that has all its fields set. */
    private static final int VALUES_PER_OP = 8;

    /** The protobuf size of a put with a key of two bytes. */
    private static final int MIN_OP_BYTES = 8;

    /**
     * The gRPC method of each path, in the order of the documentation. Initializing it loads all API messages, so this
     * class is first used by the first request.
     */
    static final Map<String, MethodDescriptor<?, ?>> METHODS = Collections.unmodifiableMap(methods());

    private static final Set<MethodDescriptor<?, ?>> OPEN_ENDED_METHODS = Set.of(
            WatchGrpc.getWatchMethod(),
            SubscriptionGrpc.getSubscribeMethod(),
            LockGrpc.getLockMethod(),
            ElectionGrpc.getCampaignMethod(),
            ElectionGrpc.getObserveMethod(),
            AdminGrpc.getDescribeUsageMethod(),
            AdminGrpc.getVerifyStandbyMethod(),
            AdminGrpc.getPromoteStandbyMethod(),
            HistoryGrpc.getLogMethod());

    String name() {
        return method.getFullMethodName();
    }

    /** Returns the maximum size of a request, as JSON. */
    int maxJsonBytes() {
        return Math.clamp(
                (long) JSON_SIZE_FACTOR * maxMessageBytes + JSON_BYTES_PER_OP * maxOps(), 0, Integer.MAX_VALUE);
    }

    /** Returns the maximum number of JSON values in a request. */
    int maxJsonValues() {
        return Math.clamp(VALUES_PER_OP * maxOps(), DEFAULT_MAX_VALUES, Integer.MAX_VALUE);
    }

    /** Returns how many compares and operations the three lists of a transaction can hold; 0 for other methods. */
    private long maxOps() {
        return method == KVGrpc.getTxnMethod() ? Math.min(3L * maxTxnOps, maxMessageBytes / MIN_OP_BYTES) : 0;
    }

    Message requestPrototype() {
        return prototype(method.getRequestMarshaller());
    }

    Message responsePrototype() {
        return prototype(method.getResponseMarshaller());
    }

    private static Message prototype(MethodDescriptor.Marshaller<?> marshaller) {
        var generated = (MethodDescriptor.PrototypeMarshaller<?>) marshaller;
        return (Message) Objects.requireNonNull(generated.getMessagePrototype());
    }

    boolean hasUnaryRequest() {
        return method.getType().clientSendsOneMessage();
    }

    boolean hasUnaryResponse() {
        return method.getType().serverSendsOneMessage();
    }

    /** Returns whether a call waits for other clients or scans the store, and so has no deadline of its own. */
    boolean isOpenEnded() {
        return OPEN_ENDED_METHODS.contains(method);
    }

    private static Map<String, MethodDescriptor<?, ?>> methods() {
        Map<String, MethodDescriptor<?, ?>> methods = new LinkedHashMap<>();
        methods.put("/v3/kv/range", KVGrpc.getRangeMethod());
        methods.put("/v3/kv/put", KVGrpc.getPutMethod());
        methods.put("/v3/kv/deleterange", KVGrpc.getDeleteRangeMethod());
        methods.put("/v3/kv/txn", KVGrpc.getTxnMethod());
        methods.put("/v3/kv/compaction", KVGrpc.getCompactMethod());
        methods.put("/v3/watch", WatchGrpc.getWatchMethod());
        methods.put("/v3/lease/grant", LeaseGrpc.getLeaseGrantMethod());
        methods.put("/v3/lease/revoke", LeaseGrpc.getLeaseRevokeMethod());
        methods.put("/v3/lease/keepalive", LeaseGrpc.getLeaseKeepAliveMethod());
        methods.put("/v3/lease/timetolive", LeaseGrpc.getLeaseTimeToLiveMethod());
        methods.put("/v3/lease/leases", LeaseGrpc.getLeaseLeasesMethod());
        methods.put("/v3/kv/lease/revoke", LeaseGrpc.getLeaseRevokeMethod());
        methods.put("/v3/kv/lease/timetolive", LeaseGrpc.getLeaseTimeToLiveMethod());
        methods.put("/v3/kv/lease/leases", LeaseGrpc.getLeaseLeasesMethod());
        methods.put("/v3/lock/lock", LockGrpc.getLockMethod());
        methods.put("/v3/lock/unlock", LockGrpc.getUnlockMethod());
        methods.put("/v3/election/campaign", ElectionGrpc.getCampaignMethod());
        methods.put("/v3/election/proclaim", ElectionGrpc.getProclaimMethod());
        methods.put("/v3/election/leader", ElectionGrpc.getLeaderMethod());
        methods.put("/v3/election/observe", ElectionGrpc.getObserveMethod());
        methods.put("/v3/election/resign", ElectionGrpc.getResignMethod());
        methods.put("/v3/cluster/member/add", ClusterGrpc.getMemberAddMethod());
        methods.put("/v3/cluster/member/remove", ClusterGrpc.getMemberRemoveMethod());
        methods.put("/v3/cluster/member/update", ClusterGrpc.getMemberUpdateMethod());
        methods.put("/v3/cluster/member/list", ClusterGrpc.getMemberListMethod());
        methods.put("/v3/cluster/member/promote", ClusterGrpc.getMemberPromoteMethod());
        methods.put("/v3/maintenance/alarm", MaintenanceGrpc.getAlarmMethod());
        methods.put("/v3/maintenance/status", MaintenanceGrpc.getStatusMethod());
        methods.put("/v3/maintenance/defragment", MaintenanceGrpc.getDefragmentMethod());
        methods.put("/v3/maintenance/hash", MaintenanceGrpc.getHashMethod());
        methods.put("/v3/maintenance/hashkv", MaintenanceGrpc.getHashKVMethod());
        methods.put("/v3/maintenance/snapshot", MaintenanceGrpc.getSnapshotMethod());
        methods.put("/v3/maintenance/transfer-leadership", MaintenanceGrpc.getMoveLeaderMethod());
        methods.put("/v3/maintenance/downgrade", MaintenanceGrpc.getDowngradeMethod());
        methods.put("/v3/auth/enable", AuthGrpc.getAuthEnableMethod());
        methods.put("/v3/auth/disable", AuthGrpc.getAuthDisableMethod());
        methods.put("/v3/auth/status", AuthGrpc.getAuthStatusMethod());
        methods.put("/v3/auth/authenticate", AuthGrpc.getAuthenticateMethod());
        methods.put("/v3/auth/user/add", AuthGrpc.getUserAddMethod());
        methods.put("/v3/auth/user/get", AuthGrpc.getUserGetMethod());
        methods.put("/v3/auth/user/list", AuthGrpc.getUserListMethod());
        methods.put("/v3/auth/user/delete", AuthGrpc.getUserDeleteMethod());
        methods.put("/v3/auth/user/changepw", AuthGrpc.getUserChangePasswordMethod());
        methods.put("/v3/auth/user/grant", AuthGrpc.getUserGrantRoleMethod());
        methods.put("/v3/auth/user/revoke", AuthGrpc.getUserRevokeRoleMethod());
        methods.put("/v3/auth/role/add", AuthGrpc.getRoleAddMethod());
        methods.put("/v3/auth/role/get", AuthGrpc.getRoleGetMethod());
        methods.put("/v3/auth/role/list", AuthGrpc.getRoleListMethod());
        methods.put("/v3/auth/role/delete", AuthGrpc.getRoleDeleteMethod());
        methods.put("/v3/auth/role/grant", AuthGrpc.getRoleGrantPermissionMethod());
        methods.put("/v3/auth/role/revoke", AuthGrpc.getRoleRevokePermissionMethod());
        methods.put("/nightjar/v1/admin/watchers", AdminGrpc.getListWatchersMethod());
        methods.put("/nightjar/v1/admin/cluster", AdminGrpc.getDescribeClusterMethod());
        methods.put("/nightjar/v1/admin/replica/add", AdminGrpc.getAddReplicaMethod());
        methods.put("/nightjar/v1/admin/usage", AdminGrpc.getDescribeUsageMethod());
        methods.put("/nightjar/v1/admin/version", AdminGrpc.getDescribeVersionMethod());
        methods.put("/nightjar/v1/admin/health", AdminGrpc.getDescribeHealthMethod());
        methods.put("/nightjar/v1/admin/standby/describe", AdminGrpc.getDescribeStandbyMethod());
        methods.put("/nightjar/v1/admin/standby/verify", AdminGrpc.getVerifyStandbyMethod());
        methods.put("/nightjar/v1/admin/standby/promote", AdminGrpc.getPromoteStandbyMethod());
        methods.put("/nightjar/v1/history/revision", HistoryGrpc.getFindRevisionMethod());
        methods.put("/nightjar/v1/history/log", HistoryGrpc.getLogMethod());
        methods.put("/nightjar/v1/keys/list", KeysGrpc.getListKeysMethod());
        return methods;
    }
}
