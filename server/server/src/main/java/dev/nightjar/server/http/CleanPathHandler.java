/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Redirects a path with empty or dot segments to its clean form, as Go's {@code ServeMux} does. Such paths typically
 * come from a base URL with a trailing slash. Called on event loops.
 */
public final class CleanPathHandler implements HttpHandler {
    private final HttpHandler next;

    /** @param next serves the requests with a clean path */
    public CleanPathHandler(HttpHandler next) {
        this.next = next;
    }

    @Override
    public void handle(HttpExchange exchange) {
        String target = exchange.target();
        int query = target.indexOf('?');
        String path = query < 0 ? target : target.substring(0, query);
        String clean = clean(path);
        if (clean.equals(path)) {
            next.handle(exchange);
        } else {
            Response.redirect(exchange, clean).send(exchange);
        }
    }

    /** Returns the path with one leading slash, without empty and dot segments, and with its trailing slash. */
    private static String clean(String path) {
        Deque<String> segments = new ArrayDeque<>();
        for (String segment : path.split("/", -1)) {
            if (segment.equals("..")) {
                segments.pollLast();
            } else if (!segment.isEmpty() && !segment.equals(".")) {
                segments.addLast(segment);
            }
        }
        return "/" + String.join("/", segments) + (path.endsWith("/") && !segments.isEmpty() ? "/" : "");
    }
}
