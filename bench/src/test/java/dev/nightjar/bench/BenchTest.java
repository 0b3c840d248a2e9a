/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BenchTest {
    @TempDir
    Path directory;

    @Test
    void wrong_responses_fail_the_run_and_are_reported() throws IOException {
        Server server = NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .addService(new ForgetfulKv())
                .addService(new Maintenance(0, 0))
                .build()
                .start();
        try {
            Invocation run = Invocation.of(
                    "--quick",
                    "--endpoints=127.0.0.1:" + server.getPort(),
                    "--out=" + directory,
                    "put-1",
                    "get",
                    "range",
                    "txn",
                    "memory");

            assertThat(run.status()).as(run.output()).isEqualTo(1);
            assertThat(directory.resolve("report.md"))
                    .content(StandardCharsets.UTF_8)
                    .contains(
                            "FAILED: put-1 on remote: check failed: revision of a put is 0, expected at least 1",
                            "FAILED: get on remote: check failed: value is \"stale\"",
                            "FAILED: range on remote: check failed: count of a range is 1, expected 100",
                            "FAILED: txn on remote: check failed: a comparison with",
                            "Left out, because they need servers of their own: memory.");
        } finally {
            server.shutdownNow();
        }
    }

    @Test
    void rounds_apply_to_a_scenario_that_runs_once_by_default() throws IOException {
        Server server = NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .addService(new ForgetfulKv())
                .addService(new Maintenance(0, 0))
                .build()
                .start();
        try {
            Invocation run = Invocation.of(
                    "--quick", "--rounds=2", "--endpoints=127.0.0.1:" + server.getPort(), "--out=" + directory, "get");

            assertThat(run.output()).contains("[1/2] get on remote, round 1", "[2/2] get on remote, round 2");
        } finally {
            server.shutdownNow();
        }
    }

    @ParameterizedTest
    @CsvSource({"1500, 0, 1500 of 2048 MiB", "5000, 8192, 5000 of 8192 MiB", "1, 512, 1 of 512 MiB"})
    @Tag("full")
    void remote_cluster_with_little_free_quota_is_not_written_to(long storeMib, long quotaMib, String message)
            throws IOException {
        Server server = NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .addService(new Maintenance(storeMib << 20, quotaMib << 20))
                .build()
                .start();
        try {
            Invocation run = Invocation.of(
                    "--quick", "--endpoints=127.0.0.1:" + server.getPort(), "--out=" + directory, "put-1");

            assertThat(run.status()).isEqualTo(1);
            assertThat(run.output()).contains(message, "compact and defragment");
        } finally {
            server.shutdownNow();
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            puts                            | 2 | unknown scenario "puts"; choose from everyday,
            --quick --full                  | 2 | cannot be combined
            --rounds=0                      | 2 | must be at least 1
            --endpoints=host                | 2 | an endpoint must be [http[s]://]HOST:PORT
            --endpoints=host:99999          | 2 | an endpoint must be [http[s]://]HOST:PORT
            --endpoints=a:1 --endpoints=b:1 | 2 | different labels
            --endpoints=a:1 memory          | 2 | need servers of their own
            --user=root:secret              | 2 | need --endpoints
            --out=src                       | 2 | src is not empty
            --etcd=missing                  | 1 | missing is not an executable file
            --report=src                    | 1 | it has no results.json
            """)
    void wrong_arguments_are_explained(String arguments, int status, String message) {
        Invocation run = Invocation.of(arguments.split(" "));

        assertThat(run.output()).contains(message);
        assertThat(run.status()).isEqualTo(status);
    }

    @Test
    void every_scenario_is_documented() throws IOException {
        String readme = Files.readString(Path.of("README.md"));

        assertThat(Scenarios.all()).allSatisfy(scenario -> assertThat(readme).contains("`" + scenario.name() + "`"));
    }

    /** Acknowledges writes without applying them. */
    private static final class ForgetfulKv extends KVGrpc.KVImplBase {
        @Override
        public void put(PutRequest request, StreamObserver<PutResponse> call) {
            respond(call, PutResponse.getDefaultInstance());
        }

        @Override
        public void range(RangeRequest request, StreamObserver<RangeResponse> call) {
            RangeResponse.Builder response = RangeResponse.newBuilder().setCount(1);
            response.addKvsBuilder().setKey(request.getKey()).setValue(ByteString.copyFromUtf8("stale"));
            respond(call, response.build());
        }

        @Override
        public void txn(TxnRequest request, StreamObserver<TxnResponse> call) {
            TxnResponse.Builder response = TxnResponse.newBuilder();
            request.getSuccessList().forEach(_ -> response.addResponsesBuilder());
            respond(call, response.build());
        }

        @Override
        public void deleteRange(DeleteRangeRequest request, StreamObserver<DeleteRangeResponse> call) {
            respond(call, DeleteRangeResponse.getDefaultInstance());
        }
    }

    private static final class Maintenance extends MaintenanceGrpc.MaintenanceImplBase {
        private final long storeBytes;
        private final long quotaBytes;

        Maintenance(long storeBytes, long quotaBytes) {
            this.storeBytes = storeBytes;
            this.quotaBytes = quotaBytes;
        }

        @Override
        public void status(StatusRequest request, StreamObserver<StatusResponse> call) {
            respond(
                    call,
                    StatusResponse.newBuilder()
                            .setDbSize(storeBytes)
                            .setDbSizeQuota(quotaBytes)
                            .build());
        }
    }

    private static <T> void respond(StreamObserver<T> call, T response) {
        call.onNext(response);
        call.onCompleted();
    }
}
