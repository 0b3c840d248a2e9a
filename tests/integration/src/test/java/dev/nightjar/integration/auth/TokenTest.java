/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.auth;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.ListenableFuture;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AuthDisableRequest;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.proto.etcdserverpb.AuthenticateResponse;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** How changes to a user affect its simple tokens and the watches created with them. */
@OnEveryServer(ClusterSize.ONE_AND_THREE)
class TokenTest {
    private static final String UNAUTHENTICATED = "UNAUTHENTICATED: " + AuthAssertions.INVALID_TOKEN;

    @RegisterExtension
    final FreshServer fresh;

    private final ServerKind kind;

    TokenTest(ServerKind kind) {
        this.kind = kind;
        fresh = new FreshServer(kind, "--bcrypt-cost=4").local();
    }

    /** Enables authentication with a user "u" that can read key "a", and returns a root client. */
    private ApiClient enableAuth() {
        Accounts.addRole(fresh.api(), "r", Permission.Type.READ, "a", "");
        Accounts.addUser(fresh.api(), "u", "r");
        return Accounts.enable(fresh.api());
    }

    private static void deleteUser(ApiClient root, String user) {
        var _ = root.auth()
                .userDelete(AuthUserDeleteRequest.newBuilder().setName(user).build());
    }

    private static void changePassword(ApiClient root, String password) {
        var _ = root.auth()
                .userChangePassword(AuthUserChangePasswordRequest.newBuilder()
                        .setName("u")
                        .setPassword(password)
                        .build());
    }

    @Test
    void password_change_invalidates_tokens() {
        ApiClient root = enableAuth();
        ApiClient user = Accounts.logIn(fresh.api(), "u");
        ApiClient secondSession = Accounts.logIn(fresh.api(), "u");
        AuthAssertions.assertCanRead(user, "a");
        changePassword(root, "u");
        AuthAssertions.assertCannotRead(user, "a", UNAUTHENTICATED);
        AuthAssertions.assertCannotRead(secondSession, "a", UNAUTHENTICATED);
        AuthAssertions.assertCanRead(root, "a");
        AuthAssertions.assertCanRead(Accounts.logIn(fresh.api(), "u"), "a");
    }

    @Test
    void login_racing_with_a_password_change_yields_no_valid_token() throws InterruptedException {
        ApiClient root = enableAuth();
        AuthGrpc.AuthFutureStub logins = AuthGrpc.newFutureStub(fresh.api().channel());
        String password = "u";
        for (int round = 0; round < 3; round++) {
            AuthenticateRequest request = AuthenticateRequest.newBuilder()
                    .setName("u")
                    .setPassword(password)
                    .build();
            List<ListenableFuture<AuthenticateResponse>> responses = Stream.generate(() -> logins.authenticate(request))
                    .limit(20)
                    .toList();
            password = "changed " + round;
            changePassword(root, password);
            for (ListenableFuture<AuthenticateResponse> response : responses) {
                try {
                    String token = response.get().getToken();
                    AuthAssertions.assertCannotRead(fresh.api().withToken(token), "a", UNAUTHENTICATED);
                } catch (ExecutionException e) {
                    assertThat(e).hasMessageContaining("etcdserver: authentication failed");
                }
            }
        }
    }

    @Test
    void token_of_a_deleted_user_stays_invalid_when_the_user_is_recreated() {
        ApiClient root = enableAuth();
        ApiClient user = Accounts.logIn(fresh.api(), "u");
        deleteUser(root, "u");
        AuthAssertions.assertCannotRead(user, "a", UNAUTHENTICATED);
        Accounts.addUser(root, "u", "r");
        AuthAssertions.assertCannotRead(user, "a", UNAUTHENTICATED);
    }

    @Test
    void deleting_a_user_ends_its_watch_except_in_etcd() {
        ApiClient root = enableAuth();
        try (WatchCall call = WatchCall.open(Accounts.logIn(fresh.api(), "u"))) {
            var _ = call.createAndAwait(WatchCall.key("a"));
            deleteUser(root, "u");
            long revision = root.put("a", "1");
            if (kind.isEtcd()) {
                assertThat(call.next().getEvents(0).getKv().getModRevision()).isEqualTo(revision);
            } else {
                assertThat(call.awaitEnd().getDescription()).isEqualTo(AuthAssertions.DENIED);
            }
        }
    }

    @Test
    void watch_survives_disabling_auth() {
        ApiClient root = enableAuth();
        try (WatchCall call = WatchCall.open(Accounts.logIn(fresh.api(), "u"))) {
            var _ = call.createAndAwait(WatchCall.key("a"));
            long enabled = root.put("a", "1");
            assertThat(call.next().getEvents(0).getKv().getModRevision()).isEqualTo(enabled);
            var _ = root.auth().authDisable(AuthDisableRequest.getDefaultInstance());
            long disabled = fresh.api().put("a", "2");
            assertThat(call.next().getEvents(0).getKv().getModRevision()).isEqualTo(disabled);
            // With authentication disabled, the invalid token is ignored.
            var _ = call.createAndAwait(WatchCall.key("b"));
            fresh.server().kill();
            fresh.server().start();
            assertResumes(enabled);
        }
    }

    private void assertResumes(long revision) {
        try (ApiClient api = new ApiClient(fresh.server().endpoint());
                WatchCall call = WatchCall.open(api)) {
            var _ = call.createAndAwait(WatchCall.key("a").setStartRevision(revision));
            assertThat(call.events(2).getFirst().getEvents(0).getKv().getModRevision())
                    .isEqualTo(revision);
        }
    }

    @Test
    void stream_stays_usable_after_a_denied_watch() {
        ApiClient root = enableAuth();
        try (WatchCall call = WatchCall.open(Accounts.logIn(fresh.api(), "u"))) {
            AuthAssertions.assertCannotWatch(call, WatchCall.key("b"), "PermissionDenied", AuthAssertions.DENIED);
            AuthAssertions.assertCannotWatch(call, WatchCall.prefix("a"), "PermissionDenied", AuthAssertions.DENIED);
            AuthAssertions.assertCannotWatch(call, WatchCall.allKeys(), "PermissionDenied", AuthAssertions.DENIED);
            AuthAssertions.assertCannotWatch(
                    call, WatchCall.key("a").setRangeEnd(ApiClient.ZERO), "PermissionDenied", AuthAssertions.DENIED);
            AuthAssertions.assertCannotWatch(call, WatchCall.key(""), "PermissionDenied", AuthAssertions.DENIED);
            AuthAssertions.assertCannotWatch(
                    call, WatchCall.key("").setRangeEnd(ApiClient.ZERO), "PermissionDenied", AuthAssertions.DENIED);
            assertThat(call.createAndAwait(WatchCall.key("a")).getCanceled()).isFalse();
            long revision = root.put("a", "1");
            assertThat(call.next().getEvents(0).getKv().getModRevision()).isEqualTo(revision);
        }
        try (WatchCall call = WatchCall.open(fresh.api())) {
            AuthAssertions.assertCannotWatch(
                    call, WatchCall.key("a"), "InvalidArgument", "etcdserver: user name is empty");
        }
    }
}
