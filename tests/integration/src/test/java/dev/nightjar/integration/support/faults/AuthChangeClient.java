/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.proto.authpb.UserAddOptions;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.AuthRoleAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleListRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGetRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserListRequest;
import io.grpc.StatusRuntimeException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;

/**
 * Changes users and roles through random members, and checks that each acknowledged change is immediately visible
 * through another random member. Not thread-safe.
 */
final class AuthChangeClient implements AutoCloseable {
    private final List<ApiClient> members;
    private final RandomGenerator random;

    AuthChangeClient(List<String> endpoints, RandomGenerator random) {
        this.members = endpoints.stream().map(ApiClient::new).toList();
        this.random = random;
    }

    /**
     * Creates, modifies and deletes a user and a role. Returns early at the first call whose outcome is unknown.
     *
     * @param name a name that has not been used before
     */
    void step(String name) {
        try {
            // Each change depends on the previous one and is rejected if that is not visible yet.
            var _ = randomMember()
                    .roleAdd(AuthRoleAddRequest.newBuilder().setName(name).build());
            assertThat(roles()).as("roles after RoleAdd").contains(name);
            var _ = randomMember()
                    .userAdd(AuthUserAddRequest.newBuilder()
                            .setName(name)
                            .setOptions(UserAddOptions.newBuilder().setNoPassword(true))
                            .build());
            var _ = randomMember()
                    .userGrantRole(AuthUserGrantRoleRequest.newBuilder()
                            .setUser(name)
                            .setRole(name)
                            .build());
            assertThat(rolesOf(name)).as("roles after UserGrantRole").containsExactly(name);
            var _ = randomMember()
                    .roleDelete(AuthRoleDeleteRequest.newBuilder().setRole(name).build());
            assertThat(rolesOf(name)).as("roles after RoleDelete").isEmpty();
            var _ = randomMember()
                    .userDelete(AuthUserDeleteRequest.newBuilder().setName(name).build());
            assertThat(randomMember()
                            .userList(AuthUserListRequest.getDefaultInstance())
                            .getUsersList())
                    .as("users after UserDelete")
                    .doesNotContain(name);
        } catch (StatusRuntimeException e) {
            Calls.requireTransient(e);
        }
    }

    private List<String> roles() {
        return randomMember().roleList(AuthRoleListRequest.getDefaultInstance()).getRolesList();
    }

    private List<String> rolesOf(String user) {
        return randomMember()
                .userGet(AuthUserGetRequest.newBuilder().setName(user).build())
                .getRolesList();
    }

    private AuthGrpc.AuthBlockingStub randomMember() {
        return members.get(random.nextInt(members.size()))
                .auth()
                .withWaitForReady()
                .withDeadlineAfter(Calls.DEADLINE_MILLIS, TimeUnit.MILLISECONDS);
    }

    @Override
    public void close() {
        members.forEach(ApiClient::close);
    }
}
