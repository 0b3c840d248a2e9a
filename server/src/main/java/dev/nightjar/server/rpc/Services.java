/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import static dev.nightjar.server.rpc.AccessPolicy.ANYONE;
import static dev.nightjar.server.rpc.AccessPolicy.LOCK;
import static dev.nightjar.server.rpc.AccessPolicy.LOCK_WITH_LEASE;
import static dev.nightjar.server.rpc.AccessPolicy.LOGIN;
import static dev.nightjar.server.rpc.AccessPolicy.ROOT;
import static dev.nightjar.server.rpc.AccessPolicy.ROOT_MAINTENANCE;
import static dev.nightjar.server.rpc.AccessPolicy.ROOT_PROPOSAL;
import static dev.nightjar.server.rpc.AccessPolicy.USER;
import static dev.nightjar.server.rpc.AccessPolicy.USER_PROPOSAL;

import dev.nightjar.core.apply.AuthChange;
import dev.nightjar.wire.RawHandler;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/** All methods that are served at the level of bytes, by their full names. Built once at the start. */
public final class Services {
    private final CallInterceptor guard;
    private final Duration slow;
    private final Authority authority;
    private final Map<String, RawHandler> handlers = new LinkedHashMap<>();

    /**
     * @param guard is asked before each call
     * @param streams ends those that want a leader when there is none
     * @param slow the log warns of unary calls that take longer
     */
    public Services(CallInterceptor guard, Authority authority, Duration slow) {
        this.guard = guard;
        this.slow = slow;
        this.authority = authority;
    }

    /** The handlers of all methods that were added. */
    public Map<String, RawHandler> handlers() {
        return handlers;
    }

    public Services add(KvService kv) {
        unary("etcdserverpb.KV/Range", USER, kv::range);
        serverStream("etcdserverpb.KV/RangeStream", USER, kv::rangeStream);
        unary("etcdserverpb.KV/Put", USER, kv::put);
        unary("etcdserverpb.KV/DeleteRange", USER, kv::deleteRange);
        unary("etcdserverpb.KV/Txn", ANYONE, (call, message) -> {
            // etcd serves an empty transaction to anonymous callers. Any other one is refused before it is parsed.
            if (!message.isReadable() || call.admitRead(may -> may.view().checkUser(may.caller()))) {
                kv.txn(call, message);
            }
        });
        unary("etcdserverpb.KV/Compact", ROOT_PROPOSAL, kv::compact);
        return this;
    }

    public Services add(WatchServer watch) {
        bidirectional("etcdserverpb.Watch/Watch", watch::watch);
        return this;
    }

    public Services add(LeaseService lease) {
        unary("etcdserverpb.Lease/LeaseGrant", USER_PROPOSAL, lease::grant);
        unary("etcdserverpb.Lease/LeaseRevoke", USER, lease::revoke);
        bidirectional("etcdserverpb.Lease/LeaseKeepAlive", lease::keepAlive);
        unary("etcdserverpb.Lease/LeaseTimeToLive", USER, lease::timeToLive);
        unary("etcdserverpb.Lease/LeaseLeases", USER, lease::leases);
        return this;
    }

    public Services add(LockService lock) {
        unary("v3lockpb.Lock/Lock", LOCK_WITH_LEASE, lock::lock);
        unary("v3lockpb.Lock/Unlock", LOCK, lock::unlock);
        return this;
    }

    public Services add(ElectionService election) {
        unary("v3electionpb.Election/Campaign", LOCK_WITH_LEASE, election::campaign);
        unary("v3electionpb.Election/Proclaim", LOCK_WITH_LEASE, election::proclaim);
        unary("v3electionpb.Election/Leader", LOCK, election::leader);
        serverStream("v3electionpb.Election/Observe", LOCK, election::observe);
        unary("v3electionpb.Election/Resign", LOCK, election::resign);
        return this;
    }

    public Services add(AuthService auth) {
        unary("etcdserverpb.Auth/AuthEnable", ROOT_PROPOSAL, auth.change(AuthChange.ENABLE));
        unary("etcdserverpb.Auth/AuthDisable", ROOT_PROPOSAL, auth.change(AuthChange.DISABLE));
        unary("etcdserverpb.Auth/AuthStatus", ANYONE, auth::status);
        unary("etcdserverpb.Auth/Authenticate", LOGIN, auth::authenticate);
        unary("etcdserverpb.Auth/UserAdd", ROOT_PROPOSAL, auth::addUser);
        unary("etcdserverpb.Auth/UserGet", USER, auth::user);
        unary("etcdserverpb.Auth/UserList", ROOT, auth::users);
        unary("etcdserverpb.Auth/UserDelete", ROOT_PROPOSAL, auth.change(AuthChange.USER_DELETE));
        unary("etcdserverpb.Auth/UserChangePassword", ROOT_PROPOSAL, auth::changePassword);
        unary("etcdserverpb.Auth/UserGrantRole", ROOT_PROPOSAL, auth.change(AuthChange.USER_GRANT_ROLE));
        unary("etcdserverpb.Auth/UserRevokeRole", ROOT_PROPOSAL, auth.change(AuthChange.USER_REVOKE_ROLE));
        unary("etcdserverpb.Auth/RoleAdd", ROOT_PROPOSAL, auth.change(AuthChange.ROLE_ADD));
        unary("etcdserverpb.Auth/RoleGet", USER, auth::role);
        unary("etcdserverpb.Auth/RoleList", ROOT, auth::roles);
        unary("etcdserverpb.Auth/RoleDelete", ROOT_PROPOSAL, auth.change(AuthChange.ROLE_DELETE));
        unary("etcdserverpb.Auth/RoleGrantPermission", ROOT_PROPOSAL, auth.change(AuthChange.ROLE_GRANT_PERMISSION));
        unary("etcdserverpb.Auth/RoleRevokePermission", ROOT_PROPOSAL, auth.change(AuthChange.ROLE_REVOKE_PERMISSION));
        return this;
    }

    public Services add(MaintenanceService maintenance) {
        HashService hashes = maintenance.hashes();
        unary("etcdserverpb.Maintenance/Status", USER, maintenance::status);
        unary("etcdserverpb.Maintenance/Alarm", USER_PROPOSAL, maintenance::alarm);
        unary("etcdserverpb.Maintenance/Hash", ROOT_MAINTENANCE, hashes::hash);
        unary("etcdserverpb.Maintenance/HashKV", ROOT_MAINTENANCE, hashes::hashKv);
        unary("etcdserverpb.Maintenance/Defragment", ROOT_MAINTENANCE, maintenance::defragment);
        unary("etcdserverpb.Maintenance/MoveLeader", ROOT_MAINTENANCE, maintenance::moveLeader);
        unary("etcdserverpb.Maintenance/Downgrade", ROOT_PROPOSAL, maintenance.downgrades()::downgrade);
        serverStream("etcdserverpb.Maintenance/Snapshot", ROOT_MAINTENANCE, maintenance.snapshots()::snapshot);
        return this;
    }

    public Services add(ClusterService cluster) {
        unary("etcdserverpb.Cluster/MemberList", USER, cluster::memberList);
        unary("etcdserverpb.Cluster/MemberAdd", ROOT_PROPOSAL, cluster::memberAdd);
        unary("etcdserverpb.Cluster/MemberRemove", ROOT_PROPOSAL, cluster::memberRemove);
        unary("etcdserverpb.Cluster/MemberUpdate", ROOT_PROPOSAL, cluster::memberUpdate);
        unary("etcdserverpb.Cluster/MemberPromote", ROOT_PROPOSAL, cluster::memberPromote);
        return this;
    }

    private void unary(String method, AccessPolicy policy, UnaryCall.Handler handler) {
        CallLog log = CallLog.of(method, slow);
        AuthorizedCall.Handler start = (call, authorization) -> new UnaryCall(call, authorization, handler).toldTo(log);
        guarded(method, false, AuthorizedCall.singleRequest(authority, policy, start));
    }

    private void serverStream(String method, AccessPolicy policy, AuthorizedCall.Handler handler) {
        guarded(method, true, AuthorizedCall.singleRequest(authority, policy, handler));
    }

    private void bidirectional(String method, AuthorizedCall.Handler handler) {
        guarded(method, true, AuthorizedCall.bidirectional(authority, handler));
    }

    private void guarded(String method, boolean stream, RawHandler handler) {
        handlers.put(method, guard.intercept(method, stream, handler));
    }
}
