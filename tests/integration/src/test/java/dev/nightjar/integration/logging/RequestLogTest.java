/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.logging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonObject;
import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests the logging of slow requests. The thresholds are 1 ns, so every request is slow. */
@OnEveryServer(ClusterSize.ONE)
@Tag("operations")
class RequestLogTest {
    private static final String SECRET = "the-value";
    private static final ByteString KEY = ByteString.copyFromUtf8("the-key");

    @RegisterExtension
    final FreshServer fresh;

    RequestLogTest(ServerKind kind) {
        fresh = new FreshServer(kind, "--warning-unary-request-duration=1ns", "--warning-apply-duration=1ns");
    }

    private static PutRequest put() {
        return PutRequest.newBuilder()
                .setKey(KEY)
                .setValue(ByteString.copyFromUtf8(SECRET))
                .build();
    }

    private static RangeRequest range() {
        return RangeRequest.newBuilder().setKey(KEY).build();
    }

    private void sendRequests() {
        TxnRequest txn = TxnRequest.newBuilder()
                .addCompare(Compare.newBuilder()
                        .setKey(KEY)
                        .setTarget(Compare.CompareTarget.VALUE)
                        .setValue(ByteString.copyFromUtf8(SECRET)))
                .addSuccess(RequestOp.newBuilder().setRequestPut(put()))
                .addSuccess(RequestOp.newBuilder().setRequestRange(range()))
                .addFailure(RequestOp.newBuilder().setRequestPut(put()))
                .build();
        var _ = fresh.api().kv().put(put());
        var _ = fresh.api().kv().range(range());
        var _ = fresh.api().kv().txn(txn);
        var _ = fresh.api()
                .kv()
                .txn(txn.toBuilder()
                        .clearSuccess()
                        .addSuccess(txn.getSuccess(1))
                        .build());
        var _ = fresh.api().delete("the-key");
        var _ = fresh.api().grant(100);
        RangeRequest future = range().toBuilder().setRevision(1000).build();
        assertThatThrownBy(() -> fresh.api().kv().range(future)).hasMessageContaining("future revision");
    }

    /** Stops the server first, because a line can arrive after the response to its request. */
    private List<JsonObject> allLines(String message) {
        int _ = fresh.server().terminate();
        return LogLine.withMessage(fresh.server(), message);
    }

    private static String stats(JsonObject line) {
        return String.join(
                " ",
                LogLine.text(line, "response type"),
                LogLine.text(line, "request count"),
                LogLine.text(line, "request size"),
                LogLine.text(line, "response count"));
    }

    @Test
    void slow_request_is_logged_with_keys_and_sizes() {
        sendRequests();
        List<JsonObject> lines = allLines("request stats");
        assertThat(lines.stream().map(RequestLogTest::stats))
                .containsExactly(
                        "/etcdserverpb.KV/Put 1 20 0",
                        "/etcdserverpb.KV/Range 0 9 1",
                        "/etcdserverpb.KV/Txn 2 33 0",
                        "/etcdserverpb.KV/Txn 1 11 0",
                        "/etcdserverpb.KV/DeleteRange 0 9 1",
                        "/etcdserverpb.Lease/LeaseGrant -1 -1 -1",
                        "/etcdserverpb.KV/Range 0 12 0");
        assertThat(lines).allSatisfy(line -> {
            assertThat(line.keySet())
                    .containsExactly(
                            "level",
                            "ts",
                            "caller",
                            "msg",
                            "start time",
                            "time spent",
                            "remote",
                            "response type",
                            "request count",
                            "request size",
                            "response count",
                            "response size",
                            "request content");
            assertThat(LogLine.text(line, "level")).isEqualTo("warn");
            assertThat(LogLine.text(line, "start time")).matches("\\d{4}-\\d\\d-\\d\\dT.*\\.\\d+(Z|[+-]\\d{4})");
            assertThat(LogLine.text(line, "time spent")).matches("[0-9.]+(ns|µs|ms|s)");
            assertThat(LogLine.text(line, "remote")).matches("127\\.0\\.0\\.1:\\d+");
        });
        assertThat(LogLine.text(lines.getFirst(), "request content").strip()).isEqualTo("key:\"the-key\" value_size:9");
        assertThat(lines.getFirst().get("response size").getAsInt()).isBetween(20, 40);
    }

    @Test
    void slow_apply_is_logged_and_counted() {
        double before = ServerHttp.metric(fresh.server(), "etcd_server_slow_apply_total");
        sendRequests();
        assertThat(ServerHttp.metric(fresh.server(), "etcd_server_slow_apply_total"))
                .isGreaterThanOrEqualTo(before + 6);
        List<JsonObject> lines = allLines("apply request took too long");
        assertThat(lines.stream().map(line -> LogLine.text(line, "request")))
                .anyMatch(request -> request.contains("put:") && request.contains("value_size:9"))
                .anyMatch(request -> request.contains("txn:"))
                .anyMatch(request -> request.contains("delete_range:"))
                .anyMatch(request -> request.contains("lease_grant:"));
        assertThat(lines)
                .anyMatch(line -> LogLine.text(line, "prefix").equals("read-only range "))
                .allSatisfy(line -> {
                    assertThat(LogLine.text(line, "took")).matches("[0-9.]+(ns|µs|ms|s)");
                    assertThat(LogLine.text(line, "expected-duration")).isEqualTo("1ns");
                });
    }

    @Test
    void values_are_never_logged() {
        sendRequests();
        fresh.server().terminate();
        assertThat(fresh.server().output().lines())
                .anyMatch(line -> line.contains("the-key"))
                .noneMatch(line -> line.contains(SECRET));
    }
}
