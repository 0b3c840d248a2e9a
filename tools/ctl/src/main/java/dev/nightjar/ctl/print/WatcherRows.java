/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import dev.nightjar.cli.text.Numbers;
import dev.nightjar.cli.text.Quoted;
import dev.nightjar.proto.v1.KeyRange;
import dev.nightjar.proto.v1.ListWatchersResponse;
import dev.nightjar.proto.v1.StreamInfo;
import dev.nightjar.proto.v1.WatcherInfo;
import dev.nightjar.proto.v1.WatcherTotals;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** The table of the {@code watchers} command. */
final class WatcherRows {
    static final List<String> COLUMNS = List.of(
            "LAG",
            "STATE",
            "NEXT REVISION",
            "KEY",
            "RANGE END",
            "CLIENT",
            "USER",
            "STREAM",
            "WATCH ID",
            "QUEUED",
            "READS");

    private static final int KEY_COLUMN = COLUMNS.indexOf("KEY");

    private WatcherRows() {}

    /** Returns the line that summarizes all watchers of the member. */
    static String summary(String endpoint, ListWatchersResponse response) {
        WatcherTotals totals = response.getTotals();
        return endpoint + ": revision " + response.getRevision() + ", streams " + totals.getStreams() + ", watchers "
                + totals.getWatchers() + ", unsynced " + totals.getUnsynced() + ", victims " + totals.getVictims()
                + ", queued " + Numbers.size(totals.getQueuedBytes());
    }

    /** Returns a row for each watcher, followed by one for each of its further ranges. */
    static List<List<String>> of(ListWatchersResponse response) {
        Map<Long, StreamInfo> streams = new HashMap<>();
        response.getStreamsList().forEach(stream -> streams.put(stream.getId(), stream));
        List<List<String>> rows = new ArrayList<>();
        for (WatcherInfo watcher : response.getWatchersList()) {
            rows.add(row(watcher, streams.getOrDefault(watcher.getStreamId(), StreamInfo.getDefaultInstance())));
            watcher.getRangesList().stream()
                    .skip(1)
                    .forEach(range -> rows.add(continuation(key(range), rangeEnd(range))));
            if (watcher.getTruncated()) {
                rows.add(continuation("(truncated)", ""));
            }
        }
        return rows;
    }

    private static List<String> row(WatcherInfo watcher, StreamInfo stream) {
        KeyRange range = watcher.getRangesCount() == 0 ? KeyRange.getDefaultInstance() : watcher.getRanges(0);
        return List.of(
                Long.toString(watcher.getLag()),
                watcher.getState().name().toLowerCase(Locale.ROOT),
                Long.toString(watcher.getNextRevision()),
                key(range),
                rangeEnd(range),
                stream.getClient(),
                Quoted.ifNeeded(stream.getUserBytes()),
                Long.toString(watcher.getStreamId()),
                stream.getSubscription() ? "subscription" : Long.toString(watcher.getWatchId()),
                Numbers.size(stream.getQueuedBytes()),
                Boolean.toString(stream.getWritable()));
    }

    private static String key(KeyRange range) {
        return Quoted.ifNeeded(range.getPattern().isEmpty() ? range.getKey() : range.getPattern());
    }

    private static String rangeEnd(KeyRange range) {
        return range.getPattern().isEmpty() ? Quoted.ifNeeded(range.getRangeEnd()) : "(pattern)";
    }

    private static List<String> continuation(String key, String rangeEnd) {
        List<String> cells = new ArrayList<>(Collections.nCopies(COLUMNS.size(), ""));
        cells.set(KEY_COLUMN, key);
        cells.set(KEY_COLUMN + 1, rangeEnd);
        return cells;
    }
}
