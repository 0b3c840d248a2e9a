/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.BytesCall;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.AuthRoleAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import io.grpc.CallOptions;
import io.grpc.Metadata;
import io.grpc.Status;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Requests that gzip to a few kilobytes but are expensive to parse or apply. The server runs with a 256 MiB heap,
 * authentication and request logging. Another client's puts must succeed throughout.
 */
@OnEveryServer(ClusterSize.ONE)
@Tag("memory")
class ExpensiveRequestTest {
    private static final int TWO_MB = 2_000_000;

    /** Below {@code --max-request-bytes}, so that a write is accepted. */
    private static final int WRITE_BYTES = 1_500_000;

    /** Groups with field number 15, nested 50 deep. */
    private static final String GROUPS = "{".repeat(50) + "|".repeat(50);

    private static final String TXN = "etcdserverpb.KV/Txn";
    private static final String TOO_MANY_OPS = "etcdserver: too many operations in txn request";
    private static final String TOO_LARGE = "etcdserver: request is too large";
    private static final ByteString KEY = ByteString.copyFromUtf8("key");
    private static final RequestOp PUT = RequestOp.newBuilder()
            .setRequestPut(ApiClient.putRequest("key", KEY))
            .build();

    @RegisterExtension
    final FreshServer fresh;

    private ApiClient root;
    private Bystander bystander;

    ExpensiveRequestTest(ServerKind kind) {
        fresh = new FreshServer(kind, "-Xmx256m", "--log-level=debug", "--bcrypt-cost=4");
    }

    @BeforeEach
    void enableAuthAndStartBystander() {
        root = Accounts.enable(fresh.api());
        bystander = new Bystander(Accounts.logIn(new ApiClient(fresh.server().endpoint()), Accounts.ROOT));
    }

    @AfterEach
    void assertBystanderWasServed() {
        bystander.close();
        assertThat(fresh.server().isAlive()).isTrue();
    }

    @Test
    void unknown_fields_are_ignored_and_not_written_to_the_wal() throws IOException {
        ByteString groups = repeatToSize(GROUPS, TWO_MB);
        ByteString range = field(1, KEY).concat(groups);
        assertThat(call(root, "etcdserverpb.KV/Range", range).getCode()).isEqualTo(Status.Code.OK);
        assertThat(call(fresh.api(), "etcdserverpb.KV/Range", range).getDescription())
                .isEqualTo("etcdserver: user name is empty");
        assertThat(call(fresh.api(), "grpc.health.v1.Health/Check", groups).getCode())
                .isEqualTo(Status.Code.OK);

        List<CompletableFuture<BytesCall.Outcome>> logins = Stream.generate(
                        () -> start(fresh.api(), "etcdserverpb.Auth/Authenticate", groups))
                .limit(8)
                .toList();
        assertThat(logins)
                .allSatisfy(login ->
                        assertThat(login.join().status().getDescription()).contains("authentication failed"));

        ByteString txn = TxnRequest.newBuilder().addSuccess(PUT).build().toByteString();
        assertThat(call(root, TXN, txn.concat(groups)).getDescription()).isEqualTo(TOO_LARGE);
        ByteString smallerGroups = repeatToSize(GROUPS, WRITE_BYTES);
        assertThat(List.of(
                        call(root, TXN, txn.concat(smallerGroups)),
                        call(root, TXN, field(2, field(2, field(1, KEY).concat(smallerGroups)))),
                        call(root, "etcdserverpb.KV/Put", field(1, KEY).concat(smallerGroups)),
                        call(root, "etcdserverpb.KV/DeleteRange", field(1, KEY).concat(smallerGroups)),
                        call(root, "etcdserverpb.KV/Compact", ascii("\10\2").concat(smallerGroups)),
                        call(root, "etcdserverpb.Maintenance/Alarm", smallerGroups)))
                .allMatch(Status::isOk);
        assertThat(call(root, "etcdserverpb.Auth/RoleDelete", smallerGroups).getDescription())
                .endsWith("not found");
        if (fresh.kind().isNightjar()) { // etcd persists unknown fields
            assertThat(walFilesContaining(GROUPS)).isEmpty();
        }
    }

    @Test
    void every_method_survives_a_flood_of_fields() {
        assumeTrue(fresh.kind().isNightjar(), "some of these requests would change etcd's membership");
        List<String> methods = new ArrayList<>(List.of("grpc.reflection.v1.ServerReflection/ServerReflectionInfo"));
        RandomCalls.METHODS.stream()
                .map(method -> method.getService().getFullName() + "/" + method.getName())
                .filter(name -> !name.endsWith("/AuthDisable"))
                .forEach(methods::add);
        // The unmatched end-group tag comes last, so each method parses the whole message and then fails without side
        // effects.
        ByteString flood = repeatToSize(GROUPS, TWO_MB).concat(ascii("|"));

        for (String method : methods) {
            assertThat(call(root, method, flood).getCode())
                    .as(method)
                    .isIn(Status.Code.INTERNAL, Status.Code.UNIMPLEMENTED);
        }
        assertThat(call(root, TXN, repeatToSize("\n\0", TWO_MB)).getDescription())
                .isEqualTo(TOO_MANY_OPS);
        assertThat(call(root, TXN, field(2, field(4, repeatToSize("\22\0", TWO_MB))))
                        .getDescription())
                .isEqualTo(TOO_MANY_OPS);
        assertThat(List.of(
                        call(root, "etcdserverpb.Watch/Watch", field(1, field(5, repeatToSize("\1", TWO_MB)))),
                        call(root, "etcdserverpb.Watch/Watch", repeatToSize("\n\2(\1", TWO_MB)),
                        call(root, "etcdserverpb.Cluster/MemberUpdate", repeatToSize("\22\1a", TWO_MB))))
                .extracting(Status::getDescription)
                .containsOnly(TOO_LARGE);
    }

    @Test
    void transaction_cost_is_bounded_across_nesting_levels() {
        assumeTrue(fresh.kind().isNightjar(), "etcd stalls");
        var _ = root.put(KEY, ascii("v".repeat(1 << 20)));
        var _ = root.fill(3000, i -> ApiClient.putRequest("many/" + i, KEY));
        Compare value = Compare.newBuilder()
                .setKey(KEY)
                .setTarget(Compare.CompareTarget.VALUE)
                .setResult(Compare.CompareResult.NOT_EQUAL)
                .build();
        Compare scan = value.toBuilder().setRangeEnd(ApiClient.ZERO).build();
        RequestOp sorted = RequestOp.newBuilder()
                .setRequestRange(RangeRequest.newBuilder()
                        .setKey(KEY)
                        .setRangeEnd(ApiClient.ZERO)
                        .setSortTarget(RangeRequest.SortTarget.MOD)
                        .setLimit(1))
                .build();
        TxnRequest.Builder compares = TxnRequest.newBuilder().addAllCompare(Collections.nCopies(42, value));

        assertThat(Stream.of(
                                nest(42, nest(42, compares.build())).toBuilder()
                                        .addAllFailure(nest(42, nest(42, compares.build()))
                                                .getSuccessList())
                                        .build(), // 148,176 compares
                                nest(42, nest(42, compares.build())),
                                nest(
                                        20,
                                        TxnRequest.newBuilder()
                                                .addAllCompare(Collections.nCopies(42, scan))
                                                .build()),
                                nest(
                                        20,
                                        TxnRequest.newBuilder()
                                                .addAllSuccess(Collections.nCopies(42, sorted))
                                                .build()))
                        .map(txn -> call(root, TXN, txn.toByteString()).getDescription()))
                .containsOnly(TOO_MANY_OPS);
        // Within the limit, but would copy 15 GB if each compare read the whole value.
        assertThat(root.kv().txn(nest(19, nest(19, compares.build()))).getSucceeded())
                .isTrue();
    }

    @Test
    void user_and_role_names_are_limited_to_what_a_backup_can_store() {
        assumeTrue(fresh.kind().isNightjar(), "etcd panics");

        for (String name : List.of("é".repeat(16_385), "r".repeat(40_000))) {
            assertThatThrownBy(() -> root.auth()
                            .roleAdd(AuthRoleAddRequest.newBuilder()
                                    .setName(name)
                                    .build()))
                    .hasMessage("INVALID_ARGUMENT: etcdserver: role name is longer than 32768 bytes");
            assertThatThrownBy(() -> root.auth()
                            .userAdd(AuthUserAddRequest.newBuilder()
                                    .setName(name)
                                    .build()))
                    .hasMessage("INVALID_ARGUMENT: etcdserver: user name is longer than 32768 bytes");
            assertThatThrownBy(() -> root.auth()
                            .roleDelete(AuthRoleDeleteRequest.newBuilder()
                                    .setRole(name)
                                    .build()))
                    .as("an existing store may contain such a name, so deletion must look it up")
                    .hasMessageContaining("role name not found");
        }
    }

    private static TxnRequest nest(int count, TxnRequest inner) {
        return TxnRequest.newBuilder()
                .addAllSuccess(Collections.nCopies(
                        count, RequestOp.newBuilder().setRequestTxn(inner).build()))
                .build();
    }

    private List<Path> walFilesContaining(String text) throws IOException {
        List<Path> found = new ArrayList<>();
        try (Stream<Path> files = Files.walk(fresh.server().dataDirectory())) {
            for (Path file : files.filter(path -> path.toString().contains("wal") && Files.isRegularFile(path))
                    .toList()) {
                if (Files.readString(file, StandardCharsets.ISO_8859_1).contains(text)) {
                    found.add(file);
                }
            }
        }
        return found;
    }

    private static Status call(ApiClient client, String method, ByteString request) {
        return start(client, method, request).join().status();
    }

    private static CompletableFuture<BytesCall.Outcome> start(ApiClient client, String method, ByteString request) {
        CallOptions options = CallOptions.DEFAULT
                .withCompression("gzip")
                .withDeadlineAfter(ApiClient.TIMEOUT_SECONDS, TimeUnit.SECONDS);
        return BytesCall.start(client.channel(), method, new Metadata(), options, List.of(request.toByteArray()));
    }

    private static ByteString ascii(String text) {
        return ByteString.copyFrom(text, StandardCharsets.US_ASCII);
    }

    private static ByteString repeatToSize(String unit, int bytes) {
        return ascii(unit.repeat(bytes / unit.length()));
    }

    private static ByteString field(int number, ByteString content) {
        return UnknownFieldSet.newBuilder()
                .mergeLengthDelimitedField(number, content)
                .build()
                .toByteString();
    }
}
