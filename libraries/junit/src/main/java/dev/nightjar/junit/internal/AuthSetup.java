/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.authpb.Role;
import dev.nightjar.proto.authpb.User;
import dev.nightjar.proto.etcdserverpb.AuthDisableRequest;
import dev.nightjar.proto.etcdserverpb.AuthEnableRequest;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.AuthRoleAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.state.auth.AuthSnapshot;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Makes the users, the roles and the enabled flag those of a {@link ClusterSpec}. Each configured user has a role of the
 * same name. A pair that has not changed is left alone, so that the tokens of its clients stay valid. Thread-safe.
 */
final class AuthSetup {
    private final ClusterSpec spec;
    private final Members members;
    private final Admin admin;

    /** The state after the last {@link #apply}. */
    private AuthSnapshot applied = new AuthSnapshot(false, 0, List.of(), List.of());

    AuthSetup(ClusterSpec spec, Members members, Admin admin) {
        this.spec = spec;
        this.members = members;
        this.admin = admin;
    }

    /** The leader must have applied all acknowledged writes. */
    synchronized void apply() {
        AuthSnapshot current = snapshot();
        Set<String> intact = intactNames(current);
        boolean staysEnabled = current.enabled() && intact.contains(ClusterSpec.ROOT);
        if (current.enabled() && !staysEnabled) { // root cannot be deleted otherwise
            admin.callOnce(AuthGrpc.getAuthDisableMethod(), AuthDisableRequest.getDefaultInstance());
        }
        deleteAllExcept(current, intact);
        String rootPassword = spec.rootPassword();
        if (rootPassword != null) {
            if (!intact.contains(ClusterSpec.ROOT)) {
                addUser(ClusterSpec.ROOT, rootPassword, List.of());
            }
            for (ClusterSpec.User user : spec.users()) {
                if (!intact.contains(user.name())) {
                    addUser(user.name(), user.password(), user.prefixes().isEmpty() ? List.of("") : user.prefixes());
                }
            }
            if (!staysEnabled) {
                admin.callOnce(AuthGrpc.getAuthEnableMethod(), AuthEnableRequest.getDefaultInstance());
            }
        }
        applied = snapshot();
    }

    private AuthSnapshot snapshot() {
        return members.leaderServer().faultHooks().auth();
    }

    private Set<String> intactNames(AuthSnapshot current) {
        Set<String> roles = applied.roles().stream()
                .filter(current.roles()::contains)
                .map(role -> role.getName().toStringUtf8())
                .collect(Collectors.toSet());
        return applied.users().stream()
                .filter(current.users()::contains)
                .map(user -> user.getName().toStringUtf8())
                .filter(roles::contains)
                .collect(Collectors.toSet());
    }

    private void deleteAllExcept(AuthSnapshot current, Set<String> kept) {
        for (User user : current.users()) {
            if (!kept.contains(user.getName().toStringUtf8())) {
                admin.callOnce(
                        AuthGrpc.getUserDeleteMethod(),
                        AuthUserDeleteRequest.newBuilder()
                                .setNameBytes(user.getName())
                                .build());
            }
        }
        for (Role role : current.roles()) {
            if (!kept.contains(role.getName().toStringUtf8())) {
                admin.callOnce(
                        AuthGrpc.getRoleDeleteMethod(),
                        AuthRoleDeleteRequest.newBuilder()
                                .setRoleBytes(role.getName())
                                .build());
            }
        }
    }

    private void addUser(String name, String password, List<String> prefixes) {
        admin.callOnce(
                AuthGrpc.getUserAddMethod(),
                AuthUserAddRequest.newBuilder()
                        .setName(name)
                        .setPassword(password)
                        .build());
        admin.callOnce(
                AuthGrpc.getRoleAddMethod(),
                AuthRoleAddRequest.newBuilder().setName(name).build());
        admin.callOnce(
                AuthGrpc.getUserGrantRoleMethod(),
                AuthUserGrantRoleRequest.newBuilder()
                        .setUser(name)
                        .setRole(name)
                        .build());
        for (String prefix : prefixes) {
            admin.callOnce(
                    AuthGrpc.getRoleGrantPermissionMethod(),
                    AuthRoleGrantPermissionRequest.newBuilder()
                            .setName(name)
                            .setPerm(Permission.newBuilder()
                                    .setPermType(Permission.Type.READWRITE)
                                    .setKey(Admin.prefixStart(prefix))
                                    .setRangeEnd(Admin.prefixEnd(prefix)))
                            .build());
        }
    }
}
