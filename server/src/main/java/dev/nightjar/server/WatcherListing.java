/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.core.watch.model.WatchCreate;
import dev.nightjar.core.watch.model.WatchOptions;
import dev.nightjar.core.watch.stats.WatchSurvey;
import dev.nightjar.core.watch.stats.WatchSurvey.StreamView;
import dev.nightjar.core.watch.stats.WatchSurvey.WatchTotals;
import dev.nightjar.core.watch.stats.WatchSurvey.WatcherView;
import dev.nightjar.server.http.WatcherSource;
import dev.nightjar.server.logging.JsonText;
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
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Writes what a survey found as JSON, for operators and {@code nightjar ctl watchers}. Any thread; the text is made on
 * the executor, as ten thousand watchers take a while.
 */
final class WatcherListing implements WatcherSource {

    private final IntFunction<CompletableFuture<WatchSurvey>> surveyor;
    private final Executor executor;

    WatcherListing(IntFunction<CompletableFuture<WatchSurvey>> surveyor, Executor executor) {
        this.surveyor = surveyor;
        this.executor = executor;
    }

    @Override
    public CompletableFuture<String> watchers(int most) {
        try {
            return surveyor.apply(most).thenApplyAsync(survey -> text(survey, most), executor);
        } catch (RejectedExecutionException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private static String text(WatchSurvey survey, int most) {
        List<WatcherView> slowest = survey.slowest(most);
        Map<String, Object> page = new LinkedHashMap<>();
        page.put("revision", survey.revision());
        page.put("totals", totals(survey.totals()));
        page.put(
                "streams",
                slowest.stream()
                        .map(WatcherView::stream)
                        .distinct()
                        .map(WatcherListing::stream)
                        .toList());
        page.put("watchers", slowest.stream().map(WatcherListing::watcher).toList());
        StringBuilder out = new StringBuilder();
        JsonText.appendValue(out, page);
        return out.append('\n').toString();
    }

    private static Map<String, Object> totals(WatchTotals totals) {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("streams", totals.streams());
        fields.put("watchers", totals.watchers());
        fields.put("unsynced", totals.unsynced());
        fields.put("victims", totals.victims());
        fields.put("queued_bytes", totals.queuedBytes());
        return fields;
    }

    private static Map<String, Object> stream(StreamView stream) {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("stream", stream.number());
        fields.put("client", stream.client());
        fields.put("watchers", stream.watchers());
        fields.put("lagging", stream.lagging());
        fields.put("queued_bytes", stream.queuedBytes());
        fields.put("takes_events", stream.takesEvents());
        return fields;
    }

    private static Map<String, Object> watcher(WatcherView watcher) {
        WatchCreate request = watcher.request();
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("lag", watcher.lag());
        fields.put("state", watcher.state().name().toLowerCase(Locale.ROOT));
        fields.put("next_revision", request.startRevision());
        putBytes(fields, "key", request.key());
        if (request.rangeEnd().length > 0) {
            putBytes(fields, "range_end", request.rangeEnd());
        }
        fields.put("client", watcher.stream().client());
        fields.put("stream", watcher.stream().number());
        fields.put("watch_id", request.watchId());
        fields.put("options", options(request.options()));
        return fields;
    }

    /** Options by their names in the API. */
    private static List<String> options(WatchOptions options) {
        List<String> names = new ArrayList<>();
        add(names, options.progressNotify(), "progress_notify");
        add(names, options.noPut(), "noput");
        add(names, options.noDelete(), "nodelete");
        add(names, options.previous(), "prev_kv");
        add(names, options.fragment(), "fragment");
        return names;
    }

    private static void add(List<String> names, boolean wanted, String name) {
        if (wanted) {
            names.add(name);
        }
    }

    /** Text as it is; other bytes under a name that says what they are. */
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
