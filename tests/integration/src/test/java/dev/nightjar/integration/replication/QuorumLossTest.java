/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.replication;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.integration.support.script.ScriptClient;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Requests and watches on the last of three members while the other two are down. */
@OnEveryServer(ClusterSize.ONE)
@Tag("faults")
class QuorumLossTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private final Path directory;
    private final Cluster cluster;

    QuorumLossTest(ServerKind kind) throws IOException {
        directory = FreshServer.newDirectory();
        cluster = Cluster.start(kind, directory, 3);
    }

    @AfterEach
    void stop() {
        cluster.close();
        FreshServer.deleteTree(directory);
    }

    private static Metadata requireLeaderMetadata() {
        Metadata metadata = new Metadata();
        metadata.put(Metadata.Key.of("hasleader", Metadata.ASCII_STRING_MARSHALLER), "true");
        return metadata;
    }

    @Test
    void former_leader_serves_only_local_reads_and_keeps_its_watches() throws Exception {
        int survivor = cluster.leader();
        ApiClient api = cluster.api(survivor);
        ApiClient requireLeader =
                api.withInterceptor(MetadataUtils.newAttachHeadersInterceptor(requireLeaderMetadata()));
        long revision = api.put("a", "1");
        try (WatchCall watch = WatchCall.open(api)) {
            var _ = watch.createAndAwait(WatchCall.key("a"));
            int first = (survivor + 1) % 3;
            cluster.server(first).kill();
            cluster.server((survivor + 2) % 3).kill();

            Map<String, List<String>> responses = sendAll(
                    api,
                    "range key: \"a\"",
                    "put key: \"a\"",
                    "txn success { request_range { key: \"a\" } }",
                    "grant TTL: 100",
                    "alarm");
            assertThat(responses.values()).containsOnly(List.of("! UNAVAILABLE etcdserver: request timed out"));
            assertThat(new ScriptClient(api).send("range key: \"a\" serializable: true"))
                    .contains("= count: 1");
            assertThat(api.maintenance()
                            .status(StatusRequest.getDefaultInstance())
                            .getErrorsList())
                    .containsExactly("etcdserver: no leader");

            assertThat(new ScriptClient(requireLeader).send("range key: \"a\" serializable: true"))
                    .containsExactly("! UNAVAILABLE etcdserver: no leader");

            cluster.server(first).start();
            Await.until(
                    "the quorum is restored",
                    TIMEOUT,
                    () -> !new ScriptClient(api)
                            .send("put key: \"a\" value: \"2\"")
                            .getFirst()
                            .startsWith("!"));
            assertThat(watch.next().getEvents(0).getKv().getModRevision()).isGreaterThan(revision);
        }
    }

    /** Sends the requests concurrently, because each may block until the request timeout. */
    private static Map<String, List<String>> sendAll(ApiClient api, String... requests)
            throws InterruptedException, ExecutionException {
        Map<String, Future<List<String>>> futures = new TreeMap<>();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (String request : requests) {
                futures.put(request, threads.submit(() -> new ScriptClient(api).send(request)));
            }
        }
        Map<String, List<String>> responses = new TreeMap<>();
        for (var entry : futures.entrySet()) {
            responses.put(entry.getKey(), entry.getValue().get());
        }
        return responses;
    }
}
