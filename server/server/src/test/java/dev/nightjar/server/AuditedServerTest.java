/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static dev.nightjar.wire.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import dev.nightjar.server.listener.ClientServices;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.PrototypeMarshaller;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.WebSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.BiFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Calls a real server and reads its audit log. */
@Timeout(300)
@Tag("full")
final class AuditedServerTest {
    private static final String SECRET = "s3cret";

    private final Path directory;
    private final Path file;
    private final List<ManagedChannel> channels = new ArrayList<>();

    AuditedServerTest(@TempDir Path directory) {
        this.directory = directory;
        this.file = directory.resolve("audit.log");
    }

    @AfterEach
    void closeClients() {
        channels.forEach(ManagedChannel::shutdownNow);
    }

    private ServerConfig config(Map<String, String> extra) throws Exception {
        Map<String, String> flags = new HashMap<>(Map.of(
                "data-dir", directory.resolve("data").toString(),
                "listen-peer-urls", "http://127.0.0.1:0",
                "listen-client-urls", "http://127.0.0.1:0",
                "advertise-client-urls", "http://127.0.0.1:0",
                "bcrypt-cost", "4",
                "audit-log", file.toString()));
        flags.putAll(extra);
        return ServerConfig.of(flags);
    }

    private NightjarServer startIntercepted(BiFunction<String, RawHandler, RawHandler> interceptor) throws Exception {
        ServerEnvironment real = ServerEnvironment.DEFAULT;
        var environment = new ServerEnvironment(
                real.loops(), real.network(), real.disk(), interceptor, null, real.clock(), List.of());
        return NightjarServer.start(config(Map.of()), new Metrics(), environment);
    }

    private Channel connect(NightjarServer server) {
        channels.add(NettyChannelBuilder.forAddress(server.clientAddresses().getFirst())
                .usePlaintext()
                .build());
        return channels.getLast();
    }

    private static <B extends Message.Builder> B parse(B builder, String text) throws IOException {
        TextFormat.merge(text, builder);
        return builder;
    }

    /** Calls a method with a request in text format, and returns the last response or the status, as text. */
    private static String call(Channel channel, String name, String request) throws IOException {
        MethodDescriptor<?, ?> method = ClientServices.methods().stream()
                .filter(candidate -> name.equals(candidate.getBareMethodName()))
                .findFirst()
                .orElseThrow();
        return call(channel, method, request);
    }

    private static <Q, R> String call(Channel channel, MethodDescriptor<Q, R> method, String text) throws IOException {
        var marshaller = (PrototypeMarshaller<Q>) method.getRequestMarshaller();
        Message prototype = (Message) Objects.requireNonNull(marshaller.getMessagePrototype());
        Q request = marshaller
                .getMessageClass()
                .cast(parse(prototype.newBuilderForType(), text).build());
        try {
            Iterator<R> responses =
                    ClientCalls.blockingServerStreamingCall(channel, method, CallOptions.DEFAULT, request);
            String last = "";
            while (responses.hasNext()) {
                last = responses.next().toString();
            }
            return last;
        } catch (StatusRuntimeException e) {
            return e.getStatus().toString();
        }
    }

    private static Channel logIn(Channel channel, String user) {
        var request = AuthenticateRequest.newBuilder()
                .setName(user)
                .setPassword(SECRET)
                .build();
        Metadata headers = new Metadata();
        headers.put(
                Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER),
                AuthGrpc.newBlockingStub(channel).authenticate(request).getToken());
        return ClientInterceptors.intercept(channel, MetadataUtils.newAttachHeadersInterceptor(headers));
    }

    private static void enableAuth(Channel channel) throws IOException {
        call(channel, "UserAdd", "name: 'root' password: 's3cret'");
        call(channel, "UserGrantRole", "user: 'root' role: 'root'");
        call(channel, "UserAdd", "name: 'alice' password: 's3cret'");
        call(channel, "AuthEnable", "");
    }

    /** Returns each line as "action user transport target result". */
    private List<String> lines() throws IOException {
        String text = Files.readString(file);
        return text.substring(0, text.lastIndexOf('\n') + 1)
                .lines()
                .map(line -> {
                    JsonObject json = JsonParser.parseString(line).getAsJsonObject();
                    return Stream.of("action", "user", "transport", "target", "result")
                            .filter(json::has)
                            .map(field -> json.get(field).toString().replace("\"", ""))
                            .filter(value -> !value.isEmpty())
                            .collect(Collectors.joining(" "));
                })
                .toList();
    }

    @Test
    void every_registered_method_is_listed_for_the_policy_test() throws Exception {
        Queue<String> registered = new ConcurrentLinkedQueue<>();
        startIntercepted((method, handler) -> {
                    registered.add(method);
                    return handler;
                })
                .close();
        assertThat(registered)
                .isNotEmpty()
                .isSubsetOf(ClientServices.methods().stream()
                        .map(MethodDescriptor::getFullMethodName)
                        .toList());
    }

    @Test
    void root_password_file_is_recorded_without_the_password() throws Exception {
        Path password = Files.writeString(directory.resolve("password"), SECRET);
        NightjarServer.start(config(Map.of("root-password-file", password.toString())))
                .close();
        assertThat(lines())
                .containsExactly(
                        "UserAdd internal {user:root} ok",
                        "RoleAdd internal {role:root} ok",
                        "UserGrantRole internal {role:root,user:root} ok",
                        "AuthEnable internal ok");
    }

    @Test
    void changes_logins_and_denials_are_recorded_once() throws Exception {
        try (NightjarServer server = NightjarServer.start(config(Map.of()))) {
            Channel anonymous = connect(server);
            enableAuth(anonymous);
            Channel root = logIn(anonymous, "root");
            Channel alice = logIn(anonymous, "alice");
            call(anonymous, "Authenticate", "name: 'root' password: 'not s3cret'");
            call(anonymous, "Range", "key: 'k'");
            call(root, "Put", "key: 'k' value: 's3cret'");
            call(root, "LeaseGrant", "ID: 1 TTL: 600");
            call(root, "Put", "key: 'k' value: 's3cret' lease: 1");
            call(alice, "Put", "key: 'k' value: 's3cret'");
            call(alice, "LeaseKeepAlive", "ID: 1");
            call(alice, "Lock", "name: 'k' lease: 1");
            call(alice, "UserDelete", "name: 'root'");
            call(alice, "Alarm", "action: ACTIVATE alarm: NOSPACE");
            call(root, "Alarm", "action: GET");
            call(root, "Alarm", "action: DEACTIVATE alarm: NOSPACE memberID: 255");
            call(root, "UserChangePassword", "name: 'bob' password: 's3cret'");
            call(root, "UserAdd", "password: 's3cret'");
            call(root, "MemberRemove", "ID: 255");
            call(root, "Compact", "revision: 2");
            call(root, "Snapshot", "");
            call(root, "Defragment", "");
        }
        assertThat(lines())
                .containsExactlyInAnyOrder(
                        "UserAdd grpc {user:root} ok",
                        "UserGrantRole grpc {role:root,user:root} ok",
                        "UserAdd grpc {user:alice} ok",
                        "AuthEnable grpc ok",
                        "Authenticate root grpc {user:root} ok",
                        "Authenticate alice grpc {user:alice} ok",
                        "Authenticate grpc {user:root} denied",
                        "Range grpc denied",
                        "Put alice grpc denied",
                        "LeaseKeepAlive alice grpc denied",
                        "Lock alice grpc denied",
                        "UserDelete alice grpc denied",
                        "Alarm alice grpc {alarm:NOSPACE,member:0,operation:ACTIVATE} denied",
                        "Alarm root grpc {alarm:NOSPACE,member:ff,operation:DEACTIVATE} ok",
                        "UserChangePassword root grpc {user:bob} failed",
                        "UserAdd root grpc {user:} failed",
                        "MemberRemove root grpc {member:ff} failed",
                        "Compact root grpc {revision:2} ok",
                        "Snapshot root grpc ok",
                        "Defragment root grpc ok");
        assertThat(Files.readAllLines(file))
                .allSatisfy(line -> assertThat(line)
                        .doesNotContain(SECRET, "$2a$")
                        .containsPattern("^\\{\"ts\":\"[-0-9]{10}T[:.0-9]{12}Z\".*\"address\":\"127.0.0.1:\\d+\""));
    }

    @Test
    void denials_within_streams_are_recorded() throws Exception {
        try (NightjarServer server = NightjarServer.start(config(Map.of()))) {
            Channel anonymous = connect(server);
            enableAuth(anonymous);
            Channel root = logIn(anonymous, "root");
            call(root, "RoleAdd", "name: 'r'");
            call(root, "RoleGrantPermission", "name: 'r' perm { key: 'k' }");
            call(root, "UserGrantRole", "user: 'alice' role: 'r'");
            Channel alice = logIn(anonymous, "alice");

            var watch = WatchGrpc.newBlockingV2Stub(alice).watch();
            var _ = watch.write(parse(WatchRequest.newBuilder(), "create_request { key: 'other' }")
                    .build());
            assertThat(watch.read().getCanceled()).isTrue();
            watch.cancel("done", null);

            var events = SubscriptionGrpc.newBlockingStub(alice)
                    .subscribe(parse(SubscribeRequest.newBuilder(), "ranges { key: 'k' }")
                            .build());
            var _ = events.next();
            call(root, "RoleRevokePermission", "role: 'r' key: 'k'");
            assertThatThrownBy(() -> events.forEachRemaining(_ -> {})).hasMessageContaining("permission denied");
        }
        assertThat(lines())
                .filteredOn(line -> line.endsWith("denied"))
                .containsExactly("Watch alice grpc denied", "Subscribe alice grpc denied");
    }

    @Test
    void transports_are_named() throws Exception {
        try (NightjarServer server = NightjarServer.start(config(Map.of()));
                HttpClient http = HttpClient.newHttpClient()) {
            enableAuth(connect(server));
            String url = server.clientUrls().getFirst().toString();
            var put = HttpRequest.newBuilder(URI.create(url + "/v3/kv/put"))
                    .POST(HttpRequest.BodyPublishers.ofString("{\"key\":\"aw==\"}"));
            var _ = http.send(put.build(), HttpResponse.BodyHandlers.discarding());
            var subscribe = HttpRequest.newBuilder(URI.create(url + "/nightjar/v1/subscribe?key=k"));
            var _ = http.send(subscribe.build(), HttpResponse.BodyHandlers.discarding());
            WebSocket socket = http.newWebSocketBuilder()
                    .buildAsync(URI.create(url.replace("http", "ws") + "/v3/watch"), new WebSocket.Listener() {})
                    .join();
            var _ = socket.sendText("{\"create_request\":{\"key\":\"aw==\"}}", true)
                    .join();
            await().until(() -> lines().contains("Watch websocket denied"));
            socket.abort();
            var _ = server.inProcess().call("etcdserverpb.KV/Range", Map.of(), new byte[0]);
            await().until(() -> lines().contains("Range in-process denied"));
        }
        assertThat(lines()).contains("Put http denied", "Subscribe sse denied");
    }

    @Test
    void change_whose_call_is_canceled_has_an_unknown_result() throws Exception {
        // The client disappears right after the handler has proposed the change.
        try (NightjarServer server = startIntercepted((method, handler) -> !method.endsWith("/RoleAdd")
                ? handler
                : (call, headers) -> new CancelAfterMessage(call, handler.start(call, headers)))) {
            Channel channel = connect(server);
            call(channel, "RoleAdd", "name: 'late'");
            await().until(() -> call(channel, "RoleList", "").contains("late"));
        }
        assertThat(lines()).containsExactly("RoleAdd grpc {role:late} unknown");
    }

    private record CancelAfterMessage(RawCall call, RawCall.Listener listener) implements RawCall.Listener {
        @Override
        public void onMessage(ByteBuf message) {
            listener.onMessage(message);
            listener.onCancel(RawCall.CANCELLED);
            call.finish(RawCall.CANCELLED);
        }

        @Override
        public void onHalfClose() {}

        @Override
        public void onCancel(Status status) {}
    }

    @Test
    void denial_at_apply_time_is_recorded() throws Exception {
        // Both requests are authorized in one task, so the lease is still empty when the second is checked. Both
        // are puts, because only commands of one queue keep their order.
        Queue<Runnable> held = new ConcurrentLinkedQueue<>();
        BiFunction<String, RawHandler, RawHandler> interceptor = (method, handler) -> method.endsWith("/Put")
                ? (call, headers) -> new HoldUntilSecondMessage(held, handler.start(call, headers))
                : handler;
        try (NightjarServer server = startIntercepted(interceptor)) {
            Channel anonymous = connect(server);
            enableAuth(anonymous);
            Channel root = logIn(anonymous, "root");
            call(root, "RoleAdd", "name: 'own'");
            call(root, "RoleGrantPermission", "name: 'own' perm { permType: WRITE key: 'own' }");
            assertThat(call(root, "UserGrantRole", "user: 'alice' role: 'own'")).startsWith("header");
            Channel alice = logIn(anonymous, "alice");
            call(root, "LeaseGrant", "ID: 1 TTL: 600");
            var _ = KVGrpc.newFutureStub(root)
                    .put(parse(PutRequest.newBuilder(), "key: 'k' lease: 1").build());
            await().until(() -> held.size() == 1);
            assertThat(call(alice, "Put", "key: 'own' lease: 1")).contains("permission denied");
        }
        assertThat(lines()).filteredOn(line -> line.endsWith("denied")).containsExactly("Put alice grpc denied");
    }

    private record HoldUntilSecondMessage(Queue<Runnable> held, RawCall.Listener listener) implements RawCall.Listener {
        @Override
        public void onMessage(ByteBuf message) {
            byte[] bytes = ByteBufUtil.getBytes(message);
            held.add(() -> listener.onMessage(Unpooled.wrappedBuffer(bytes)));
            if (held.size() == 2) {
                held.forEach(Runnable::run);
            }
        }

        @Override
        public void onHalfClose() {}

        @Override
        public void onCancel(Status status) {
            listener.onCancel(status);
        }
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void full_disk_fails_no_request_and_drops_are_counted() throws Exception {
        try (NightjarServer server = NightjarServer.start(config(Map.of("audit-log", "/dev/full")));
                HttpClient http = HttpClient.newHttpClient()) {
            Channel channel = connect(server);
            assertThat(call(channel, "RoleAdd", "name: 'a'")).startsWith("header");
            assertThat(call(channel, "RoleAdd", "name: 'b'")).startsWith("header");
            var metrics = HttpRequest.newBuilder(URI.create(server.clientUrls().getFirst() + "/metrics"))
                    .build();
            await().untilAsserted(() -> assertThat(http.send(metrics, HttpResponse.BodyHandlers.ofString())
                            .body())
                    .containsPattern("(?m)^nightjar_audit_dropped_total 2(\\.0)?$"));
        }
    }

    @Test
    void automatic_actions_are_recorded_without_a_user() throws Exception {
        var flags = Map.of(
                "auto-compaction-retention", "200ms", "quota-backend-bytes", "1000000", "auto-disarm-nospace", "true");
        try (NightjarServer server = NightjarServer.start(config(flags))) {
            Channel channel = connect(server);
            await().until(() -> call(channel, "Put", "key: 'k' value: '" + "v".repeat(300_000) + "'")
                    .contains("space exceeded"));
            await().untilAsserted(() -> assertThat(lines())
                    .anyMatch(line -> line.matches("Alarm internal .*NOSPACE.*:ACTIVATE} ok"))
                    .anyMatch(line -> line.matches("Compact internal .revision:\\d+} ok"))
                    .anyMatch(line -> line.matches("Alarm internal .*NOSPACE.*:DEACTIVATE} ok")));
        }
    }

    @Test
    void unusable_path_fails_the_start() {
        assertThatThrownBy(() -> NightjarServer.start(config(Map.of("audit-log", directory.toString()))))
                .isInstanceOf(StartupException.class)
                .hasMessageStartingWith("cannot open --audit-log " + directory);
        assertThatThrownBy(() -> config(Map.of("log-outputs", file.toString())))
                .hasMessageContaining("--audit-log must be");
    }
}
