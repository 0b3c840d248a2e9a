/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.core.watch.stats.WatchStats;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.wire.HttpHandler;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class WatchersHandlerTest {
    private final List<Integer> requestedLimits = new ArrayList<>();
    private final List<CompletableFuture<WatchStats>> collections = new ArrayList<>();
    private final HttpHandler handler = TestHandlers.of(new FakeHealth(), new Metrics(), Runnable::run, this::watchers);

    private CompletableFuture<WatchStats> watchers(int limit) {
        requestedLimits.add(limit);
        collections.add(new CompletableFuture<>());
        return collections.getLast();
    }

    private FakeExchange get(String target) {
        FakeExchange exchange = new FakeExchange("GET", target);
        handler.handle(exchange);
        return exchange;
    }

    @Test
    void response_is_sent_when_the_stats_arrive() {
        FakeExchange exchange = get("/debug/watchers");
        assertThat(exchange.hasResponded()).isFalse();
        collections.getFirst().complete(WatchStats.EMPTY);

        assertThat(exchange.status()).isEqualTo(200);
        assertThat(exchange.contentType()).isEqualTo("application/json");
        assertThat(exchange.text())
                .isEqualTo("{\"revision\":0,\"totals\":{\"streams\":0,\"watchers\":0,\"unsynced\":0,\"victims\":0,"
                        + "\"queued_bytes\":0},\"streams\":[],\"watchers\":[]}\n");
        assertThat(exchange.headers()).as("no CORS headers").isEmpty();
        assertThat(requestedLimits).containsExactly(WatchersHandler.DEFAULT_LIMIT);
    }

    @Test
    void limit_parameter_is_passed_to_the_collector() {
        get("/debug/watchers?limit=1");
        get("/debug/watchers?limit=10000");
        assertThat(requestedLimits).containsExactly(1, 10_000);
    }

    @ParameterizedTest
    @ValueSource(strings = {"0", "-1", "10001", "many", ""})
    void invalid_limit_is_rejected(String limit) {
        FakeExchange exchange = get("/debug/watchers?limit=" + limit);
        assertThat(exchange.status()).isEqualTo(400);
        assertThat(exchange.text()).isEqualTo("limit must be a number from 1 to 10000\n");
        assertThat(requestedLimits).isEmpty();
    }

    @Test
    void concurrent_requests_are_limited() {
        for (int i = 0; i < WatchersHandler.MAX_CONCURRENT_REQUESTS; i++) {
            get("/debug/watchers");
        }
        assertThat(get("/debug/watchers").status()).isEqualTo(503);
        collections.getFirst().completeExceptionally(new RejectedExecutionException("closed"));
        assertThat(get("/debug/watchers").hasResponded())
                .as("a permit was released")
                .isFalse();
    }

    @Test
    void failed_collection_results_in_503() {
        FakeExchange exchange = get("/debug/watchers");
        collections.getFirst().completeExceptionally(new RejectedExecutionException("closed"));
        assertThat(exchange.status()).isEqualTo(503);
    }

    @Test
    void disabled_endpoint_is_not_found() {
        FakeExchange exchange = new FakeExchange("GET", "/debug/watchers");
        TestHandlers.of(new FakeHealth(), new Metrics(), Runnable::run, null).handle(exchange);
        assertThat(exchange.status()).isEqualTo(404);
        assertThat(exchange.text()).isEqualTo("404 page not found\n");
    }

    @Test
    void methods_other_than_get_are_rejected() {
        FakeExchange exchange = new FakeExchange("POST", "/debug/watchers");
        handler.handle(exchange);
        assertThat(exchange.status()).isEqualTo(405);
    }
}
