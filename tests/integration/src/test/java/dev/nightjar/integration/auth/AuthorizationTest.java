/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AuthDisableRequest;
import dev.nightjar.proto.etcdserverpb.AuthEnableRequest;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.AuthRoleDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserRevokeRoleRequest;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesRequest;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.HistoryGrpc;
import dev.nightjar.proto.v1.KeysGrpc;
import dev.nightjar.proto.v3electionpb.CampaignRequest;
import dev.nightjar.proto.v3electionpb.ElectionGrpc;
import dev.nightjar.proto.v3electionpb.LeaderKey;
import dev.nightjar.proto.v3electionpb.LeaderRequest;
import dev.nightjar.proto.v3electionpb.LeaderResponse;
import dev.nightjar.proto.v3electionpb.ProclaimRequest;
import dev.nightjar.proto.v3electionpb.ResignRequest;
import dev.nightjar.proto.v3lockpb.LockGrpc;
import dev.nightjar.proto.v3lockpb.LockRequest;
import dev.nightjar.proto.v3lockpb.LockResponse;
import dev.nightjar.proto.v3lockpb.UnlockRequest;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Requests are authorized when they are used, and before they have any effect. */
class AuthorizationTest {
    private static final String INVALID_TOKEN_ERROR = "UNAUTHENTICATED: " + AuthAssertions.INVALID_TOKEN;
    private static final String OLD_REVISION_ERROR = "INVALID_ARGUMENT: " + AuthAssertions.OLD_REVISION;
    private static final String NO_USER = "etcdserver: user name is empty";
    private static final ByteString KEY = ByteString.copyFromUtf8("k");
    private static final ByteString LOCK_NAME = ByteString.copyFromUtf8("own");
    private static final byte[] EMPTY = {};

    /** Every method that requires credentials and fails the call without them. */
    private static final List<String> METHODS = Stream.of(
                    KVGrpc.getServiceDescriptor(),
                    LeaseGrpc.getServiceDescriptor(),
                    ClusterGrpc.getServiceDescriptor(),
                    MaintenanceGrpc.getServiceDescriptor(),
                    AuthGrpc.getServiceDescriptor(),
                    AdminGrpc.getServiceDescriptor(),
                    HistoryGrpc.getServiceDescriptor(),
                    KeysGrpc.getServiceDescriptor(),
                    LockGrpc.getServiceDescriptor(),
                    ElectionGrpc.getServiceDescriptor())
            .flatMap(service -> service.getMethods().stream())
            .map(method -> method.getFullMethodName())
            .filter(name -> !name.endsWith("/Authenticate") && !name.endsWith("/DescribeHealth"))
            .toList();

    private final List<ApiClient> clients = new ArrayList<>();
    private @Nullable LocalCluster cluster;

    @TempDir
    Path directory;

    private ApiClient start(String flag, String value) throws StartupException {
        cluster = LocalCluster.start(
                ClusterSettings.of(1).with("bcrypt-cost", "4").with(flag, value));
        return connect();
    }

    private ApiClient start() throws StartupException {
        return start("auth-token", "simple");
    }

    private ApiClient startWithJwt() throws StartupException, IOException {
        Path secret = Files.writeString(directory.resolve("secret"), "a secret of more than thirty-two bytes");
        return start("auth-token", "jwt,sign-method=HS256,priv-key=" + secret);
    }

    private LocalMember member() {
        return Objects.requireNonNull(cluster).member(0);
    }

    private String address() {
        return URI.create(member().endpoint()).getAuthority();
    }

    private ApiClient connect() {
        clients.add(new ApiClient(address()));
        return clients.getLast();
    }

    @AfterEach
    void stop() {
        clients.forEach(ApiClient::close);
        if (cluster != null) {
            cluster.close();
        }
    }

    private static Map<String, OpenCall> openAll(ApiClient client) {
        Map<String, OpenCall> calls = new LinkedHashMap<>();
        METHODS.forEach(method -> calls.put(method, OpenCall.start(client, method)));
        return calls;
    }

    private static long raftIndex(ApiClient root) {
        return root.maintenance().status(StatusRequest.getDefaultInstance()).getRaftIndex();
    }

    private static void deleteUser(ApiClient root, String name) {
        var _ = root.auth()
                .userDelete(AuthUserDeleteRequest.newBuilder().setName(name).build());
    }

    private static void changePassword(ApiClient root, String name) {
        var _ = root.auth()
                .userChangePassword(AuthUserChangePasswordRequest.newBuilder()
                        .setName(name)
                        .setPassword(name)
                        .build());
    }

    private static void revokeRole(ApiClient root, String name, String role) {
        var _ = root.auth()
                .userRevokeRole(AuthUserRevokeRoleRequest.newBuilder()
                        .setName(name)
                        .setRole(role)
                        .build());
    }

    /** Returns a request that passes the validation that precedes authorization. */
    private static byte[] request(String method) {
        return method.endsWith("/Txn") ? putTxn().build().toByteArray() : EMPTY;
    }

    private static TxnRequest.Builder putTxn() {
        return TxnRequest.newBuilder()
                .addSuccess(RequestOp.newBuilder()
                        .setRequestPut(PutRequest.newBuilder().setKey(KEY)));
    }

    @Test
    void user_deleted_between_headers_and_message_is_rejected() throws StartupException {
        ApiClient anonymous = start();
        Accounts.addUser(anonymous, "admin", Accounts.ROOT);
        ApiClient root = Accounts.enable(anonymous);
        Map<String, OpenCall> calls = openAll(Accounts.logIn(anonymous, "admin"));
        deleteUser(root, "admin"); // same connection, so this is ordered after the headers
        long index = raftIndex(root);
        calls.forEach((method, call) ->
                assertThat(call.finish(request(method))).as(method).isEqualTo(INVALID_TOKEN_ERROR));
        assertThat(raftIndex(root)).isEqualTo(index);
    }

    @Test
    void auth_enabled_between_headers_and_message_is_enforced() throws StartupException {
        ApiClient anonymous = start();
        Map<String, OpenCall> calls = openAll(anonymous);
        ApiClient root = Accounts.enable(anonymous);
        long index = raftIndex(root);
        calls.forEach((method, call) -> assertThat(call.finish(request(method)))
                .as(method)
                .endsWith(method.endsWith("/AuthStatus") ? "OK" : NO_USER));
        assertThat(raftIndex(root)).isEqualTo(index);
    }

    @Test
    void anonymous_request_is_rejected_before_parsing() throws StartupException, IOException, InterruptedException {
        ApiClient anonymous = start();
        var _ = Accounts.enable(anonymous);
        byte[] malformed = {0x0a, 0x7f};
        METHODS.stream()
                .filter(method -> !method.endsWith("/AuthStatus"))
                .forEach(method -> assertThat(OpenCall.start(anonymous, method).finish(malformed))
                        .as(method)
                        .endsWith(NO_USER));
        try (HttpClient http = HttpClient.newHttpClient()) {
            HttpRequest put = HttpRequest.newBuilder(URI.create(member().endpoint() + "/v3/kv/put"))
                    .POST(HttpRequest.BodyPublishers.ofString("{\"key\":" + " ".repeat(1 << 20)))
                    .build();
            assertThat(http.send(put, HttpResponse.BodyHandlers.ofString()).body())
                    .contains(NO_USER);
        }
    }

    @Test
    void rejected_request_is_not_proposed() throws StartupException {
        ApiClient anonymous = start();
        Accounts.addRole(anonymous, "reader", Permission.Type.READ, "k", "l");
        Accounts.addUser(anonymous, "u", "reader");
        ApiClient root = Accounts.enable(anonymous);
        ApiClient reader = Accounts.logIn(anonymous, "u");
        LeaderKey.Builder leader = LeaderKey.newBuilder().setKey(KEY);
        Map<String, MessageLite.Builder> requests = Map.of(
                "etcdserverpb.KV/Put", PutRequest.newBuilder().setKey(KEY),
                "etcdserverpb.KV/DeleteRange", DeleteRangeRequest.newBuilder().setKey(KEY),
                "etcdserverpb.KV/Txn", putTxn(),
                "etcdserverpb.KV/Compact", CompactionRequest.newBuilder().setRevision(1),
                "etcdserverpb.Maintenance/Alarm",
                        AlarmRequest.newBuilder().setAction(AlarmRequest.AlarmAction.ACTIVATE),
                "v3lockpb.Lock/Lock", LockRequest.newBuilder().setName(KEY),
                "v3lockpb.Lock/Unlock", UnlockRequest.newBuilder().setKey(KEY),
                "v3electionpb.Election/Campaign", CampaignRequest.newBuilder().setName(KEY),
                "v3electionpb.Election/Proclaim", ProclaimRequest.newBuilder().setLeader(leader),
                "v3electionpb.Election/Resign", ResignRequest.newBuilder().setLeader(leader));
        long index = raftIndex(root);
        requests.forEach((method, request) -> {
            assertThat(OpenCall.start(anonymous, method).finish(request))
                    .as(method)
                    .endsWith(NO_USER);
            assertThat(OpenCall.start(reader, method).finish(request))
                    .as(method)
                    .endsWith(AuthAssertions.DENIED);
            assertThat(raftIndex(root)).as(method).isEqualTo(index);
        });
        TxnRequest.Builder nested = TxnRequest.newBuilder()
                .addSuccess(RequestOp.newBuilder().setRequestTxn(TxnRequest.getDefaultInstance()));
        assertThat(OpenCall.start(anonymous, "etcdserverpb.KV/Txn").finish(nested))
                .endsWith(NO_USER);
        AuthenticateRequest.Builder login =
                AuthenticateRequest.newBuilder().setName("u").setPassword("wrong");
        assertThat(OpenCall.start(anonymous, "etcdserverpb.Auth/Authenticate").finish(login))
                .contains("authentication failed");
        assertThat(raftIndex(root)).isEqualTo(index);
        assertThat(root.lease()
                        .leaseLeases(LeaseLeasesRequest.getDefaultInstance())
                        .getLeasesList())
                .isEmpty();
    }

    @Test
    void unauthorized_write_does_not_raise_the_quota_alarm() throws StartupException {
        ApiClient anonymous = start("quota-backend-bytes", "1000000");
        Accounts.addUser(anonymous, "u");
        ApiClient root = Accounts.enable(anonymous);
        ApiClient user = Accounts.logIn(anonymous, "u");
        PutRequest.Builder put = PutRequest.newBuilder().setKey(KEY).setValue(ByteString.copyFrom(new byte[1_100_000]));
        TxnRequest.Builder txn =
                TxnRequest.newBuilder().addSuccess(RequestOp.newBuilder().setRequestPut(put));
        assertThat(OpenCall.start(anonymous, "etcdserverpb.KV/Put").finish(put)).endsWith(NO_USER);
        assertThat(OpenCall.start(user, "etcdserverpb.KV/Put").finish(put)).endsWith(AuthAssertions.DENIED);
        assertThat(OpenCall.start(user, "etcdserverpb.KV/Txn").finish(txn)).endsWith(AuthAssertions.DENIED);
        assertThat(OpenCall.start(user, "etcdserverpb.KV/Put").finish(put.clearKey()))
                .endsWith("key is not provided");
        assertThat(root.maintenance().alarm(AlarmRequest.getDefaultInstance()).getAlarmsList())
                .isEmpty();
    }

    @Test
    void deleting_a_user_fails_its_pending_lock_and_observe_calls() throws StartupException {
        ApiClient anonymous = start();
        Accounts.addRole(anonymous, "r", Permission.Type.READWRITE, "own/", "own0");
        Accounts.addUser(anonymous, "u", "r");
        ApiClient root = Accounts.enable(anonymous);
        ApiClient user = Accounts.logIn(anonymous, "u");
        LockRequest lock = LockRequest.newBuilder().setName(LOCK_NAME).build();
        ByteString holderKey = Futures.getUnchecked(root.asyncLock().lock(lock)).getKey();
        Iterator<LeaderResponse> leaders = user.election()
                .observe(LeaderRequest.newBuilder().setName(LOCK_NAME).build());
        assertThat(leaders.next().getKv().getKey()).isEqualTo(holderKey);
        long revision = root.revision();
        ListenableFuture<LockResponse> waiting = user.asyncLock().lock(lock);
        Await.until("the user is in the queue", Duration.ofMinutes(1), () -> root.revision() > revision);
        deleteUser(root, "u");
        var _ = root.delete(holderKey.toStringUtf8());
        assertThatThrownBy(waiting::get).cause().hasMessage(INVALID_TOKEN_ERROR);
        assertThatThrownBy(leaders::next).hasMessage("UNKNOWN: " + AuthAssertions.DENIED);
        assertThat(root.asyncLock().lock(lock)).succeedsWithin(Duration.ofSeconds(30));
    }

    @Test
    void read_queued_by_backpressure_is_authorized_again() throws StartupException {
        ApiClient anonymous = start();
        long filledRevision =
                anonymous.fill(2000, i -> ApiClient.putRequest("k" + i, ByteString.copyFrom(new byte[400])));
        RangeRequest all = RangeRequest.newBuilder()
                .setKey(KEY)
                .setRangeEnd(ApiClient.ZERO)
                .setSerializable(true)
                .build();
        ManagedChannel slow = NettyChannelBuilder.forTarget(address())
                .usePlaintext()
                .flowControlWindow(65_535)
                .build();
        try {
            // The server queues these reads once 64 MiB of responses are unread.
            List<ClientCall<RangeRequest, RangeResponse>> calls = new ArrayList<>();
            BlockingQueue<String> outcomes = new LinkedBlockingQueue<>();
            for (int i = 0; i < 120; i++) {
                ClientCall<RangeRequest, RangeResponse> call =
                        slow.newCall(KVGrpc.getRangeMethod(), CallOptions.DEFAULT);
                call.start(outcomeListener(outcomes), new Metadata());
                call.sendMessage(all);
                call.halfClose();
                calls.add(call);
            }
            var _ = KVGrpc.newFutureStub(slow).put(ApiClient.putRequest("after the reads", KEY));
            Await.until("the reads have arrived", Duration.ofMinutes(1), () -> anonymous.revision() > filledRevision);
            var _ = Accounts.enable(anonymous).put("k", "secret");
            calls.forEach(call -> call.request(2));
            Await.until("the reads have completed", Duration.ofMinutes(1), () -> outcomes.size() == calls.size());
            assertThat(Set.copyOf(outcomes)).contains(NO_USER).isSubsetOf("k0", NO_USER);
        } finally {
            slow.shutdownNow();
        }
    }

    /** Records the first key of the response, or the error. */
    private static ClientCall.Listener<RangeResponse> outcomeListener(BlockingQueue<String> outcomes) {
        return new ClientCall.Listener<>() {
            @Override
            public void onMessage(RangeResponse response) {
                outcomes.add(response.getKvs(0).getKey().toStringUtf8());
            }

            @Override
            public void onClose(Status status, Metadata trailers) {
                if (!status.isOk()) {
                    outcomes.add(String.valueOf(status.getDescription()));
                }
            }
        };
    }

    @Test
    void jwt_is_revoked_for_all_methods_by_password_user_or_role_change() throws StartupException, IOException {
        ApiClient anonymous = startWithJwt();
        Accounts.addRole(anonymous, "r", Permission.Type.READ, "k", "");
        Accounts.addUser(anonymous, "admin", Accounts.ROOT, "r");
        ApiClient root = Accounts.enable(anonymous);
        List<Runnable> changes = List.of(
                () -> changePassword(root, "admin"),
                () -> revokeRole(root, "admin", "r"),
                () -> {
                    deleteUser(root, "admin");
                    Accounts.addUser(root, "admin", Accounts.ROOT, "r");
                },
                () -> {
                    var _ = root.auth()
                            .roleDelete(AuthRoleDeleteRequest.newBuilder()
                                    .setRole("r")
                                    .build());
                },
                () -> {
                    var _ = root.auth().authDisable(AuthDisableRequest.getDefaultInstance());
                    var _ = anonymous.auth().authEnable(AuthEnableRequest.getDefaultInstance());
                });
        for (Runnable change : changes) {
            ApiClient admin = Accounts.logIn(anonymous, "admin");
            long index = raftIndex(admin);
            change.run();
            ApiClient current = Accounts.logIn(anonymous, "admin");
            long indexAfterChange = raftIndex(current);
            assertThat(indexAfterChange).isGreaterThan(index);
            openAll(admin)
                    .forEach((method, call) ->
                            assertThat(call.finish(request(method))).as(method).endsWith(AuthAssertions.OLD_REVISION));
            try (WatchCall watch = WatchCall.open(admin)) {
                AuthAssertions.assertCannotWatch(
                        watch, WatchCall.key("k"), "InvalidArgument", AuthAssertions.OLD_REVISION);
            }
            assertThat(raftIndex(current)).isEqualTo(indexAfterChange);
        }
    }

    @Test
    void restart_preserves_jwt_validity_and_revocation() throws StartupException, IOException {
        ApiClient anonymous = startWithJwt();
        var _ = Accounts.enable(anonymous);
        String revoked = Accounts.token(anonymous, Accounts.ROOT);
        changePassword(anonymous.withToken(revoked), Accounts.ROOT);
        String valid = Accounts.token(anonymous, Accounts.ROOT);
        Accounts.addUser(anonymous.withToken(valid), "before");
        member().stop();
        member().start();
        ApiClient restarted = connect();
        Accounts.addUser(restarted.withToken(valid), "after");
        assertThatThrownBy(() -> Accounts.addUser(restarted.withToken(revoked), "never"))
                .hasMessage(OLD_REVISION_ERROR);
    }

    @Test
    void only_root_sees_the_watchers_with_their_users_and_the_cluster() throws StartupException {
        ApiClient anonymous = start();
        ApiClient root = Accounts.enable(anonymous);
        Accounts.addUser(root, "plain");
        ApiClient plain = Accounts.logIn(anonymous, "plain");
        assertThat(ServerHttp.send(
                                address(),
                                "POST",
                                "/nightjar/v1/admin/version",
                                "{}",
                                "Authorization",
                                Accounts.token(anonymous, "plain"))
                        .body())
                .contains("nightjar_version");
        AdminGrpc.getServiceDescriptor().getMethods().stream()
                .filter(method -> !method.equals(AdminGrpc.getDescribeVersionMethod()))
                .filter(method -> !method.equals(AdminGrpc.getDescribeHealthMethod()))
                .forEach(method -> assertThat(OpenCall.start(plain, method.getFullMethodName())
                                .finish(EMPTY))
                        .as(method.getFullMethodName())
                        .endsWith(AuthAssertions.DENIED));

        try (WatchCall watch = WatchCall.open(root)) {
            watch.createAndAwait(WatchCall.key("k"));
            String token = Accounts.token(anonymous, Accounts.ROOT);
            assertThat(ServerHttp.send(address(), "POST", "/nightjar/v1/admin/watchers", "{}", "Authorization", token)
                            .body())
                    .contains("\"user\":\"root\"");
        }
    }
}
