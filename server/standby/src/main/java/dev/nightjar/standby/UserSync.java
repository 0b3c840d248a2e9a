/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import com.google.protobuf.ByteString;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.proto.authpb.Role;
import dev.nightjar.proto.authpb.User;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.AuthRoleGetRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleListRequest;
import dev.nightjar.proto.etcdserverpb.AuthStatusRequest;
import dev.nightjar.proto.etcdserverpb.AuthStatusResponse;
import dev.nightjar.proto.etcdserverpb.AuthUserGetRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserListRequest;
import dev.nightjar.proto.internal.StandbyCommand;
import dev.nightjar.proto.internal.Users;
import dev.nightjar.state.auth.AuthSnapshot;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Copies the source's users and roles when its auth revision changes. Permissions come from the API, so a revocation does not
 * wait for the snapshot that passwords need. Thread-safe.
 */
final class UserSync {

    private static final String ROOT = "root";

    private final SourceMember member;
    private final StandbyLog log;

    /** The source's state when the permissions were last copied. */
    private boolean enabled;

    private volatile long revision = -1;

    UserSync(SourceMember member, StandbyLog log) {
        this.member = member;
        this.log = log;
    }

    private AuthSnapshot own() {
        return log.registries().auth().view().snapshot();
    }

    /** Copies everything but passwords. A new user has none until {@link #copyPasswords}. */
    synchronized void copyPermissions() {
        AuthStatusResponse status = member.call(AuthGrpc.getAuthStatusMethod(), AuthStatusRequest.getDefaultInstance());
        if (status.getEnabled() == enabled && status.getAuthRevision() == revision) {
            return;
        }
        Users.Builder users = Users.newBuilder().setEnabled(status.getEnabled()).setRevision(status.getAuthRevision());
        try {
            readUsers(users);
            readRoles(users);
        } catch (RpcException e) {
            if (Errors.text(e.status()).endsWith("name not found")) {
                revision = Long.MAX_VALUE; // deleted since it was listed, so everything is read again
                return;
            }
            throw e;
        }
        // Changes during the reads have incremented the auth revision, and are copied by the next call.
        commit(users);
        enabled = status.getEnabled();
        revision = status.getAuthRevision();
    }

    private void readUsers(Users.Builder users) {
        Map<ByteString, User> known = byName(own().users());
        for (String name : member.call(AuthGrpc.getUserListMethod(), AuthUserListRequest.getDefaultInstance())
                .getUsersList()) {
            var request = AuthUserGetRequest.newBuilder().setName(name).build();
            User user = known.getOrDefault(
                    request.getNameBytes(),
                    User.newBuilder().setName(request.getNameBytes()).build());
            users.addUsers(user.toBuilder()
                    .clearRoles()
                    .addAllRoles(
                            member.call(AuthGrpc.getUserGetMethod(), request).getRolesList()));
        }
    }

    private void readRoles(Users.Builder users) {
        for (String name : member.call(AuthGrpc.getRoleListMethod(), AuthRoleListRequest.getDefaultInstance())
                .getRolesList()) {
            var request = AuthRoleGetRequest.newBuilder().setRole(name).build();
            Role.Builder role = Role.newBuilder().setName(request.getRoleBytes());
            if (!name.equals(ROOT)) { // whose permissions are reported, but neither stored nor used
                role.addAllKeyPermission(
                        member.call(AuthGrpc.getRoleGetMethod(), request).getPermList());
            }
            users.addRoles(role);
        }
    }

    private static Map<ByteString, User> byName(List<User> users) {
        return users.stream().collect(Collectors.toMap(User::getName, user -> user));
    }

    /**
     * Returns the source's auth revision at the last {@link #copyPermissions}, or {@link Long#MAX_VALUE} if that copy
     * was incomplete.
     */
    long revision() {
        return revision;
    }

    /** Takes only the passwords from a snapshot, whose permissions may be older than those that were copied. */
    synchronized void copyPasswords(AuthSnapshot snapshot) {
        copyPermissions();
        if (revision == Long.MAX_VALUE) {
            return;
        }
        Map<ByteString, User> stored = byName(snapshot.users());
        AuthSnapshot own = own();
        Users.Builder users = Users.newBuilder()
                .setEnabled(own.enabled())
                .setRevision(revision)
                .addAllRoles(own.roles());
        for (User user : own.users()) {
            users.addUsers(stored.getOrDefault(user.getName(), user).toBuilder()
                    .clearRoles()
                    .addAllRoles(user.getRolesList()));
        }
        commit(users);
        log.update(state -> state.setPasswordRevision(snapshot.revision()));
    }

    private void commit(Users.Builder users) {
        log.commit(StandbyCommand.newBuilder().setUsers(users));
    }
}
