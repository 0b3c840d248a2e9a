/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import java.util.concurrent.Executor;

/**
 * What those ask for who watch over the server: {@code /metrics}, {@code /health}, {@code /livez} and {@code /readyz}.
 * Called on event loops; a scrape asks every part of the server and takes a while, so it is made on the executor. Has
 * no state of its own.
 */
public final class MonitoringPages implements HttpHandler {
    private final HealthPage health;
    private final CheckPages checks;
    private final MetricsPage metrics;
    private final Executor executor;

    /**
     * @param source the server
     * @param metrics what {@code /metrics} shows and where health checks are counted
     * @param executor where scrapes run; may refuse, which is answered with 503
     */
    public MonitoringPages(HealthSource source, Metrics metrics, Executor executor) {
        this.health = new HealthPage(source, metrics);
        this.checks = new CheckPages(source, metrics);
        this.metrics = new MetricsPage(metrics);
        this.executor = executor;
    }

    @Override
    public void handle(HttpExchange exchange) {
        if (exchange.path().equals("/metrics")) {
            metrics.serve(exchange, executor);
        } else if (exchange.path().equals("/health")) {
            ifGet(exchange, health::serve);
        } else if (checks.knows(exchange.path())) {
            ifGet(exchange, checks::serve);
        } else {
            HttpReply.notFound().send(exchange);
        }
    }

    static void ifGet(HttpExchange exchange, HttpHandler page) {
        if (exchange.method().equals("GET")) {
            page.handle(exchange);
        } else {
            HttpReply.notAllowed("GET").send(exchange);
        }
    }
}
