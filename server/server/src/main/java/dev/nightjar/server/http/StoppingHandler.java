/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;

/**
 * Serves {@code /stopping} on the metrics port. A supervisor announces with a PUT from loopback that it is about to stop
 * this member, and the supervisors of the other members read that with a GET. The chart's {@code pre-stop.sh} uses it. The
 * server itself does not act on it. Thread-safe.
 */
public final class StoppingHandler implements HttpHandler {
    private final HttpHandler next;
    private volatile boolean stopping;

    /** @param next serves all other paths */
    public StoppingHandler(HttpHandler next) {
        this.next = next;
    }

    @Override
    public void handle(HttpExchange exchange) {
        if (!exchange.path().equals("/stopping")) {
            next.handle(exchange);
        } else if (!exchange.method().equals("PUT")) {
            Response.requireGet(exchange, this::sendState);
        } else if (exchange.isFromLoopback()) {
            stopping = true;
            sendState(exchange);
        } else {
            Response.error(403, "a stop can be announced only from loopback").send(exchange);
        }
    }

    private void sendState(HttpExchange exchange) {
        Response.text(200, stopping + "\n").send(exchange);
    }
}
