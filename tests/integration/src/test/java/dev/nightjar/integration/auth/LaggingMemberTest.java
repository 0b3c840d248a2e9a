/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.JsonGatewayInterceptor;
import dev.nightjar.integration.support.driver.KeepAliveCall;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AuthDisableRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.ValueSource;

/** A lagging follower honors the logins and auth changes that the leader has acknowledged. */
@ParameterizedClass
@ValueSource(strings = {"simple", "jwt"})
class LaggingMemberTest {
    private static final Duration LAG = Duration.ofMillis(150);
    private static final RangeRequest SERIALIZABLE_RANGE = RangeRequest.newBuilder()
            .setKey(ByteString.copyFromUtf8("k"))
            .setSerializable(true)
            .build();

    private final LocalCluster cluster;
    private final int followerIndex;
    private final ApiClient leader;
    private final ApiClient follower;
    private final boolean simpleTokens;

    LaggingMemberTest(String tokenType, @TempDir Path directory) throws IOException, StartupException {
        simpleTokens = tokenType.equals("simple");
        Path secret = Files.writeString(directory.resolve("secret"), "a secret of more than thirty-two bytes");
        cluster = LocalCluster.start(ClusterSettings.of(3)
                .with("bcrypt-cost", "4")
                .with("auth-token", simpleTokens ? tokenType : "jwt,sign-method=HS256,priv-key=" + secret));
        int leaderIndex = cluster.leader();
        followerIndex = (leaderIndex + 1) % 3;
        leader = new ApiClient(address(leaderIndex));
        follower = new ApiClient(address(followerIndex));
        var _ = follower.revision();
        cluster.firewall().delay(leaderIndex, followerIndex, LAG);
    }

    private String address(int member) {
        return URI.create(cluster.member(member).endpoint()).getAuthority();
    }

    @AfterEach
    void stop() {
        leader.close();
        follower.close();
        cluster.close();
    }

    /** Creates a user with access to key "k" and returns a token issued by the leader. */
    private String newToken(ApiClient root, String name) {
        Accounts.addUser(root, name, "r");
        return Accounts.token(leader, name);
    }

    @Test
    void new_token_is_accepted_immediately() {
        Accounts.addRole(leader, "r", Permission.Type.READWRITE, "k", "");
        ApiClient root = Accounts.enable(leader);
        // The follower has not applied AuthEnable yet.
        var _ = follower.withToken(Accounts.token(leader, Accounts.ROOT)).put("k", "0");
        var _ = follower.withToken(newToken(root, "put")).put("k", "1");
        assertThat(follower.withToken(newToken(root, "range"))
                        .kv()
                        .range(SERIALIZABLE_RANGE)
                        .getCount())
                .isOne();
        assertThat(follower.withToken(newToken(root, "stream")).kv().rangeStream(SERIALIZABLE_RANGE))
                .toIterable()
                .hasSize(1);
        ApiClient json = follower.withInterceptor(new JsonGatewayInterceptor(address(followerIndex)));
        var _ = json.withToken(newToken(root, "json")).put("k", "2");
        try (WatchCall watch = WatchCall.open(follower.withToken(newToken(root, "watch")))) {
            for (int id = 1; id <= 3; id++) {
                watch.create(WatchCall.key("k").setWatchId(id));
            }
            watch.halfClose();
            for (int id = 1; id <= 3; id++) {
                assertThat(watch.next().getWatchId()).isEqualTo(id);
            }
        }
        long lease = root.grant(100);
        try (KeepAliveCall renewals = KeepAliveCall.open(follower.withToken(newToken(root, "renew")))) {
            renewals.send(lease);
            renewals.halfClose();
            assertThat(renewals.next().getTTL()).isEqualTo(100);
            assertThat(renewals.awaitEnd().isOk()).isTrue();
        }
        ApiClient forged = follower.withToken("aaaaaaaaaaaaaaaa." + Long.MAX_VALUE);
        AuthAssertions.assertCannotRead(forged, "k", "UNAUTHENTICATED: " + AuthAssertions.INVALID_TOKEN);
    }

    @Test
    void renewal_of_a_lease_that_the_member_does_not_know_yet_is_not_allowed_unchecked() {
        Accounts.addRole(leader, "r", Permission.Type.READWRITE, "k", "");
        Accounts.addUser(leader, "user", "r");
        ApiClient root = Accounts.enable(leader);
        ApiClient user = follower.withToken(Accounts.token(leader, "user"));
        var _ = user.put("k", "");
        cluster.member(followerIndex).disk().freeze();
        long lease = root.grant(100);
        var _ = root.kv()
                .put(ApiClient.putRequest("other", ByteString.EMPTY).toBuilder()
                        .setLease(lease)
                        .build());
        try (KeepAliveCall renewals = KeepAliveCall.open(user)) {
            renewals.send(lease);
            var _ = user.kv().range(SERIALIZABLE_RANGE); // follows the renewal on its connection
            cluster.member(followerIndex).disk().repair();
            assertThat(renewals.awaitEnd().getDescription()).isEqualTo("etcdserver: permission denied");
        }
    }

    @Test
    void acknowledged_auth_changes_take_effect_immediately() {
        Accounts.addUser(leader, "u");
        Accounts.addUser(leader, "admin", Accounts.ROOT);
        ApiClient root = Accounts.enable(leader);
        String token = Accounts.token(leader, "u");
        for (String key : List.of("put", "watch")) {
            AuthAssertions.assertCanRead(
                    follower.withToken(Accounts.token(leader, Accounts.ROOT)), key); // lets the follower catch up
            Accounts.addRole(root, key, Permission.Type.READWRITE, key, "");
            var _ = root.auth()
                    .userGrantRole(AuthUserGrantRoleRequest.newBuilder()
                            .setUser("u")
                            .setRole(key)
                            .build());
            ApiClient user = follower.withToken(simpleTokens ? token : Accounts.token(leader, "u"));
            if (key.equals("put")) {
                var _ = user.put(key, "1");
            } else {
                try (WatchCall watch = WatchCall.open(user)) {
                    assertThat(watch.createAndAwait(WatchCall.key(key)).getCancelReason())
                            .isEmpty();
                }
            }
        }
        for (String method : List.of("Auth/AuthDisable", "KV/Compact", "Maintenance/Snapshot", "Lease/LeaseGrant")) {
            ApiClient admin = follower.withToken(Accounts.token(leader, "admin"));
            AuthAssertions.assertCanRead(admin, "k");
            var _ = root.auth()
                    .userChangePassword(AuthUserChangePasswordRequest.newBuilder()
                            .setName("admin")
                            .setPassword("admin")
                            .build());
            assertThat(OpenCall.start(admin, "etcdserverpb." + method).finish(new byte[0]))
                    .as(method)
                    .endsWith(simpleTokens ? AuthAssertions.INVALID_TOKEN : AuthAssertions.OLD_REVISION);
        }
        var _ = root.auth().authDisable(AuthDisableRequest.getDefaultInstance());
        var _ = follower.put("k", "anonymous");
    }

    @Test
    void forged_tokens_with_a_future_index_are_rejected_while_valid_ones_are_served() {
        var _ = Accounts.enable(leader);
        ApiClient root = follower.withToken(Accounts.token(leader, Accounts.ROOT));
        AuthAssertions.assertCanRead(root, "k");
        ApiClient forged = follower.withToken("aaaaaaaaaaaaaaaa." + Long.MAX_VALUE);
        PutRequest put = ApiClient.putRequest("k", ByteString.EMPTY);
        List<ListenableFuture<PutResponse>> flood =
                Stream.generate(() -> forged.asyncKv().put(put)).limit(500).toList();
        long revision = root.put("k", "v");
        flood.forEach(call -> assertThatThrownBy(call::get).cause().hasMessageEndingWith(AuthAssertions.INVALID_TOKEN));
        assertThat(root.revision()).isEqualTo(revision);
    }

    @Test
    void member_without_quorum_serves_snapshots_and_rejects_anonymous_callers() {
        var _ = Accounts.enable(leader);
        ApiClient root = follower.withToken(Accounts.token(leader, Accounts.ROOT));
        AuthAssertions.assertCanRead(root, "k");
        cluster.firewall().isolate(followerIndex);
        assertThat(OpenCall.start(root, "etcdserverpb.Maintenance/Snapshot").finish(new byte[0]))
                .isEqualTo("OK");
        assertThatThrownBy(() -> follower.put("k", "v")).hasMessageEndingWith("user name is empty");
    }
}
