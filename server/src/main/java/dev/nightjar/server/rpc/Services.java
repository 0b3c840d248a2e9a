/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.AuthChange;
import dev.nightjar.core.auth.Caller;
import dev.nightjar.server.rpc.Authority.Need;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import io.grpc.Metadata;
import io.netty.handler.codec.http2.Http2Headers;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiFunction;

/** All methods that are served at the level of bytes, by their full names. Built once at the start. */
public final class Services {
    private final CallGuard guard;
    private final LeaderBoundStreams streams;
    private final Duration slow;
    private final Authority authority;
    private final Map<String, RawHandler> handlers = new LinkedHashMap<>();

    /**
     * @param guard is asked before each call
     * @param streams ends those that want a leader when there is none
     * @param slow the log warns of unary calls that take longer
     */
    public Services(CallGuard guard, LeaderBoundStreams streams, Authority authority, Duration slow) {
        this.guard = guard;
        this.streams = streams;
        this.slow = slow;
        this.authority = authority;
    }

    /** The handlers of all methods that were added. */
    public Map<String, RawHandler> handlers() {
        return handlers;
    }

    public Services add(KvService kv) {
        unary("etcdserverpb.KV/Range", Need.NOTHING, kv::range);
        stream("etcdserverpb.KV/RangeStream", kv::rangeStream);
        unary("etcdserverpb.KV/Put", Need.NOTHING, kv::put);
        unary("etcdserverpb.KV/DeleteRange", Need.NOTHING, kv::deleteRange);
        unary("etcdserverpb.KV/Txn", Need.NOTHING, kv::txn);
        unary("etcdserverpb.KV/Compact", Need.ROOT, kv::compact);
        return this;
    }

    public Services add(WatchServer watch) {
        stream("etcdserverpb.Watch/Watch", watch::watch);
        return this;
    }

    public Services add(LeaseService lease) {
        unary("etcdserverpb.Lease/LeaseGrant", Need.USER, lease::grant);
        unary("etcdserverpb.Lease/LeaseRevoke", Need.USER, lease::revoke);
        stream("etcdserverpb.Lease/LeaseKeepAlive", lease::keepAlive);
        unary("etcdserverpb.Lease/LeaseTimeToLive", Need.USER, lease::timeToLive);
        unary("etcdserverpb.Lease/LeaseLeases", Need.USER, lease::leases);
        return this;
    }

    public Services add(LockService lock) {
        unary("v3lockpb.Lock/Lock", Need.NOTHING, lock::lock);
        unary("v3lockpb.Lock/Unlock", Need.NOTHING, lock::unlock);
        return this;
    }

    public Services add(ElectionService election) {
        unary("v3electionpb.Election/Campaign", Need.NOTHING, election::campaign);
        unary("v3electionpb.Election/Proclaim", Need.NOTHING, election::proclaim);
        unary("v3electionpb.Election/Leader", Need.NOTHING, election::leader);
        stream("v3electionpb.Election/Observe", election::observe);
        unary("v3electionpb.Election/Resign", Need.NOTHING, election::resign);
        return this;
    }

    public Services add(AuthService auth) {
        unary("etcdserverpb.Auth/AuthEnable", Need.ROOT, auth.change(AuthChange.ENABLE));
        unary("etcdserverpb.Auth/AuthDisable", Need.ROOT, auth.change(AuthChange.DISABLE));
        unary("etcdserverpb.Auth/AuthStatus", Need.NOTHING, auth::status);
        withoutCredentials("etcdserverpb.Auth/Authenticate", auth::authenticate);
        unary("etcdserverpb.Auth/UserAdd", Need.ROOT, auth::addUser);
        unary("etcdserverpb.Auth/UserGet", Need.NOTHING, auth::user);
        unary("etcdserverpb.Auth/UserList", Need.ROOT, auth::users);
        unary("etcdserverpb.Auth/UserDelete", Need.ROOT, auth.change(AuthChange.USER_DELETE));
        unary("etcdserverpb.Auth/UserChangePassword", Need.ROOT, auth::changePassword);
        unary("etcdserverpb.Auth/UserGrantRole", Need.ROOT, auth.change(AuthChange.USER_GRANT_ROLE));
        unary("etcdserverpb.Auth/UserRevokeRole", Need.ROOT, auth.change(AuthChange.USER_REVOKE_ROLE));
        unary("etcdserverpb.Auth/RoleAdd", Need.ROOT, auth.change(AuthChange.ROLE_ADD));
        unary("etcdserverpb.Auth/RoleGet", Need.NOTHING, auth::role);
        unary("etcdserverpb.Auth/RoleList", Need.ROOT, auth::roles);
        unary("etcdserverpb.Auth/RoleDelete", Need.ROOT, auth.change(AuthChange.ROLE_DELETE));
        unary("etcdserverpb.Auth/RoleGrantPermission", Need.ROOT, auth.change(AuthChange.ROLE_GRANT_PERMISSION));
        unary("etcdserverpb.Auth/RoleRevokePermission", Need.ROOT, auth.change(AuthChange.ROLE_REVOKE_PERMISSION));
        return this;
    }

    public Services add(MaintenanceService maintenance) {
        HashService hashes = maintenance.hashes();
        unary("etcdserverpb.Maintenance/Status", Need.USER, maintenance::status);
        unary("etcdserverpb.Maintenance/Alarm", Need.USER, maintenance::alarm);
        unary("etcdserverpb.Maintenance/Hash", Need.ROOT, hashes::hash);
        unary("etcdserverpb.Maintenance/HashKV", Need.ROOT, hashes::hashKv);
        unary("etcdserverpb.Maintenance/Defragment", Need.ROOT, maintenance::defragment);
        unary("etcdserverpb.Maintenance/MoveLeader", Need.ROOT, maintenance::moveLeader);
        unary("etcdserverpb.Maintenance/Downgrade", Need.ROOT, maintenance.downgrades()::downgrade);
        SnapshotService snapshots = maintenance.snapshots();
        guarded(
                "etcdserverpb.Maintenance/Snapshot",
                true,
                permitted(Need.ROOT, (call, caller) -> snapshots.snapshot(call)));
        return this;
    }

    public Services add(ClusterService cluster) {
        unary("etcdserverpb.Cluster/MemberList", Need.USER, cluster::memberList);
        unary("etcdserverpb.Cluster/MemberAdd", Need.ROOT, cluster::memberAdd);
        unary("etcdserverpb.Cluster/MemberRemove", Need.ROOT, cluster::memberRemove);
        unary("etcdserverpb.Cluster/MemberUpdate", Need.ROOT, cluster::memberUpdate);
        unary("etcdserverpb.Cluster/MemberPromote", Need.ROOT, cluster::memberPromote);
        return this;
    }

    private void unary(String method, Need need, UnaryCall.Handler handler) {
        CallLog log = CallLog.of(method, slow);
        guarded(method, false, permitted(need, (call, caller) -> new UnaryCall(call, caller, handler).toldTo(log)));
    }

    /** Lets those begin whom the method is open to. */
    private RawHandler permitted(Need need, BiFunction<RawCall, Caller, RawCall.Listener> begin) {
        return (call, headers) -> {
            Caller caller = authority.identify(call, headers).caller();
            ApiError refused = caller == null ? ApiError.INVALID_AUTH_TOKEN : authority.check(need, caller);
            if (caller == null || refused != null) {
                call.finish(Errors.status(Objects.requireNonNull(refused)), new Metadata());
                return RawCall.Listener.DEAF;
            }
            return begin.apply(call, caller);
        };
    }

    /** For a call that is made to get credentials: those that come with it may be void. */
    private void withoutCredentials(String method, UnaryCall.Handler handler) {
        CallLog log = CallLog.of(method, slow);
        guarded(method, false, (call, headers) -> new UnaryCall(call, Caller.ANONYMOUS, handler).toldTo(log));
    }

    private void stream(String method, RawHandler handler) {
        guarded(method, true, handler);
    }

    private void guarded(String method, boolean stream, RawHandler handler) {
        handlers.put(method, (RawCall call, Http2Headers headers) -> {
            authority.recognize(call, headers);
            ApiError refused = guard.check(method, headers, stream);
            if (refused != null) {
                call.finish(Errors.status(refused), new Metadata());
                return RawCall.Listener.DEAF;
            }
            return stream && CallGuard.wantsLeader(headers)
                    ? streams.start(call, headers, handler)
                    : handler.start(call, headers);
        });
    }
}
