/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AuthRoleGetRequest;
import dev.nightjar.proto.etcdserverpb.AuthStatusRequest;
import dev.nightjar.proto.etcdserverpb.AuthStatusResponse;
import dev.nightjar.proto.etcdserverpb.AuthUserListRequest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Users, roles and permissions survive a restart, both by log replay and from a Raft snapshot. */
@OnEveryServer(ClusterSize.ONE_AND_THREE)
@Tag("faults")
class AuthRestartTest {
    private static final int SNAPSHOT_WRITES = 100;

    @RegisterExtension
    final FreshServer fresh;

    AuthRestartTest(ServerKind kind) {
        fresh = new FreshServer(kind, "--bcrypt-cost=4", "--snapshot-count=" + SNAPSHOT_WRITES);
    }

    private static AuthStatusResponse status(ApiClient api) {
        return api.auth().authStatus(AuthStatusRequest.getDefaultInstance()).toBuilder()
                .clearHeader()
                .build();
    }

    private static void assertAuthEnforced(ApiClient api) {
        ApiClient user = Accounts.logIn(api, "u");
        AuthAssertions.assertCanRead(user, "a");
        AuthAssertions.assertCannotRead(user, "b", "PERMISSION_DENIED: " + AuthAssertions.DENIED);
        assertThatThrownBy(() -> user.put("a", "1")).hasMessage("PERMISSION_DENIED: " + AuthAssertions.DENIED);
        AuthAssertions.assertCannotRead(api, "a", "INVALID_ARGUMENT: etcdserver: user name is empty");
        ApiClient root = Accounts.logIn(api, Accounts.ROOT);
        assertThat(root.auth()
                        .userList(AuthUserListRequest.getDefaultInstance())
                        .getUsersList())
                .containsExactly("root", "u");
        assertThat(root.auth()
                        .roleGet(AuthRoleGetRequest.newBuilder().setRole("r").build())
                        .getPermList())
                .hasSize(1);
    }

    @Test
    void auth_state_survives_kill_and_graceful_restart() {
        Accounts.addRole(fresh.api(), "r", Permission.Type.READ, "a", "");
        Accounts.addUser(fresh.api(), "u", "r");
        var _ = Accounts.enable(fresh.api());
        AuthStatusResponse status = status(fresh.api());
        for (int restart = 0; restart < 2; restart++) {
            if (restart == 0) {
                fresh.server().kill();
            } else {
                fresh.server().terminate();
            }
            fresh.server().start();
            try (ApiClient api = new ApiClient(fresh.server().endpoint())) {
                assertThat(status(api)).isEqualTo(status);
                assertAuthEnforced(api);
                // The monitoring endpoints require no credentials.
                assertThat(ServerHttp.get(fresh.server(), "/health").body()).contains("\"health\":\"true\"");
                assertThat(ServerHttp.get(fresh.server(), "/metrics").body())
                        .contains("\netcd_debugging_auth_revision " + status.getAuthRevision() + "\n");
                // Force a snapshot, so that the next restart recovers from it instead of the log.
                ApiClient root = Accounts.logIn(api, Accounts.ROOT);
                long last =
                        root.putConcurrently(3 * SNAPSHOT_WRITES, i -> ApiClient.putRequest("k" + i, ApiClient.ZERO));
                root.compact(last);
            }
        }
    }
}
