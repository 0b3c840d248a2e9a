/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import static dev.nightjar.services.subscribe.TestMember.bytes;
import static dev.nightjar.services.subscribe.TestMember.prefixEnd;
import static dev.nightjar.services.subscribe.TestMember.prefixes;
import static dev.nightjar.services.subscribe.TestSubscription.describe;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AuthDisableRequest;
import dev.nightjar.proto.etcdserverpb.AuthEnableRequest;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.AuthRoleAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleRevokePermissionRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserRevokeRoleRequest;
import dev.nightjar.proto.v1.KeyRange;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.services.ChunkedResponse.MinReadRate;
import dev.nightjar.state.ApiError;
import io.grpc.Status;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The user {@code alice} may read the prefixes {@code a} and {@code b}, through one role each. */
@Timeout(300)
final class SubscribePermissionTest {
    private TestMember member;

    enum Revocation {
        PERMISSION,
        ROLE_OF_USER,
        ROLE,
        USER
    }

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        member = new TestMember(directory, MinReadRate.DEFAULT);
        addUser("root");
        grantRole("root", "root");
        addUser("alice");
        for (String prefix : List.of("a", "b")) {
            member.call(
                    AuthGrpc.getRoleAddMethod(), AuthRoleAddRequest.newBuilder().setName(prefix));
            member.call(
                    AuthGrpc.getRoleGrantPermissionMethod(),
                    AuthRoleGrantPermissionRequest.newBuilder()
                            .setName(prefix)
                            .setPerm(Permission.newBuilder()
                                    .setKey(bytes(prefix))
                                    .setRangeEnd(prefixEnd(prefix))));
            grantRole("alice", prefix);
        }
        enableAuth();
    }

    @AfterEach
    void stop() {
        member.close();
    }

    @Test
    void every_range_is_checked_before_anything_is_sent() throws Exception {
        assertThat(subscribeAsAlice("a", "d").end().getCode()).isEqualTo(Status.Code.PERMISSION_DENIED);
        assertThat(member.subscribe(prefixes("a").build().toByteArray(), Map.of())
                        .end()
                        .getDescription())
                .isEqualTo(ApiError.USER_EMPTY.text());
        assertThat(subscribeAsAlice("a", "b").next().hasReset()).isTrue();
    }

    @Test
    void a_pattern_needs_its_literal_prefix_for_as_long_as_it_runs() throws Exception {
        assertThat(matchAsAlice("*/a").end().getCode()).isEqualTo(Status.Code.PERMISSION_DENIED);
        TestSubscription subscription = matchAsAlice("b*/a").synced();

        revoke(Revocation.PERMISSION);

        assertThat(subscription.end().getCode()).isEqualTo(Status.Code.PERMISSION_DENIED);
    }

    private TestSubscription matchAsAlice(String pattern) throws Exception {
        return member.subscribe(
                prefixes()
                        .addRanges(KeyRange.newBuilder().setPattern(bytes(pattern)))
                        .build()
                        .toByteArray(),
                member.login("alice"));
    }

    @ParameterizedTest
    @EnumSource
    void a_revocation_ends_the_streams_that_need_the_permission(Revocation revocation) throws Exception {
        TestSubscription idle = subscribeAsAlice("b").synced();
        TestSubscription active = subscribeAsAlice("a", "b").synced();

        revoke(revocation);
        member.put("a", "secret");

        assertThat(active.end().getCode()).isEqualTo(Status.Code.PERMISSION_DENIED);
        assertThat(idle.end().getCode()).isEqualTo(Status.Code.PERMISSION_DENIED);
    }

    @Test
    void a_revocation_ends_a_snapshot() throws Exception {
        member.fill("b", 2000, 1000);
        TestSubscription subscription = subscribeAsAlice("b");
        subscription.next();

        revoke(Revocation.PERMISSION);

        assertThat(subscription.readAll()).hasSizeLessThanOrEqualTo(1).noneMatch(SubscribeResponse::hasSynced);
        assertThat(subscription.end().getCode()).isEqualTo(Status.Code.PERMISSION_DENIED);
    }

    @Test
    void unrelated_changes_do_not_end_a_stream_even_if_they_revoke_its_token() throws Exception {
        TestSubscription subscription = subscribeAsAlice("a").synced();

        addUser("bob");
        revoke(Revocation.ROLE_OF_USER);
        member.call(AuthGrpc.getAuthDisableMethod(), AuthDisableRequest.newBuilder());
        enableAuth();
        member.put("a", "1");

        assertThat(describe(subscription.next())).isEqualTo("changes a=1 @2");
    }

    @Test
    void a_new_password_ends_a_stream_as_unauthenticated() throws Exception {
        TestSubscription subscription = subscribeAsAlice("a").synced();

        member.call(
                AuthGrpc.getUserChangePasswordMethod(),
                AuthUserChangePasswordRequest.newBuilder().setName("alice").setPassword("new"));

        assertThat(subscription.end().getCode()).isEqualTo(Status.Code.UNAUTHENTICATED);
    }

    @Test
    void enabling_auth_ends_anonymous_streams() throws Exception {
        member.call(AuthGrpc.getAuthDisableMethod(), AuthDisableRequest.newBuilder());
        member.useCredentials(Map.of());
        // More than the monitor checks in one task.
        List<TestSubscription> subscriptions = new ArrayList<>();
        for (int i = 0; i < 600; i++) {
            subscriptions.add(member.subscribe(prefixes("a")).synced());
        }

        enableAuth();

        for (TestSubscription subscription : subscriptions) {
            assertThat(subscription.end().getCode()).isEqualTo(Status.Code.PERMISSION_DENIED);
        }
    }

    private TestSubscription subscribeAsAlice(String... prefixes) throws Exception {
        return member.subscribe(prefixes(prefixes).build().toByteArray(), member.login("alice"));
    }

    /** Takes the prefix {@code b} from alice. */
    private void revoke(Revocation revocation) throws Exception {
        switch (revocation) {
            case PERMISSION ->
                member.call(
                        AuthGrpc.getRoleRevokePermissionMethod(),
                        AuthRoleRevokePermissionRequest.newBuilder()
                                .setRole("b")
                                .setKey(bytes("b"))
                                .setRangeEnd(prefixEnd("b")));
            case ROLE_OF_USER ->
                member.call(
                        AuthGrpc.getUserRevokeRoleMethod(),
                        AuthUserRevokeRoleRequest.newBuilder().setName("alice").setRole("b"));
            case ROLE ->
                member.call(
                        AuthGrpc.getRoleDeleteMethod(),
                        AuthRoleDeleteRequest.newBuilder().setRole("b"));
            case USER ->
                member.call(
                        AuthGrpc.getUserDeleteMethod(),
                        AuthUserDeleteRequest.newBuilder().setName("alice"));
        }
    }

    private void addUser(String name) throws Exception {
        member.call(
                AuthGrpc.getUserAddMethod(),
                AuthUserAddRequest.newBuilder().setName(name).setPassword(name));
    }

    private void grantRole(String user, String role) throws Exception {
        member.call(
                AuthGrpc.getUserGrantRoleMethod(),
                AuthUserGrantRoleRequest.newBuilder().setUser(user).setRole(role));
    }

    private void enableAuth() throws Exception {
        member.call(AuthGrpc.getAuthEnableMethod(), AuthEnableRequest.newBuilder());
        member.useCredentials(member.login("root"));
    }
}
