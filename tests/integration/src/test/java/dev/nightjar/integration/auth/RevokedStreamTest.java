/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AuthDisableRequest;
import dev.nightjar.proto.etcdserverpb.AuthEnableRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserRevokeRoleRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.SnapshotRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.v3electionpb.LeaderRequest;
import dev.nightjar.proto.v3electionpb.LeaderResponse;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.MetadataUtils;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Streams end when their caller loses the permission. The user {@code u} may read {@code a} and {@code b}, by one role each. */
@Tag("full")
@Timeout(120)
class RevokedStreamTest {
    private static final String DENIED = "rpc error: code = PermissionDenied desc = " + AuthAssertions.DENIED;

    private LocalCluster cluster;
    private String address;
    private ApiClient anonymous;
    private ApiClient root;
    private ApiClient user;

    @BeforeEach
    void start() throws StartupException {
        cluster = LocalCluster.start(ClusterSettings.of(1).with("bcrypt-cost", "4"));
        address = URI.create(cluster.member(0).endpoint()).getAuthority();
        anonymous = new ApiClient(address);
        Accounts.addRole(anonymous, "a", Permission.Type.READ, "a", "b");
        Accounts.addRole(anonymous, "b", Permission.Type.READ, "b", "c");
        Accounts.addUser(anonymous, "u", "a", "b");
        root = Accounts.enable(anonymous);
        user = Accounts.logIn(anonymous, "u");
    }

    @AfterEach
    void stop() {
        anonymous.close();
        cluster.close();
    }

    private void revoke(String name, String role) {
        var _ = root.auth()
                .userRevokeRole(AuthUserRevokeRoleRequest.newBuilder()
                        .setName(name)
                        .setRole(role)
                        .build());
    }

    private void deleteUser() {
        var _ = root.auth()
                .userDelete(AuthUserDeleteRequest.newBuilder().setName("u").build());
    }

    private static void assertRevoked(WatchResponse response, long watchId) {
        assertThat(response.getEventsList()).isEmpty();
        assertThat(response.getCanceled()).isTrue();
        assertThat(response.getWatchId()).isEqualTo(watchId);
        assertThat(response.getCancelReason()).isEqualTo(DENIED);
    }

    @Test
    void only_the_watchers_that_need_a_revoked_permission_are_canceled() {
        try (WatchCall active = WatchCall.open(user);
                WatchCall idle = WatchCall.open(user)) {
            var _ = active.createAndAwait(WatchCall.key("a").setWatchId(1));
            var _ = active.createAndAwait(WatchCall.key("a1")
                    .setRangeEnd(ByteString.copyFromUtf8("c"))
                    .setWatchId(2));
            var _ = idle.createAndAwait(WatchCall.key("b").setWatchId(3));

            revoke("u", "b");
            root.put("b1", "secret");
            long revision = root.put("a", "1");

            assertRevoked(active.next(), 2);
            assertThat(active.next().getEvents(0).getKv().getModRevision()).isEqualTo(revision);
            assertRevoked(idle.next(), 3);
            // The ID is free again.
            assertThat(active.createAndAwait(WatchCall.key("a2").setWatchId(2)).getCanceled())
                    .isFalse();
            root.put("a2", "2");
            assertThat(active.next().getEvents(0).getKv().getValue().toStringUtf8())
                    .isEqualTo("2");
        }
    }

    @Test
    void watcher_that_is_behind_gets_nothing_that_was_written_after_the_revocation() {
        try (WatchCall call = WatchCall.openUnread(user)) {
            call.read(2);
            var _ = call.createAndAwait(WatchCall.key("a").setWatchId(1));
            var _ = call.createAndAwait(
                    WatchCall.prefix("b").setWatchId(2).setPrevKv(true).setFragment(true));
            root.putConcurrently(16, i -> ApiClient.putRequest("b" + i, ByteString.copyFrom(new byte[1 << 20])));

            revoke("u", "b");
            long first = root.put("b1", "secret");
            root.put("a", "1");
            call.read(Integer.MAX_VALUE);

            List<WatchResponse> responses = new ArrayList<>(call.until(response -> response.getWatchId() == 1));
            responses.removeLast();
            assertRevoked(responses.removeLast(), 2);
            assertThat(responses.stream()
                            .flatMap(response -> response.getEventsList().stream())
                            .map(event -> event.getKv().getModRevision()))
                    .allMatch(revision -> revision < first);
        }
    }

    @Test
    void revision_that_needs_a_chunked_response_is_withheld_too() {
        root.putConcurrently(16, i -> ApiClient.putRequest("b" + i, ByteString.copyFrom(new byte[1 << 20])));
        try (WatchCall call = WatchCall.open(user)) {
            var _ = call.createAndAwait(WatchCall.key("a").setWatchId(1));
            var _ = call.createAndAwait(WatchCall.prefix("b").setWatchId(2).setPrevKv(true));

            revoke("u", "b");
            var _ = root.kv()
                    .deleteRange(DeleteRangeRequest.newBuilder()
                            .setKey(ByteString.copyFromUtf8("b"))
                            .setRangeEnd(ByteString.copyFromUtf8("c"))
                            .build());
            root.put("a", "1");

            assertRevoked(call.next(), 2);
            assertThat(call.next().getWatchId()).isEqualTo(1);
        }
    }

    @Test
    void new_password_ends_the_stream() {
        try (WatchCall call = WatchCall.open(user)) {
            var _ = call.createAndAwait(WatchCall.key("a"));

            var _ = root.auth()
                    .userChangePassword(AuthUserChangePasswordRequest.newBuilder()
                            .setName("u")
                            .setPassword("new")
                            .build());
            root.put("a", "secret");

            assertThat(call.awaitEnd().getCode()).isEqualTo(Status.Code.UNAUTHENTICATED);
        }
    }

    @Test
    void enabling_authentication_ends_anonymous_watches_but_not_those_of_users() {
        try (WatchCall known = WatchCall.open(user);
                WatchCall unknown = WatchCall.open(anonymous)) {
            var _ = known.createAndAwait(WatchCall.key("a"));
            var _ = root.auth().authDisable(AuthDisableRequest.getDefaultInstance());
            var _ = known.createAndAwait(WatchCall.key("z").setWatchId(9));
            var _ = unknown.createAndAwait(WatchCall.key("a"));

            var _ = anonymous.auth().authEnable(AuthEnableRequest.getDefaultInstance());
            Accounts.logIn(anonymous, Accounts.ROOT).put("a", "secret");

            assertThat(unknown.awaitEnd().getCode()).isEqualTo(Status.Code.PERMISSION_DENIED);
            assertRevoked(known.next(), 9);
            assertThat(known.next().getEventsCount()).isOne();
        }
    }

    @Test
    void watch_over_http_ends_with_its_user() throws Exception {
        HttpRequest request = HttpRequest.newBuilder(URI.create("http://" + address + "/v3/watch"))
                .version(HttpClient.Version.HTTP_1_1)
                .header("Authorization", Accounts.token(anonymous, "u"))
                .POST(HttpRequest.BodyPublishers.ofString("{\"create_request\":{\"key\":\"YQ==\"}}"))
                .build();
        HttpClient client = HttpClient.newHttpClient();
        try {
            Iterator<String> lines = client.send(request, HttpResponse.BodyHandlers.ofLines())
                    .body()
                    .iterator();
            assertThat(lines.next()).contains("created");

            deleteUser();
            root.put("a", "secret");

            assertThat(lines.next()).contains(AuthAssertions.DENIED);
            assertThat(lines.hasNext()).isFalse();
        } finally {
            client.shutdownNow();
        }
    }

    @Test
    void observer_gets_no_proclamation_after_the_revocation() {
        root.put("b/1", "first");
        Iterator<LeaderResponse> leaders = user.election()
                .observe(LeaderRequest.newBuilder()
                        .setName(ByteString.copyFromUtf8("b"))
                        .build());
        leaders.next();

        revoke("u", "b");
        root.put("b/1", "secret");

        assertThatThrownBy(leaders::next).hasMessageEndingWith(AuthAssertions.DENIED);
    }

    @Test
    void downloads_end_with_the_root_role_and_survive_unrelated_changes() {
        root.putConcurrently(16, i -> ApiClient.putRequest("z" + i, ByteString.copyFrom(new byte[1 << 20])));
        Accounts.addUser(root, "admin", Accounts.ROOT);
        Metadata token = new Metadata();
        token.put(Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER), Accounts.token(anonymous, "admin"));
        ManagedChannel slow = NettyChannelBuilder.forTarget(address)
                .usePlaintext()
                .flowControlWindow(65_535)
                .intercept(MetadataUtils.newAttachHeadersInterceptor(token))
                .build();
        try {
            var maintenance = MaintenanceGrpc.newBlockingStub(slow);
            Iterator<?> complete = maintenance.snapshot(SnapshotRequest.getDefaultInstance());
            complete.next();
            deleteUser();
            complete.forEachRemaining(_ -> {});

            var all = RangeRequest.newBuilder()
                    .setKey(ApiClient.ZERO)
                    .setRangeEnd(ApiClient.ZERO)
                    .build();
            List<Iterator<?>> downloads = List.of(
                    maintenance.snapshot(SnapshotRequest.getDefaultInstance()),
                    KVGrpc.newBlockingStub(slow).rangeStream(all));
            downloads.forEach(Iterator::next);
            var unary = slow.newCall(KVGrpc.getRangeMethod(), CallOptions.DEFAULT.withMaxInboundMessageSize(32 << 20));
            CompletableFuture<Metadata> started = new CompletableFuture<>();
            CompletableFuture<Status> ended = new CompletableFuture<>();
            unary.start(
                    new ClientCall.Listener<>() {
                        @Override
                        public void onHeaders(Metadata headers) {
                            started.complete(headers);
                        }

                        @Override
                        public void onClose(Status status, Metadata trailers) {
                            ended.complete(status);
                        }
                    },
                    new Metadata());
            unary.sendMessage(all);
            unary.halfClose();
            var _ = started.join();
            revoke("admin", Accounts.ROOT);
            unary.request(1);

            assertThat(ended.join().getDescription()).isEqualTo(AuthAssertions.DENIED);

            assertThat(downloads)
                    .allSatisfy(download -> assertThatThrownBy(() -> download.forEachRemaining(_ -> {}))
                            .hasMessageEndingWith(AuthAssertions.DENIED));
        } finally {
            slow.shutdownNow();
        }
    }
}
