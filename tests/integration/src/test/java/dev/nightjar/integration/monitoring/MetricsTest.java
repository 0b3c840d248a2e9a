/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.monitoring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Compares {@code /metrics} of Nightjar and etcd after the same short workload, so that dashboards and alert rules work
 * with both. Peer metrics are not covered because the servers have a single member.
 */
@Tag("operations")
class MetricsTest {
    /** Families that intentionally differ from etcd, with the reason. */
    private static final Map<String, String> KNOWN_DIFFERENCES = Map.of(
            "go_gc_duration_seconds",
            "the JVM reports total pause time but no distribution",
            "etcd_network_server_stream_failures_total",
            "exported before the first failure");

    /** Prefix of the families that only Nightjar has. */
    private static final String NIGHTJAR_PREFIX = "nightjar_";

    /** Series whose values depend only on the workload. */
    private static final List<String> DETERMINISTIC_SERIES = List.of(
            "etcd_mvcc_put_total",
            "etcd_mvcc_delete_total",
            "etcd_debugging_mvcc_keys_total",
            "etcd_debugging_mvcc_current_revision",
            "etcd_debugging_mvcc_compact_revision",
            "etcd_debugging_mvcc_total_put_size_in_bytes",
            "etcd_debugging_mvcc_events_total",
            "etcd_debugging_mvcc_watcher_total",
            "etcd_debugging_mvcc_watch_stream_total",
            "etcd_debugging_lease_granted_total",
            "etcd_debugging_lease_revoked_total",
            "etcd_server_has_leader",
            "etcd_server_is_leader",
            "etcd_server_is_learner",
            "etcd_server_leader_changes_seen_total",
            "etcd_server_quota_backend_bytes",
            "etcd_server_version{server_version=\"3.7.3\"}",
            "etcd_cluster_version{cluster_version=\"3.7\"}",
            "etcd_server_apply_duration_seconds_count{op=\"Put\",success=\"true\",version=\"v3\"}",
            "etcd_server_request_duration_seconds_count{success=\"true\",type=\"ReadonlyTxn\"}",
            "etcd_server_request_duration_seconds_count{success=\"true\",type=\"LeaseRevoke\"}",
            handledSeries("OK", "Put", "KV", "unary"),
            handledSeries("InvalidArgument", "Put", "KV", "unary"),
            handledSeries("Canceled", "Watch", "Watch", "bidi_stream"));

    private static String nightjar = "";
    private static String etcd = "";

    /** The schema of a metric family. */
    private record Family(String type, Set<String> labels, Set<String> buckets) {}

    private static String handledSeries(String code, String method, String service, String type) {
        return "grpc_server_handled_total{grpc_code=\"" + code + "\",grpc_method=\"" + method
                + "\",grpc_service=\"etcdserverpb." + service + "\",grpc_type=\"" + type + "\"}";
    }

    @BeforeAll
    static void runWorkloadOnBothServers() throws Exception {
        nightjar = metricsAfterWorkload(ServerKind.NIGHTJAR);
        etcd = metricsAfterWorkload(ServerKind.ETCD);
    }

    private static String metricsAfterWorkload(ServerKind kind) throws Exception {
        Path directory = FreshServer.newDirectory();
        String metrics;
        try (ServerUnderTest server = kind.newServer(directory, List.of("--metrics=extensive"))) {
            server.start();
            try (ApiClient api = new ApiClient(server.endpoint())) {
                runWorkload(api);
            }
            assertThat(ServerHttp.get(server, "/health").statusCode()).isEqualTo(200);
            assertThat(ServerHttp.get(server, "/readyz").statusCode()).isEqualTo(200);
            String canceledWatches = handledSeries("Canceled", "Watch", "Watch", "bidi_stream");
            Await.until(
                    "the watch has ended",
                    Duration.ofMinutes(1),
                    () -> ServerHttp.metric(server, canceledWatches) == 1);
            metrics = ServerHttp.get(server, "/metrics").body();
        }
        FreshServer.deleteTree(directory);
        return metrics;
    }

    private static void runWorkload(ApiClient api) {
        WatchCall watch = WatchCall.open(api);
        var _ = watch.createAndAwait(WatchCall.allKeys());
        var _ = api.put("a", "1");
        var _ = api.put("a", "2");
        var _ = api.delete("a");
        var _ = api.delete("nothing");
        long lease = api.grant(100);
        for (String key : new String[] {"b", "c"}) {
            PutRequest put = ApiClient.putRequest(key, ApiClient.ZERO).toBuilder()
                    .setLease(lease)
                    .build();
            var _ = api.kv().put(put);
        }
        var revoke = LeaseRevokeRequest.newBuilder().setID(lease).build();
        var _ = api.lease().leaseRevoke(revoke);
        assertThatThrownBy(() -> api.lease().leaseRevoke(revoke)).hasMessageContaining("lease not found");
        RequestOp put = RequestOp.newBuilder()
                .setRequestPut(ApiClient.putRequest("d", ApiClient.ZERO))
                .build();
        RequestOp get = RequestOp.newBuilder()
                .setRequestRange(RangeRequest.newBuilder().setKey(ApiClient.ZERO))
                .build();
        var _ = api.kv()
                .txn(TxnRequest.newBuilder()
                        .addCompare(
                                Compare.newBuilder().setKey(ApiClient.ZERO).setTarget(Compare.CompareTarget.VERSION))
                        .addSuccess(put)
                        .addSuccess(get)
                        .build());
        var _ = api.kv().txn(TxnRequest.newBuilder().addSuccess(get).build());
        assertThatThrownBy(() -> api.put("", "no key")).hasMessageContaining("key is not provided");
        assertThat(watch.events(8)).isNotEmpty();
        watch.close();
        assertThat(api.revision()).isPositive();
        api.compact(4);
        var _ = api.maintenance().hashKV(HashKVRequest.getDefaultInstance());
        var _ = api.maintenance().defragment(DefragmentRequest.getDefaultInstance());
    }

    private static Map<String, Family> families(String metrics) {
        Map<String, Family> families = new TreeMap<>();
        Family family = null;
        for (String line : metrics.lines().toList()) {
            if (line.startsWith("# TYPE ")) {
                String[] parts = line.split(" ", -1);
                family = new Family(parts[3], new TreeSet<>(), new TreeSet<>());
                families.put(parts[2], family);
            } else if (family != null && !line.startsWith("#") && line.indexOf('{') >= 0) {
                for (String label : line.substring(line.indexOf('{') + 1, line.lastIndexOf('}'))
                        .split("\",", -1)) {
                    int equals = label.indexOf('=');
                    if (label.startsWith("le=")) {
                        family.buckets.add(label.substring(equals + 2).replace("\"", ""));
                    } else {
                        family.labels.add(label.substring(0, equals));
                    }
                }
            }
        }
        return families;
    }

    @Test
    void families_have_etcds_names_types_labels_and_buckets() {
        Map<String, Family> nightjarFamilies = families(nightjar);
        Map<String, Family> etcdFamilies = families(etcd);
        nightjarFamilies.keySet().removeIf(name -> name.startsWith(NIGHTJAR_PREFIX));
        KNOWN_DIFFERENCES.keySet().forEach(name -> {
            assertThat(nightjarFamilies.remove(name))
                    .as("no longer different: %s", name)
                    .isNotEqualTo(etcdFamilies.remove(name));
        });
        assertThat(nightjarFamilies.entrySet()).containsExactlyElementsOf(etcdFamilies.entrySet());
        assertThat(nightjarFamilies).hasSizeGreaterThan(130).containsKey("grpc_server_handling_seconds");
    }

    @Test
    void same_workload_yields_the_same_values() {
        assertThat(values(nightjar)).isEqualTo(values(etcd)).hasSameSizeAs(DETERMINISTIC_SERIES);
    }

    private static Map<String, String> values(String metrics) {
        Map<String, String> values = new TreeMap<>();
        metrics.lines().forEach(line -> {
            String name = line.substring(0, Math.max(0, line.lastIndexOf(' ')));
            if (DETERMINISTIC_SERIES.contains(name)) {
                values.put(name, line.substring(name.length() + 1));
            }
        });
        return values;
    }
}
