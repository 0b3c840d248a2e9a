/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.core.JsonString;
import dev.nightjar.server.logging.JsonText;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What is below {@code /debug/}, for operators; {@link AccessRules} see to it that no web page reads it. Called on
 * event loops, answers on the executor.
 */
public final class DebugPages implements HttpHandler {
    /** Where etcd shows what its library for gRPC remembers of calls. */
    private static final Set<String> REQUESTS = Set.of("/debug/requests", "/debug/events");

    private static final String ELSEWHERE = """
            Calls are not remembered here.
            With --log-level=debug the log has a line for each, "request stats", and at any level for the slow ones.
            With --enable-distributed-tracing a collector is told where their time goes.
            """;

    private final Supplier<Map<String, Object>> variables;
    private final @Nullable WatchersPage watchers;
    private final ProfilePages profiles;
    private final Executor executor;

    /**
     * @param variables what {@code /debug/vars} shows
     * @param watchers what {@code /debug/watchers} shows; null if there are to be neither this page nor profiles
     * @param executor where pages are made; may refuse, which is answered with 503
     */
    public DebugPages(Supplier<Map<String, Object>> variables, @Nullable WatcherSource watchers, Executor executor) {
        this.variables = variables;
        this.watchers = watchers == null ? null : new WatchersPage(watchers);
        this.profiles = new ProfilePages();
        this.executor = executor;
    }

    @Override
    public void handle(HttpExchange exchange) {
        if (exchange.path().equals("/debug/vars")) {
            make(exchange, this::variables);
        } else if (watchers != null && exchange.path().equals("/debug/watchers")) {
            watchers.serve(exchange);
        } else if (watchers != null && exchange.path().startsWith(ProfilePages.PATH)) {
            make(exchange, profiles);
        } else if (watchers != null && REQUESTS.contains(exchange.path())) {
            HttpReply.text(200, ELSEWHERE).send(exchange);
        } else {
            HttpReply.notFound().send(exchange);
        }
    }

    private void make(HttpExchange exchange, HttpHandler page) {
        try {
            executor.execute(() -> page.handle(exchange));
        } catch (RejectedExecutionException e) {
            HttpReply.error(503, "the server is too busy to look, or is shutting down")
                    .send(exchange);
        }
    }

    /** The number from 1 to {@code most} that the query has for {@code name}; 0 if what is there makes no sense. */
    static int number(HttpExchange exchange, String name, int byDefault, int most) {
        List<String> values = exchange.query().getOrDefault(name, List.of());
        if (values.isEmpty()) {
            return byDefault;
        }
        int number = values.getFirst().matches("\\d{1,9}") ? Integer.parseInt(values.getFirst()) : 0;
        return number <= most ? number : 0;
    }

    /** One variable a line, as etcd has them. */
    private void variables(HttpExchange exchange) {
        StringBuilder out = new StringBuilder("{");
        String before = "\n";
        for (Map.Entry<String, Object> variable : variables.get().entrySet()) {
            out.append(before);
            JsonString.append(out, variable.getKey());
            out.append(": ");
            JsonText.appendValue(out, variable.getValue());
            before = ",\n";
        }
        HttpReply.json(out.append("\n}\n").toString()).send(exchange);
    }
}
