/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AuthDisableRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleGetRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleListRequest;
import dev.nightjar.proto.etcdserverpb.AuthStatusRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGetRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserListRequest;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseStatus;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.ArrayList;
import java.util.List;

/**
 * A privileged client that sets up a server for {@link RandomCalls}, captures its state and cleans up. Not thread-safe.
 */
final class AdminClient implements AutoCloseable {
    /** A user with the root role whose name never occurs in a random request. */
    private static final String ADMIN_USER = "admin";

    private final ApiClient anonymous;
    private ApiClient client;
    private String token = "";

    AdminClient(String endpoint) {
        anonymous = new ApiClient(endpoint);
        client = anonymous;
    }

    /** Returns a client with full permissions. */
    ApiClient api() {
        return client;
    }

    /** Returns the admin token, or an empty string while authentication is disabled. */
    String token() {
        return token;
    }

    void addUsers() {
        Accounts.addRole(anonymous, "r", Permission.Type.READWRITE, "a", "c");
        Accounts.addUser(anonymous, "u", "r");
        Accounts.addUser(anonymous, ADMIN_USER, Accounts.ROOT);
    }

    /** Enables authentication and logs in. */
    void enableAuth() {
        var _ = Accounts.enable(anonymous);
        logIn();
    }

    void logIn() {
        token = Accounts.token(anonymous, ADMIN_USER);
        client = anonymous.withToken(token);
    }

    /** Revokes all leases and compacts physically, so that the state no longer changes in the background. */
    void quiesce() {
        revokeLeases();
        var _ = client.kv()
                .compact(CompactionRequest.newBuilder()
                        .setRevision(client.put("last", ""))
                        .setPhysical(true)
                        .build());
    }

    /** Returns a comparable summary of the keys, users and roles. */
    List<String> state() {
        List<String> state = new ArrayList<>();
        state.add("keys "
                + client.maintenance()
                        .hashKV(HashKVRequest.getDefaultInstance())
                        .getHash());
        state.add("auth revision "
                + client.auth()
                        .authStatus(AuthStatusRequest.getDefaultInstance())
                        .getAuthRevision());
        for (String user : users()) {
            state.add(user + " has roles "
                    + client.auth()
                            .userGet(AuthUserGetRequest.newBuilder()
                                    .setName(user)
                                    .build())
                            .getRolesList());
        }
        for (String role : roles()) {
            state.add(role + " grants "
                    + client.auth()
                            .roleGet(AuthRoleGetRequest.newBuilder()
                                    .setRole(role)
                                    .build())
                            .getPermList());
        }
        return state;
    }

    private List<String> users() {
        return client.auth().userList(AuthUserListRequest.getDefaultInstance()).getUsersList();
    }

    private List<String> roles() {
        return client.auth().roleList(AuthRoleListRequest.getDefaultInstance()).getRolesList();
    }

    private void revokeLeases() {
        for (LeaseStatus lease : client.lease()
                .leaseLeases(LeaseLeasesRequest.getDefaultInstance())
                .getLeasesList()) {
            try {
                var _ = client.lease()
                        .leaseRevoke(LeaseRevokeRequest.newBuilder()
                                .setID(lease.getID())
                                .build());
            } catch (StatusRuntimeException e) {
                assertThat(e.getStatus().getCode())
                        .as("revocation of a lease that just expired")
                        .isEqualTo(Status.Code.NOT_FOUND);
            }
        }
    }

    /** Disables authentication and removes all leases, users, roles and keys, except for one marker key. */
    void reset() {
        revokeLeases();
        var _ = client.auth().authDisable(AuthDisableRequest.getDefaultInstance());
        client = anonymous;
        token = "";
        for (String user : users()) {
            var _ = client.auth()
                    .userDelete(AuthUserDeleteRequest.newBuilder().setName(user).build());
        }
        for (String role : roles()) {
            var _ = client.auth()
                    .roleDelete(AuthRoleDeleteRequest.newBuilder().setRole(role).build());
        }
        var _ = client.kv()
                .deleteRange(DeleteRangeRequest.newBuilder()
                        .setKey(ApiClient.ZERO)
                        .setRangeEnd(ApiClient.ZERO)
                        .build());
        client.compact(client.put("last", ""));
    }

    @Override
    public void close() {
        anonymous.close();
    }
}
