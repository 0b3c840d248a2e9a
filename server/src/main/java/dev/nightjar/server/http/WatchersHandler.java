/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.core.watch.model.KeyRange;
import dev.nightjar.core.watch.model.WatchCreate;
import dev.nightjar.core.watch.model.WatchOptions;
import dev.nightjar.core.watch.stats.WatchStats;
import dev.nightjar.core.watch.stats.WatchStats.StreamInfo;
import dev.nightjar.core.watch.stats.WatchStats.Totals;
import dev.nightjar.core.watch.stats.WatchStats.WatcherInfo;
import dev.nightjar.server.logging.JsonValues;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves {@code /debug/watchers?limit=n}, a JSON list of the watchers with the largest lag that {@code nightjar ctl
 * watchers} also reads. Called on event loops; the JSON is rendered on an executor.
 */
public final class WatchersHandler implements HttpHandler {

    static final int DEFAULT_LIMIT = 100;

    /** Amounts to a few megabytes of JSON. */
    static final int MAX_LIMIT = 10_000;

    /** Bounds memory: each request can hold up to {@link #MAX_LIMIT} watchers per event loop. */
    static final int MAX_CONCURRENT_REQUESTS = 4;

    private static final Logger LOG = LoggerFactory.getLogger(WatchersHandler.class);

    private final IntFunction<CompletableFuture<WatchStats>> collector;
    private final Executor executor;
    private final Semaphore permits = new Semaphore(MAX_CONCURRENT_REQUESTS);

    /** @param collector collects watch stats with up to the given number of watchers, without blocking */
    public WatchersHandler(IntFunction<CompletableFuture<WatchStats>> collector, Executor executor) {
        this.collector = collector;
        this.executor = executor;
    }

    @Override
    public void handle(HttpExchange exchange) {
        int limit = DebugHandler.intParameter(exchange, "limit", DEFAULT_LIMIT, MAX_LIMIT);
        if (limit == 0) {
            Response.error(400, "limit must be a number from 1 to " + MAX_LIMIT).send(exchange);
            return;
        }
        if (!permits.tryAcquire()) {
            Response.error(503, "too many concurrent requests").send(exchange);
            return;
        }
        var _ = list(limit).whenComplete((json, failure) -> {
            permits.release();
            if (failure == null) {
                Response.json(json).send(exchange);
            } else {
                LOG.atWarn().setCause(failure).log("failed to list watchers");
                Response.unavailable().send(exchange);
            }
        });
    }

    private CompletableFuture<String> list(int limit) {
        try {
            return collector.apply(limit).thenApplyAsync(stats -> text(stats, limit), executor);
        } catch (RejectedExecutionException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private static String text(WatchStats stats, int limit) {
        List<WatcherInfo> slowest = stats.slowest(limit);
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("revision", stats.revision());
        fields.put("totals", totals(stats.totals()));
        fields.put(
                "streams",
                slowest.stream()
                        .map(WatcherInfo::stream)
                        .distinct()
                        .map(WatchersHandler::stream)
                        .toList());
        fields.put("watchers", slowest.stream().map(WatchersHandler::watcher).toList());
        StringBuilder out = new StringBuilder();
        JsonValues.appendValue(out, fields);
        return out.append('\n').toString();
    }

    private static Map<String, Object> totals(Totals totals) {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("streams", totals.streams());
        fields.put("watchers", totals.watchers());
        fields.put("unsynced", totals.unsynced());
        fields.put("victims", totals.victims());
        fields.put("queued_bytes", totals.queuedBytes());
        return fields;
    }

    private static Map<String, Object> stream(StreamInfo stream) {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("stream", stream.number());
        fields.put("client", stream.client());
        fields.put("watchers", stream.watchers());
        fields.put("lagging", stream.lagging());
        fields.put("queued_bytes", stream.queuedBytes());
        fields.put("takes_events", stream.writable());
        return fields;
    }

    private static Map<String, Object> watcher(WatcherInfo watcher) {
        WatchCreate request = watcher.request();
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("lag", watcher.lag());
        fields.put("state", watcher.state().name().toLowerCase(Locale.ROOT));
        fields.put("next_revision", request.startRevision());
        KeyRange span = request.ranges().span();
        putBytes(fields, "key", span.key());
        if (span.rangeEnd().length > 0) {
            putBytes(fields, "range_end", span.rangeEnd());
        }
        fields.put("client", watcher.stream().client());
        fields.put("stream", watcher.stream().number());
        fields.put("watch_id", request.watchId());
        fields.put("options", options(request.options()));
        return fields;
    }

    /** Returns the API names of the options that are set. */
    private static List<String> options(WatchOptions options) {
        List<String> names = new ArrayList<>();
        addIf(names, options.progressNotify(), "progress_notify");
        addIf(names, options.noPut(), "noput");
        addIf(names, options.noDelete(), "nodelete");
        addIf(names, options.prevKv(), "prev_kv");
        addIf(names, options.fragment(), "fragment");
        return names;
    }

    private static void addIf(List<String> names, boolean isSet, String name) {
        if (isSet) {
            names.add(name);
        }
    }

    /** Adds printable UTF-8 as is, and other bytes in Base64 under the name suffixed with {@code _base64}. */
    private static void putBytes(Map<String, Object> fields, String name, byte[] bytes) {
        String text = printable(bytes);
        if (text == null) {
            fields.put(name + "_base64", Base64.getEncoder().encodeToString(bytes));
        } else {
            fields.put(name, text);
        }
    }

    private static @Nullable String printable(byte[] bytes) {
        try {
            String text = StandardCharsets.UTF_8
                    .newDecoder()
                    .decode(ByteBuffer.wrap(bytes))
                    .toString();
            return text.chars().anyMatch(Character::isISOControl) ? null : text;
        } catch (CharacterCodingException e) {
            return null;
        }
    }
}
