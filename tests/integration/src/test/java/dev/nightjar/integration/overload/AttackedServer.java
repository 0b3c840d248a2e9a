/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import io.grpc.MethodDescriptor;
import io.grpc.protobuf.ProtoMethodDescriptorSupplier;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.junit.jupiter.api.Assertions;

/**
 * A server with the memory sizing of a 512 MiB container, authentication, a read-only user, and enough data for a large
 * response from most methods that can have one. Root is the bystander. Not thread-safe.
 */
final class AttackedServer implements AutoCloseable {
    static final String PREFIX = "data/";
    static final int KEYS = 800;
    static final ByteString VALUE = ByteString.copyFrom(new byte[10_000]);

    /** The name of the read-only user, of its role, and of an election. */
    static final String READER = "reader";

    static final ByteString LARGE_KEY = ByteString.copyFromUtf8(READER + "/leader");
    static final ByteString BYSTANDER_KEY = ByteString.copyFromUtf8("bystander");
    static final int LARGE_VALUE_BYTES = 1_400_000;

    /** The memory options are those of {@code memory.sh}. The optimizing compiler would keep the server from idling. */
    static final List<String> FLAGS = List.of(
            "-Xmx184m",
            "-XX:MaxDirectMemorySize=184m",
            "-Dnightjar.maxOffHeapBytes=" + (184 << 20),
            "-XX:TieredStopAtLevel=1",
            "--bcrypt-cost=4",
            "--auth-token-ttl=3600");

    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final ByteString BYSTANDER_VALUE = ByteString.copyFrom(new byte[50_000]);
    private static final long LEASE = 1;

    /** The values that select the most data, by the name of the request field. */
    private static final Map<String, Object> FIELDS = Map.of(
            "key",
            PREFIX,
            "range_end",
            "data0",
            "start_revision",
            1L,
            "ID",
            LEASE,
            "keys",
            true,
            "name",
            READER,
            "role",
            READER,
            "file_containing_symbol",
            "etcdserverpb.KV");

    private static final Set<String> NESTED_FIELDS =
            Set.of("range", "ranges", "create_request", "success", "request_range");

    /** Methods that change nothing but need the root role. */
    private static final Set<String> ROOT_METHODS = Set.of(
            "Snapshot", "UserList", "RoleList", "ListWatchers", "DescribeCluster", "DescribeUsage", "Hash", "HashKV");

    final ServerUnderTest process;
    final ApiClient root;
    final String readerToken;
    private final String rootToken;
    private final String adminToken;
    private final JsonObject gatewayPaths;

    AttackedServer(Path directory) {
        this(ServerKind.NIGHTJAR.newServer(directory, FLAGS));
    }

    AttackedServer(ServerUnderTest process) {
        this.process = process;
        process.start();
        ApiClient api = new ApiClient(process.endpoint(), 64 << 20);
        populate(api);
        root = Accounts.enable(api);
        rootToken = Accounts.token(api, Accounts.ROOT);
        Accounts.addUser(root, "admin", Accounts.ROOT);
        adminToken = Accounts.token(api, "admin");
        readerToken = Accounts.token(api, READER);
        gatewayPaths = JsonParser.parseString(
                        ServerHttp.get(process, "/v3/openapi.json").body())
                .getAsJsonObject()
                .getAsJsonObject("paths");
    }

    private static void populate(ApiClient api) {
        api.put(PREFIX + 0, "v".repeat(900_000)); // only in the history
        var _ = api.putConcurrently(KEYS, i -> ApiClient.putRequest(PREFIX + i, VALUE));
        api.put(LARGE_KEY, ByteString.copyFrom(new byte[LARGE_VALUE_BYTES]));
        api.put(BYSTANDER_KEY, BYSTANDER_VALUE);
        var _ = api.lease()
                .leaseGrant(
                        LeaseGrantRequest.newBuilder().setID(LEASE).setTTL(3600).build());
        var _ = api.fill(
                1000,
                i -> PutRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8("leased/%01000d".formatted(i)))
                        .setLease(LEASE)
                        .build());
        Accounts.addRole(api, READER, Permission.Type.READ, "a", "z".repeat(LARGE_VALUE_BYTES));
        List<String> roles = new ArrayList<>(List.of(READER));
        for (int i = 0; i < 32; i++) {
            String name = i + "n".repeat(30_000);
            Accounts.addRole(api, name, Permission.Type.READ, "a", "");
            var _ = api.auth()
                    .userAdd(AuthUserAddRequest.newBuilder()
                            .setName(name)
                            .setPassword("p")
                            .build());
            roles.add(name);
        }
        Accounts.addUser(api, READER, roles.toArray(String[]::new));
    }

    /** Returns the request with the largest response. */
    Transport.Request request(MethodDescriptor<?, ?> method) throws IOException {
        var schema = (ProtoMethodDescriptorSupplier) Objects.requireNonNull(method.getSchemaDescriptor());
        return request(method, fill(schema.getMethodDescriptor().getInputType()));
    }

    Transport.Request request(MethodDescriptor<?, ?> method, Message message) throws IOException {
        String name = method.getFullMethodName();
        String token = ROOT_METHODS.contains(method.getBareMethodName()) ? adminToken : readerToken;
        ByteString bytes = message.toByteString();
        for (String path : gatewayPaths.keySet()) {
            JsonObject verbs = gatewayPaths.getAsJsonObject(path);
            boolean post = verbs.has("post");
            if (verbs.getAsJsonObject(post ? "post" : "get")
                    .get("summary")
                    .getAsString()
                    .equals(name)) {
                return post
                        ? new Transport.Request(
                                name,
                                token,
                                bytes,
                                "POST",
                                path,
                                JsonFormat.printer().print(message))
                        : new Transport.Request(name, token, bytes, "GET", path + "?prefix=" + PREFIX, "");
            }
        }
        return new Transport.Request(name, token, bytes, "", "", "");
    }

    private static Message fill(Descriptor type) {
        DynamicMessage.Builder message = DynamicMessage.newBuilder(type);
        for (FieldDescriptor field : type.getFields()) {
            Object value = NESTED_FIELDS.contains(field.getName())
                    ? fill(field.getMessageType())
                    : FIELDS.get(field.getName());
            if (value instanceof String text && field.getType() == FieldDescriptor.Type.BYTES) {
                value = ByteString.copyFromUtf8(text);
            }
            if (value != null) {
                message.setField(field, field.isRepeated() ? List.of(value) : value);
            }
        }
        return message.build();
    }

    Attacker newAttacker() {
        return new Attacker(process instanceof InProcessHost host ? host.relayPort : process.clientPort());
    }

    /** Checks the bystander while an attack builds up, and again once the server is idle or has spent this CPU time. */
    void assertWithstandsAttack(Duration maxCpuTime) {
        assertBystanderIsServed();
        ProcessHandle handle = ProcessHandle.of(process.pid()).orElseThrow();
        List<Duration> cpuTimes = new ArrayList<>();
        Await.until("the server settles", Duration.ofMinutes(3), () -> {
            cpuTimes.add(handle.info().totalCpuDuration().orElse(Duration.ZERO));
            return Collections.frequency(cpuTimes, cpuTimes.getLast()) > 3
                    || cpuTimes.getLast().minus(cpuTimes.getFirst()).compareTo(maxCpuTime) > 0;
        });
        assertBystanderIsServed();
    }

    /** Logs in on a new connection, watches, writes, reads 50 kB and checks the health, all without a retry. */
    void assertBystanderIsServed() {
        Assertions.assertTimeoutPreemptively(TIMEOUT, () -> {
            try (ApiClient connection = new ApiClient(process.endpoint());
                    WatchCall watch = WatchCall.open(Accounts.logIn(connection, Accounts.ROOT))) {
                assertThat(watch.createAndAwait(WatchCall.key("event")).getCancelReason())
                        .isEmpty();
                long revision = root.put("event", "");
                assertThat(watch.next().getEvents(0).getKv().getModRevision()).isEqualTo(revision);
            }
            RangeRequest get = RangeRequest.newBuilder().setKey(BYSTANDER_KEY).build();
            assertThat(root.kv().range(get).getKvs(0).getValue()).isEqualTo(BYSTANDER_VALUE);
            String json = JsonFormat.printer().print(get);
            assertThat(ServerHttp.send(process.endpoint(), "POST", "/v3/kv/range", json, "Authorization", rootToken)
                            .body())
                    .hasSizeGreaterThan(BYSTANDER_VALUE.size());
            assertThat(ServerHttp.get(process, "/health").body()).contains("\"health\":\"true\"");
        });
    }

    void assertMemorySufficed() {
        assertThat(process.output().lines().stream()
                        .filter(line -> line.matches(".*(OutOf\\w*Memory|direct buffer memory).*"))
                        .findFirst())
                .isEmpty();
    }

    /** Stops the server, and fails if it has exited or has ever run out of memory. */
    @Override
    public void close() {
        try (process;
                root) {
            assertMemorySufficed();
            assertThat(process.isAlive()).as(process.output().tail()).isTrue();
        }
    }
}
