/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.replication.HealthSource;
import dev.nightjar.replication.Watchdog.StorageFault;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.state.ApiError;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves etcd's health endpoints. Called on event loops; responds on the thread that completes the last check.
 *
 * <p>{@code /health} reports the first of: an alarm, a storage fault, no leader, a failed read. {@code exclude=NOSPACE}
 * ignores an alarm, and {@code serializable=true} reads locally without requiring a leader. It also reports a full key
 * index, unless either parameter marks the request as a probe, because a restart would not help and clients must still
 * be able to compact.
 *
 * <p>{@code /livez} and {@code /readyz} run a group of checks, each of which also has its own path, such as {@code
 * /readyz/non_learner}. {@code exclude=name} skips a check. Results are listed on failure or with {@code verbose}.
 */
final class HealthHandler implements HttpHandler {

    private static final Logger LOG = LoggerFactory.getLogger(HealthHandler.class);
    private static final Set<String> KNOWN_ALARMS = Set.of("NOSPACE", "CORRUPT");
    private static final CompletableFuture<@Nullable String> PASSED = CompletableFuture.completedFuture(null);
    private static final String LINEARIZABLE_READ = "linearizable_read";

    /** etcd has no such check, so it is listed only when it fails. */
    private static final String STORAGE = "storage";

    /** @param probe takes the names of the excluded checks, and completes with an error text or null */
    private record Check(String name, Function<List<String>, CompletableFuture<@Nullable String>> probe) {}

    private record Result(String check, @Nullable String error) {}

    private final HealthSource source;
    private final Metrics metrics;
    private final Map<String, HttpHandler> routes = new HashMap<>();

    HealthHandler(HealthSource source, Metrics metrics) {
        this.source = source;
        this.metrics = metrics;
        Check corruption = new Check("data_corruption", this::checkCorruption);
        Check serializable = new Check("serializable_read", _ -> source.serializableRead());
        Check linearizable = new Check(LINEARIZABLE_READ, _ -> source.linearizableRead());
        Check voter = new Check("non_learner", _ -> source.isLearner() ? failed("not supported for learner") : PASSED);
        Check notStalled = new Check(STORAGE, _ -> checkStorage(StorageFault::stalled));
        Check writable = new Check(STORAGE, _ -> checkStorage(_ -> true));
        routes.put("/health", this::serveHealth);
        addRoutes("livez", List.of(serializable, notStalled));
        addRoutes("readyz", List.of(corruption, serializable, linearizable, voter, writable));
    }

    private void addRoutes(String group, List<Check> checks) {
        routes.put("/" + group, exchange -> runChecks(exchange, group, checks));
        for (Check check : checks) {
            routes.put("/" + group + "/" + check.name, exchange -> runChecks(exchange, group, List.of(check)));
        }
    }

    @Override
    public void handle(HttpExchange exchange) {
        HttpHandler route = routes.get(exchange.path());
        if (route == null) {
            Response.notFound().send(exchange);
        } else {
            Response.requireGet(exchange, route);
        }
    }

    private void serveHealth(HttpExchange exchange) {
        boolean serializable = exchange.query()
                .getOrDefault("serializable", List.of(""))
                .getFirst()
                .equals("true");
        List<String> excluded = exchange.query().getOrDefault("exclude", List.of());
        StorageFault fault = source.storageFault();
        if (fault != null || (!serializable && !source.hasLeader())) {
            String reason = fault == null ? "RAFT NO LEADER" : "STORAGE ERROR:" + fault.reason();
            sendUnhealthy(exchange, Objects.requireNonNullElse(firstAlarm(excluded), reason));
            return;
        }
        CompletableFuture<@Nullable String> read = serializable ? source.serializableRead() : source.linearizableRead();
        var _ = read.whenComplete((error, failure) -> {
            // Check alarms after the read, which makes all acknowledged alarm changes visible.
            String alarm = firstAlarm(excluded);
            if (alarm != null) {
                sendUnhealthy(exchange, alarm);
            } else if (failure != null || error != null) {
                sendUnhealthy(exchange, "RANGE ERROR:" + (failure != null ? failure : error));
            } else if (!serializable && !excluded.contains("NOSPACE") && source.isIndexFull()) {
                sendUnhealthy(exchange, ApiError.NO_MEMORY_FOR_KEYS.text());
            } else {
                metrics.healthSuccess.inc();
                Response.text(200, "{\"health\":\"true\",\"reason\":\"\"}").send(exchange);
            }
        });
    }

    private @Nullable String firstAlarm(List<String> excluded) {
        for (String alarm : source.alarms()) {
            if (!excluded.contains(alarm)) {
                return "ALARM " + (KNOWN_ALARMS.contains(alarm) ? alarm : "UNKNOWN");
            }
        }
        return null;
    }

    private void sendUnhealthy(HttpExchange exchange, String reason) {
        metrics.healthFailures.inc();
        LOG.atWarn()
                .addKeyValue("output", reason)
                .addKeyValue("status-code", 503)
                .log("/health error");
        String escaped = reason.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n");
        Response.error(503, "{\"health\":\"false\",\"reason\":\"" + escaped + "\"}")
                .send(exchange);
    }

    private void runChecks(HttpExchange exchange, String group, List<Check> checks) {
        List<String> excluded = exchange.query().getOrDefault("exclude", List.of());
        for (String name : excluded) {
            if (checks.stream().noneMatch(check -> check.name.equals(name))) {
                LOG.atWarn().addKeyValue("check", name).log("some health checks cannot be excluded");
            }
        }
        List<CompletableFuture<Result>> results = new ArrayList<>();
        for (Check check : checks) {
            if (!excluded.contains(check.name)) {
                results.add(check.probe
                        .apply(excluded)
                        .handle((error, failure) ->
                                new Result(check.name, failure == null ? error : failure.toString())));
            }
        }
        // The results never complete exceptionally, so a response is always sent.
        var _ = CompletableFuture.allOf(results.toArray(CompletableFuture[]::new))
                .thenRun(() -> sendResults(exchange, group, results));
    }

    private void sendResults(HttpExchange exchange, String group, List<CompletableFuture<Result>> results) {
        StringBuilder report = new StringBuilder();
        boolean healthy = true;
        for (CompletableFuture<Result> future : results) {
            Result result = future.join();
            metrics.recordHealthCheck(group, result.check, result.error == null);
            if (result.error != null) {
                healthy = false;
                report.append("[-]" + result.check + " failed: " + result.error + "\n");
            } else if (!result.check.equals(STORAGE)) {
                report.append("[+]" + result.check + " ok\n");
            }
        }
        if (!healthy) {
            LOG.atError()
                    .addKeyValue("path", exchange.path())
                    .addKeyValue("reason", report)
                    .addKeyValue("status-code", 503)
                    .log("Health check error");
            Response.error(503, report.toString()).send(exchange);
            return;
        }
        String details = exchange.query().containsKey("verbose") ? report.toString() : "";
        Response.text(200, details + "ok\n")
                .withHeader("X-Content-Type-Options", "nosniff")
                .send(exchange);
    }

    /** Uses a linearizable read to see all acknowledged alarm changes, unless the caller has excluded such reads. */
    private CompletableFuture<@Nullable String> checkCorruption(List<String> excluded) {
        boolean linearize = source.hasLeader() && !excluded.contains(LINEARIZABLE_READ);
        return (linearize ? source.linearizableRead() : PASSED)
                .handle((_, _) -> source.alarms().contains("CORRUPT") ? "alarm activated: CORRUPT" : null);
    }

    private CompletableFuture<@Nullable String> checkStorage(Predicate<StorageFault> failsCheck) {
        StorageFault fault = source.storageFault();
        return fault != null && failsCheck.test(fault) ? failed(fault.reason()) : PASSED;
    }

    private static CompletableFuture<@Nullable String> failed(String error) {
        return CompletableFuture.completedFuture(error);
    }
}
