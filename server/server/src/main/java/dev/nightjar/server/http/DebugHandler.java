/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.config.ResourceBudget;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.server.metrics.RuntimeMetrics;
import dev.nightjar.services.logging.JsonValues;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;

/** Serves the operator endpoints under {@code /debug/}. Called on event loops; slow work runs on an executor. */
public final class DebugHandler implements HttpHandler {

    /** etcd serves gRPC's request traces at these paths. */
    private static final Set<String> REQUEST_TRACE_PATHS = Set.of("/debug/requests", "/debug/events");

    private static final String REQUEST_TRACE_HINT = """
        Nightjar does not keep request traces in memory.

        Slow requests are logged as "request stats"; with --log-level=debug, all requests are.
        Use --enable-distributed-tracing to export traces to an OpenTelemetry collector.
        """;

    private final Supplier<Map<String, Object>> variables;
    private final boolean profiling;
    private final ProfileHandler profiles = new ProfileHandler();
    private final Executor executor;

    /**
     * @param variables supplies the content of {@code /debug/vars}
     * @param profiling false to disable all endpoints except {@code /debug/vars}
     * @param executor builds the responses; a rejection results in status 503
     */
    public DebugHandler(Supplier<Map<String, Object>> variables, boolean profiling, Executor executor) {
        this.variables = variables;
        this.profiling = profiling;
        this.executor = executor;
    }

    /** Returns the variables that etcd publishes through Go's {@code expvar}. */
    public static Map<String, Object> variables(List<String> commandLine, String memberId, ConsensusStatus status) {
        Map<String, Object> raft = new LinkedHashMap<>();
        raft.put("id", memberId);
        raft.put("term", status.term());
        raft.put("commit", status.committedIndex());
        raft.put("lead", status.leader() == null ? "0" : status.leader().toString());
        raft.put("raftState", status.isLeader() ? "StateLeader" : "StateFollower");
        raft.put("applied", status.appliedIndex());

        Map<String, Object> variables = new LinkedHashMap<>();
        variables.put("cmdline", commandLine);
        variables.put("file_descriptor_limit", ResourceBudget.descriptorLimit());
        variables.put("memstats", RuntimeMetrics.memStats());
        variables.put("raft.status", raft);
        return variables;
    }

    @Override
    public void handle(HttpExchange exchange) {
        String path = exchange.path();
        if (path.equals("/debug/vars")) {
            offload(exchange, this::serveVariables);
        } else if (profiling && path.startsWith(ProfileHandler.PATH)) {
            offload(exchange, profiles);
        } else if (profiling && ProfileHandler.PATH.equals(path + "/")) {
            Response.redirect(exchange, ProfileHandler.PATH).send(exchange);
        } else if (profiling && REQUEST_TRACE_PATHS.contains(path)) {
            Response.text(200, REQUEST_TRACE_HINT).send(exchange);
        } else {
            Response.notFound().send(exchange);
        }
    }

    private void offload(HttpExchange exchange, HttpHandler handler) {
        try {
            executor.execute(() -> handler.handle(exchange));
        } catch (RejectedExecutionException e) {
            Response.unavailable().send(exchange);
        }
    }

    /** Writes one variable per line, as {@code expvar} does. */
    private void serveVariables(HttpExchange exchange) {
        StringBuilder out = new StringBuilder("{");
        String separator = "\n";
        for (Map.Entry<String, Object> variable : variables.get().entrySet()) {
            out.append(separator);
            JsonValues.appendValue(out, variable.getKey());
            out.append(": ");
            JsonValues.appendValue(out, variable.getValue());
            separator = ",\n";
        }
        Response.json(out.append("\n}\n").toString()).send(exchange);
    }
}
