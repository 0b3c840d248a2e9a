/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.gateway;

import com.google.protobuf.Message;
import dev.nightjar.api.etcdserverpb.AuthGrpc;
import dev.nightjar.api.etcdserverpb.ClusterGrpc;
import dev.nightjar.api.etcdserverpb.KVGrpc;
import dev.nightjar.api.etcdserverpb.LeaseGrpc;
import dev.nightjar.api.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.api.etcdserverpb.WatchGrpc;
import dev.nightjar.api.v3electionpb.ElectionGrpc;
import dev.nightjar.api.v3lockpb.LockGrpc;
import dev.nightjar.wire.RawHandler;
import dev.nightjar.wire.WireObserver;
import io.grpc.MethodDescriptor;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Executor;

/**
 * The gRPC method behind a gateway path, with the handler and settings that serve it.
 *
 * @param maxMessageBytes the maximum size of a request, as protobuf
 * @param conversions converts large messages to and from JSON
 */
record Target(
        MethodDescriptor<?, ?> method,
        RawHandler handler,
        WireObserver observer,
        int maxMessageBytes,
        Executor conversions) {

    /** JSON is larger than protobuf: base64 alone adds a third. */
    private static final int TEXT_FACTOR = 2;

    /**
     * The gRPC method of each path, in the order of the documentation. Initializing it loads all API messages, so this
     * class is first used by the first request.
     */
    static final Map<String, MethodDescriptor<?, ?>> ALL = Collections.unmodifiableMap(all());

    String name() {
        return method.getFullMethodName();
    }

    /** Returns the maximum size of a request, as JSON. */
    int maxTextBytes() {
        return TEXT_FACTOR * maxMessageBytes;
    }

    Message request() {
        return prototype(method.getRequestMarshaller());
    }

    Message response() {
        return prototype(method.getResponseMarshaller());
    }

    private static Message prototype(MethodDescriptor.Marshaller<?> marshaller) {
        var generated = (MethodDescriptor.PrototypeMarshaller<?>) marshaller;
        return (Message) Objects.requireNonNull(generated.getMessagePrototype());
    }

    boolean takesOneRequest() {
        return method.getType().clientSendsOneMessage();
    }

    boolean givesOneAnswer() {
        return method.getType().serverSendsOneMessage();
    }

    private static Map<String, MethodDescriptor<?, ?>> all() {
        Map<String, MethodDescriptor<?, ?>> all = new LinkedHashMap<>();
        all.put("/v3/kv/range", KVGrpc.getRangeMethod());
        all.put("/v3/kv/put", KVGrpc.getPutMethod());
        all.put("/v3/kv/deleterange", KVGrpc.getDeleteRangeMethod());
        all.put("/v3/kv/txn", KVGrpc.getTxnMethod());
        all.put("/v3/kv/compaction", KVGrpc.getCompactMethod());
        all.put("/v3/watch", WatchGrpc.getWatchMethod());
        all.put("/v3/lease/grant", LeaseGrpc.getLeaseGrantMethod());
        all.put("/v3/lease/revoke", LeaseGrpc.getLeaseRevokeMethod());
        all.put("/v3/lease/keepalive", LeaseGrpc.getLeaseKeepAliveMethod());
        all.put("/v3/lease/timetolive", LeaseGrpc.getLeaseTimeToLiveMethod());
        all.put("/v3/lease/leases", LeaseGrpc.getLeaseLeasesMethod());
        all.put("/v3/kv/lease/revoke", LeaseGrpc.getLeaseRevokeMethod());
        all.put("/v3/kv/lease/timetolive", LeaseGrpc.getLeaseTimeToLiveMethod());
        all.put("/v3/kv/lease/leases", LeaseGrpc.getLeaseLeasesMethod());
        all.put("/v3/lock/lock", LockGrpc.getLockMethod());
        all.put("/v3/lock/unlock", LockGrpc.getUnlockMethod());
        all.put("/v3/election/campaign", ElectionGrpc.getCampaignMethod());
        all.put("/v3/election/proclaim", ElectionGrpc.getProclaimMethod());
        all.put("/v3/election/leader", ElectionGrpc.getLeaderMethod());
        all.put("/v3/election/observe", ElectionGrpc.getObserveMethod());
        all.put("/v3/election/resign", ElectionGrpc.getResignMethod());
        all.put("/v3/cluster/member/add", ClusterGrpc.getMemberAddMethod());
        all.put("/v3/cluster/member/remove", ClusterGrpc.getMemberRemoveMethod());
        all.put("/v3/cluster/member/update", ClusterGrpc.getMemberUpdateMethod());
        all.put("/v3/cluster/member/list", ClusterGrpc.getMemberListMethod());
        all.put("/v3/cluster/member/promote", ClusterGrpc.getMemberPromoteMethod());
        all.put("/v3/maintenance/alarm", MaintenanceGrpc.getAlarmMethod());
        all.put("/v3/maintenance/status", MaintenanceGrpc.getStatusMethod());
        all.put("/v3/maintenance/defragment", MaintenanceGrpc.getDefragmentMethod());
        all.put("/v3/maintenance/hash", MaintenanceGrpc.getHashMethod());
        all.put("/v3/maintenance/hashkv", MaintenanceGrpc.getHashKVMethod());
        all.put("/v3/maintenance/snapshot", MaintenanceGrpc.getSnapshotMethod());
        all.put("/v3/maintenance/transfer-leadership", MaintenanceGrpc.getMoveLeaderMethod());
        all.put("/v3/maintenance/downgrade", MaintenanceGrpc.getDowngradeMethod());
        all.put("/v3/auth/enable", AuthGrpc.getAuthEnableMethod());
        all.put("/v3/auth/disable", AuthGrpc.getAuthDisableMethod());
        all.put("/v3/auth/status", AuthGrpc.getAuthStatusMethod());
        all.put("/v3/auth/authenticate", AuthGrpc.getAuthenticateMethod());
        all.put("/v3/auth/user/add", AuthGrpc.getUserAddMethod());
        all.put("/v3/auth/user/get", AuthGrpc.getUserGetMethod());
        all.put("/v3/auth/user/list", AuthGrpc.getUserListMethod());
        all.put("/v3/auth/user/delete", AuthGrpc.getUserDeleteMethod());
        all.put("/v3/auth/user/changepw", AuthGrpc.getUserChangePasswordMethod());
        all.put("/v3/auth/user/grant", AuthGrpc.getUserGrantRoleMethod());
        all.put("/v3/auth/user/revoke", AuthGrpc.getUserRevokeRoleMethod());
        all.put("/v3/auth/role/add", AuthGrpc.getRoleAddMethod());
        all.put("/v3/auth/role/get", AuthGrpc.getRoleGetMethod());
        all.put("/v3/auth/role/list", AuthGrpc.getRoleListMethod());
        all.put("/v3/auth/role/delete", AuthGrpc.getRoleDeleteMethod());
        all.put("/v3/auth/role/grant", AuthGrpc.getRoleGrantPermissionMethod());
        all.put("/v3/auth/role/revoke", AuthGrpc.getRoleRevokePermissionMethod());
        return all;
    }
}
