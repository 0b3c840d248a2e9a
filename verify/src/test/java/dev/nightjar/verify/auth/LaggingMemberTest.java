/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.nightjar.api.authpb.Permission;
import dev.nightjar.api.etcdserverpb.AuthDisableRequest;
import dev.nightjar.api.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.api.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.PutResponse;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.server.StartFailure;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.verify.driver.Accounts;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.JsonCalls;
import dev.nightjar.verify.driver.RenewalCall;
import dev.nightjar.verify.driver.WatchCall;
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

/** A follower that is behind treats logins and auth changes that the leader has acknowledged as done. */
@ParameterizedClass
@ValueSource(strings = {"simple", "jwt"})
class LaggingMemberTest {
    private static final Duration LAG = Duration.ofMillis(150);

    private final LocalCluster cluster;
    private final int lagging;
    private final ApiClient leader;
    private final ApiClient follower;
    private final boolean simple;

    LaggingMemberTest(String tokens, @TempDir Path directory) throws IOException, StartFailure {
        simple = tokens.equals("simple");
        Path secret = Files.writeString(directory.resolve("secret"), "a secret of more than thirty-two bytes");
        cluster = LocalCluster.start(ClusterSettings.of(3)
                .with("bcrypt-cost", "4")
                .with("auth-token", simple ? tokens : "jwt,sign-method=HS256,priv-key=" + secret));
        int leading = cluster.leader();
        lagging = (leading + 1) % 3;
        leader = new ApiClient(address(leading));
        follower = new ApiClient(address(lagging));
        var _ = follower.revision();
        cluster.firewall().delay(leading, lagging, LAG);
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

    /** A new user with access to key "k", logged in at the leader. */
    private String newToken(ApiClient root, String name) {
        Accounts.addUser(root, name, "r");
        return Accounts.token(leader, name);
    }

    @Test
    void a_new_token_works_at_once() {
        Accounts.addRole(leader, "r", Permission.Type.READWRITE, "k", "");
        ApiClient root = Accounts.enable(leader);
        // The follower does not know yet that authentication is on.
        var _ = follower.withToken(Accounts.token(leader, Accounts.ROOT)).put("k", "0");
        var _ = follower.withToken(newToken(root, "put")).put("k", "1");
        RangeRequest local = RangeRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8("k"))
                .setSerializable(true)
                .build();
        assertThat(follower.withToken(newToken(root, "range")).kv().range(local).getCount())
                .isOne();
        assertThat(follower.withToken(newToken(root, "stream")).kv().rangeStream(local))
                .toIterable()
                .hasSize(1);
        ApiClient json = follower.with(new JsonCalls(address(lagging)));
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
        try (RenewalCall renewals = RenewalCall.open(follower.withToken(newToken(root, "renew")))) {
            renewals.send(lease);
            renewals.halfClose();
            assertThat(renewals.next().getTTL()).isEqualTo(100);
            assertThat(renewals.end().isOk()).isTrue();
        }
        ApiClient forged = follower.withToken("aaaaaaaaaaaaaaaa." + Long.MAX_VALUE);
        Refusals.assertCannotRead(forged, "k", "UNAUTHENTICATED: " + Refusals.INVALID_TOKEN);
    }

    @Test
    void acknowledged_changes_apply_at_once() {
        Accounts.addUser(leader, "u");
        Accounts.addUser(leader, "admin", Accounts.ROOT);
        ApiClient root = Accounts.enable(leader);
        String token = Accounts.token(leader, "u");
        for (String key : List.of("put", "watch")) {
            Refusals.assertReads(follower.withToken(Accounts.token(leader, Accounts.ROOT)), key); // catches up
            Accounts.addRole(root, key, Permission.Type.READWRITE, key, "");
            var _ = root.auth()
                    .userGrantRole(AuthUserGrantRoleRequest.newBuilder()
                            .setUser("u")
                            .setRole(key)
                            .build());
            ApiClient user = follower.withToken(simple ? token : Accounts.token(leader, "u"));
            if (key.equals("put")) {
                var _ = user.put(key, "1");
            } else {
                try (WatchCall watch = WatchCall.open(user)) {
                    assertThat(watch.created(WatchCall.key(key)).getCancelReason())
                            .isEmpty();
                }
            }
        }
        for (String method : List.of("Auth/AuthDisable", "KV/Compact", "Maintenance/Snapshot", "Lease/LeaseGrant")) {
            ApiClient admin = follower.withToken(Accounts.token(leader, "admin"));
            Refusals.assertReads(admin, "k");
            var _ = root.auth()
                    .userChangePassword(AuthUserChangePasswordRequest.newBuilder()
                            .setName("admin")
                            .setPassword("admin")
                            .build());
            assertThat(OpenCall.start(admin, "etcdserverpb." + method).finish(new byte[0]))
                    .as(method)
                    .endsWith(simple ? Refusals.INVALID_TOKEN : Refusals.OLD_REVISION);
        }
        var _ = root.auth().authDisable(AuthDisableRequest.getDefaultInstance());
        var _ = follower.put("k", "anonymous");
    }

    @Test
    void forged_tokens_from_the_future_are_refused_while_valid_ones_are_served() {
        var _ = Accounts.enable(leader);
        ApiClient root = follower.withToken(Accounts.token(leader, Accounts.ROOT));
        Refusals.assertReads(root, "k");
        ApiClient forged = follower.withToken("aaaaaaaaaaaaaaaa." + Long.MAX_VALUE);
        PutRequest put = ApiClient.putRequest("k", ByteString.EMPTY);
        List<ListenableFuture<PutResponse>> flood =
                Stream.generate(() -> forged.asyncKv().put(put)).limit(500).toList();
        long revision = root.put("k", "v");
        flood.forEach(call -> assertThatThrownBy(call::get).cause().hasMessageEndingWith(Refusals.INVALID_TOKEN));
        assertThat(root.revision()).isEqualTo(revision);
    }

    @Test
    void a_member_without_a_quorum_still_sends_a_snapshot_and_refuses_anonymous_callers() {
        var _ = Accounts.enable(leader);
        ApiClient root = follower.withToken(Accounts.token(leader, Accounts.ROOT));
        Refusals.assertReads(root, "k");
        cluster.firewall().isolate(lagging);
        assertThat(OpenCall.start(root, "etcdserverpb.Maintenance/Snapshot").finish(new byte[0]))
                .isEqualTo("OK");
        assertThatThrownBy(() -> follower.put("k", "v")).hasMessageEndingWith("user name is empty");
    }
}
