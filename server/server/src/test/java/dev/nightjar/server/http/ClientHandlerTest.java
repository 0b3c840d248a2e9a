/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.wire.HttpHandler;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ClientHandlerTest {
    private final FakeHealth health = new FakeHealth();
    private final Metrics metrics = new Metrics();
    private final HttpHandler handler = TestHandlers.of(health, metrics, Runnable::run, false);

    @Test
    void healthy_response_has_no_trailing_newline() {
        FakeExchange exchange = get("/health");

        assertThat(exchange.status()).isEqualTo(200);
        assertThat(exchange.contentType()).isEqualTo("text/plain; charset=utf-8");
        assertThat(exchange.text()).isEqualTo("{\"health\":\"true\",\"reason\":\"\"}");
        assertThat(metrics.text()).contains("etcd_server_health_success 1\n", "etcd_server_health_failures 0\n");
    }

    @Test
    void alarm_fails_health_unless_excluded() {
        health.alarms.add("NOSPACE");

        assertThat(get("/health").status()).isEqualTo(503);
        assertThat(get("/health").text()).isEqualTo("{\"health\":\"false\",\"reason\":\"ALARM NOSPACE\"}\n");
        assertThat(get("/health?exclude=CORRUPT").status()).isEqualTo(503);
        assertThat(get("/health?exclude=CORRUPT&exclude=NOSPACE").status()).isEqualTo(200);
        assertThat(metrics.text()).contains("etcd_server_health_success 1\n", "etcd_server_health_failures 3\n");
    }

    @Test
    void full_key_index_fails_health_but_no_probe() {
        health.indexFull = true;

        assertThat(get("/health").status()).isEqualTo(503);
        assertThat(get("/health").text()).contains("compact");
        assertThat(List.of("/health?exclude=NOSPACE", "/health?serializable=true", "/livez", "/readyz"))
                .allMatch(path -> get(path).status() == 200);
    }

    @Test
    void unrecognized_alarm_is_reported_as_unknown() {
        health.alarms.add("FIRE");

        assertThat(get("/health").text()).isEqualTo("{\"health\":\"false\",\"reason\":\"ALARM UNKNOWN\"}\n");
    }

    @Test
    void only_serializable_health_passes_without_a_leader() {
        health.leader = false;
        health.linearizableError = "etcdserver: no leader";

        assertThat(get("/health").text()).isEqualTo("{\"health\":\"false\",\"reason\":\"RAFT NO LEADER\"}\n");
        assertThat(get("/health?serializable=true").status()).isEqualTo(200);
    }

    @Test
    void failed_read_is_reported() {
        health.linearizableError = "etcdserver: request \"x\" timed out";

        FakeExchange exchange = get("/health");

        assertThat(exchange.status()).isEqualTo(503);
        assertThat(exchange.text())
                .isEqualTo(
                        "{\"health\":\"false\",\"reason\":\"RANGE ERROR:etcdserver: request \\\"x\\\" timed out\"}\n");
    }

    @ParameterizedTest
    @ValueSource(strings = {"/health", "/version", "/livez", "/readyz", "/readyz/non_learner"})
    void methods_other_than_get_are_rejected(String path) {
        FakeExchange exchange = call("POST", path);

        assertThat(exchange.status()).isEqualTo(405);
        assertThat(exchange.headers()).containsEntry("Allow", "GET");
        assertThat(exchange.text()).isEqualTo("Method Not Allowed\n");
    }

    @Test
    void livez_and_readyz_list_checks_only_if_verbose() {
        assertThat(get("/livez").text()).isEqualTo("ok\n");
        assertThat(get("/readyz").text()).isEqualTo("ok\n");
        assertThat(get("/livez?verbose").text()).isEqualTo("[+]serializable_read ok\nok\n");
        assertThat(get("/readyz?verbose=0").text()).isEqualTo("""
                        [+]data_corruption ok
                        [+]serializable_read ok
                        [+]linearizable_read ok
                        [+]non_learner ok
                        ok
                        """);
    }

    @Test
    void failure_lists_all_checks() {
        health.linearizableError = "etcdserver: leader changed";
        health.alarms.add("CORRUPT");

        FakeExchange exchange = get("/readyz");

        assertThat(exchange.status()).isEqualTo(503);
        assertThat(exchange.text()).isEqualTo("""
                        [-]data_corruption failed: alarm activated: CORRUPT
                        [+]serializable_read ok
                        [-]linearizable_read failed: etcdserver: leader changed
                        [+]non_learner ok

                        """);
        assertThat(get("/livez").status()).isEqualTo(200);
        assertThat(get("/readyz?exclude=linearizable_read&exclude=data_corruption&exclude=nope")
                        .status())
                .isEqualTo(200);
    }

    @Test
    void each_check_has_its_own_path() {
        health.learner = true;

        assertThat(get("/readyz/non_learner").status()).isEqualTo(503);
        assertThat(get("/readyz/serializable_read?verbose").text()).isEqualTo("[+]serializable_read ok\nok\n");
        assertThat(get("/livez/non_learner").status()).isEqualTo(404);
        assertThat(metrics.text())
                .contains("etcd_server_healthcheck{name=\"non_learner\",type=\"readyz\"} 0\n")
                .contains("etcd_server_healthchecks_total{name=\"serializable_read\",status=\"success\","
                        + "type=\"readyz\"} 1\n");
    }

    @Test
    void response_waits_for_the_slowest_check() {
        health.hold();

        FakeExchange exchange = get("/readyz");

        assertThat(exchange.hasResponded()).isFalse();
        health.release();
        assertThat(exchange.status()).isEqualTo(200);
    }

    @Test
    void exceptional_read_is_reported() {
        health.fail();

        assertThat(get("/health").text()).contains("RANGE ERROR:", "closed");
        assertThat(get("/readyz").text()).contains("[-]linearizable_read failed: ", "closed");
    }

    @Test
    void version_reports_server_cluster_and_storage() {
        assertThat(get("/version").text())
                .isEqualTo("{\"etcdserver\":\"3.7.3\",\"etcdcluster\":\"3.7.0\",\"storage\":\"3.7.0\"}");
        assertThat(get("/version").contentType()).isEqualTo("application/json");

        health.clusterVersion = null;
        assertThat(get("/version").text())
                .isEqualTo("{\"etcdserver\":\"3.7.3\",\"etcdcluster\":\"not_decided\",\"storage\":\"unknown\"}");
    }

    @Test
    void scrapes_return_text_and_are_counted() {
        FakeExchange exchange = get("/metrics");

        assertThat(exchange.contentType()).isEqualTo("text/plain; version=0.0.4; charset=utf-8");
        assertThat(exchange.text())
                .contains("etcd_server_version{server_version=\"3.7.3\"} 1\n")
                .contains("promhttp_metric_handler_requests_in_flight 1\n")
                .contains("promhttp_metric_handler_requests_total{code=\"200\"} 0\n");
        assertThat(get("/metrics").text())
                .contains("promhttp_metric_handler_requests_total{code=\"200\"} 1\n")
                .contains("promhttp_metric_handler_requests_in_flight 1\n");
    }

    @Test
    void metrics_are_gzipped_if_accepted() throws IOException {
        FakeExchange exchange = new FakeExchange("GET", "/metrics");
        exchange.requestHeader("accept-encoding", "br, gzip;q=0.5");
        handler.handle(exchange);

        assertThat(exchange.headers()).containsEntry("Content-Encoding", "gzip");
        try (GZIPInputStream in = new GZIPInputStream(new ByteArrayInputStream(exchange.body()))) {
            assertThat(new String(in.readAllBytes(), StandardCharsets.UTF_8)).contains("etcd_server_has_leader 0\n");
        }
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = ';',
            value = {
                "gzip; true",
                "deflate, gzip; true",
                "'gzip;q=1'; true",
                "'gzip; q=0'; false",
                "'gzip;q=0.0'; false"
            })
    void accept_encoding_is_parsed(String accepted, boolean gzip) {
        assertThat(MonitoringHandler.acceptsGzip(accepted)).isEqualTo(gzip);
        assertThat(MonitoringHandler.acceptsGzip("xgzip, *")).isFalse();
    }

    @Test
    void failing_metric_source_results_in_500() {
        metrics.lastScrub.bind(() -> {
            throw new IllegalStateException("gone");
        });

        assertThat(get("/metrics").status()).isEqualTo(500);
        assertThat(get("/metrics").text()).contains("gone");
    }

    @Test
    void scrape_after_executor_shutdown_results_in_503() {
        HttpHandler closing = TestHandlers.of(
                health,
                metrics,
                _ -> {
                    throw new RejectedExecutionException();
                },
                false);
        FakeExchange exchange = new FakeExchange("GET", "/metrics");
        closing.handle(exchange);

        assertThat(exchange.status()).isEqualTo(503);
    }

    @Test
    void any_other_path_is_not_found() {
        for (String path : new String[] {"/", "/v2/keys", "/healthz", "/health/", "/livez/", "/config/local/log"}) {
            FakeExchange exchange = get(path);
            assertThat(exchange.status()).as(path).isEqualTo(404);
            assertThat(exchange.text()).isEqualTo("404 page not found\n");
        }
    }

    @Test
    void wildcard_cors_headers_are_added_to_all_responses() {
        for (String path : new String[] {"/health", "/metrics", "/nope"}) {
            assertThat(get(path).headers())
                    .containsEntry("Access-Control-Allow-Origin", "*")
                    .containsEntry("Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE")
                    .containsEntry("Access-Control-Allow-Headers", "accept, content-type, authorization");
        }
        FakeExchange options = call("OPTIONS", "/v3/kv/put");
        assertThat(options.status()).isEqualTo(200);
        assertThat(options.body()).isEmpty();
    }

    private FakeExchange get(String target) {
        return call("GET", target);
    }

    private FakeExchange call(String method, String target) {
        FakeExchange exchange = new FakeExchange(method, target);
        handler.handle(exchange);
        return exchange;
    }
}
