/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.nightjar.api.etcdserverpb.MemberListResponse;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/** The {@code printTable} format, with centered headers and right-aligned cells. */
final class TablePrinter extends Printer {

    static final List<String> WATCHER_COLUMNS = List.of(
            "LAG", "STATE", "NEXT REVISION", "KEY", "RANGE END", "CLIENT", "STREAM", "WATCH ID", "QUEUED", "READS");

    TablePrinter(Output output) {
        super(output);
    }

    @Override
    public void memberList(MemberListResponse response, Set<Long> readReplicas) {
        printTable(Rows.memberColumns(readReplicas), Rows.members(response, readReplicas));
    }

    @Override
    public void endpointHealth(List<EndpointHealth> endpoints) {
        printTable(Rows.HEALTH_COLUMNS, endpoints.stream().map(Rows::health).toList());
    }

    @Override
    public void endpointHashKv(List<EndpointHashKv> endpoints) {
        printTable(Rows.HASH_COLUMNS, endpoints.stream().map(Rows::hashKv).toList());
    }

    @Override
    public void endpointStatus(List<EndpointStatus> endpoints) {
        printTable(Rows.statusColumns(endpoints), Rows.statuses(endpoints));
    }

    @Override
    public void watchers(String endpoint, String json) {
        JsonObject parsed = JsonParser.parseString(json).getAsJsonObject();
        output.line(watcherSummary(endpoint, parsed));
        printTable(WATCHER_COLUMNS, watcherRows(parsed));
    }

    /** Returns the line that summarizes all watchers of the server. */
    static String watcherSummary(String endpoint, JsonObject json) {
        JsonObject totals = json.getAsJsonObject("totals");
        return endpoint + ": revision " + stringField(json, "revision") + ", streams " + stringField(totals, "streams")
                + ", watchers " + stringField(totals, "watchers") + ", unsynced " + stringField(totals, "unsynced")
                + ", victims "
                + stringField(totals, "victims") + ", queued "
                + Formats.size(totals.get("queued_bytes").getAsLong());
    }

    static List<List<String>> watcherRows(JsonObject json) {
        Map<String, JsonObject> streams = new HashMap<>();
        json.getAsJsonArray("streams")
                .forEach(stream ->
                        streams.put(stringField(stream.getAsJsonObject(), "stream"), stream.getAsJsonObject()));
        return StreamSupport.stream(json.getAsJsonArray("watchers").spliterator(), false)
                .map(JsonElement::getAsJsonObject)
                .map(watcher ->
                        watcherRow(watcher, streams.getOrDefault(stringField(watcher, "stream"), new JsonObject())))
                .toList();
    }

    private static List<String> watcherRow(JsonObject watcher, JsonObject stream) {
        List<String> cells = new ArrayList<>();
        cells.add(stringField(watcher, "lag"));
        cells.add(stringField(watcher, "state"));
        cells.add(stringField(watcher, "next_revision"));
        cells.add(keyField(watcher, "key"));
        cells.add(keyField(watcher, "range_end"));
        cells.add(stringField(watcher, "client"));
        cells.add(stringField(watcher, "stream"));
        cells.add(stringField(watcher, "watch_id"));
        cells.add(
                stream.has("queued_bytes")
                        ? Formats.size(stream.get("queued_bytes").getAsLong())
                        : "");
        cells.add(stringField(stream, "takes_events"));
        return cells;
    }

    /** Returns a key field as text, or with a {@code base64:} prefix if it is binary. */
    private static String keyField(JsonObject object, String name) {
        return object.has(name + "_base64")
                ? "base64:" + stringField(object, name + "_base64")
                : stringField(object, name);
    }

    private static String stringField(JsonObject object, String name) {
        return object.has(name) ? object.get(name).getAsString() : "";
    }

    private void printTable(List<String> headers, List<List<String>> cells) {
        List<List<String>> rows = cells.stream()
                .map(row -> row.stream().map(String::strip).toList())
                .toList();
        List<Integer> widths = new ArrayList<>();
        for (int column = 0; column < headers.size(); column++) {
            int index = column;
            widths.add(Stream.concat(Stream.of(headers), rows.stream())
                    .mapToInt(row -> width(row.get(index)))
                    .max()
                    .orElse(0));
        }
        printBorder(widths, "┌", "┬", "┐");
        row(widths, headers, TablePrinter::center);
        if (!rows.isEmpty()) {
            printBorder(widths, "├", "┼", "┤");
        }
        rows.forEach(row -> row(widths, row, TablePrinter::alignRight));
        printBorder(widths, "└", "┴", "┘");
    }

    private void printBorder(List<Integer> widths, String left, String middle, String end) {
        output.line(widths.stream().map(width -> "─".repeat(width + 2)).collect(Collectors.joining(middle, left, end)));
    }

    private void row(List<Integer> widths, List<String> cells, Alignment alignment) {
        StringBuilder line = new StringBuilder("│");
        for (int column = 0; column < cells.size(); column++) {
            line.append(' ')
                    .append(alignment.pad(cells.get(column), widths.get(column)))
                    .append(" │");
        }
        output.line(line.toString());
    }

    private interface Alignment {
        String pad(String cell, int width);
    }

    private static String alignRight(String cell, int width) {
        return " ".repeat(width - width(cell)) + cell;
    }

    private static String center(String cell, int width) {
        int left = (width - width(cell)) / 2;
        return " ".repeat(left) + cell + " ".repeat(width - width(cell) - left);
    }

    private static int width(String cell) {
        return cell.codePointCount(0, cell.length());
    }
}
