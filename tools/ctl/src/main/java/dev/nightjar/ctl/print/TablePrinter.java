/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import dev.nightjar.proto.etcdserverpb.MemberListResponse;
import dev.nightjar.proto.v1.DescribeUsageResponse;
import dev.nightjar.proto.v1.ListWatchersResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The {@code printTable} format, with centered headers and right-aligned cells. */
final class TablePrinter extends Printer {

    TablePrinter(Output output) {
        super(output);
    }

    @Override
    public void memberList(MemberListResponse response, Set<Long> readReplicas) {
        printTable(TableRows.memberColumns(readReplicas), TableRows.members(response, readReplicas));
    }

    @Override
    public void endpointHealth(List<EndpointHealth> endpoints) {
        printTable(
                TableRows.HEALTH_COLUMNS,
                endpoints.stream().map(TableRows::health).toList());
    }

    @Override
    public void endpointHashKv(List<EndpointHashKv> endpoints) {
        printTable(
                TableRows.HASH_COLUMNS,
                endpoints.stream().map(TableRows::hashKv).toList());
    }

    @Override
    public void endpointStatus(List<EndpointStatus> endpoints) {
        printTable(TableRows.statusColumns(endpoints), TableRows.statuses(endpoints));
    }

    @Override
    public void watchers(String endpoint, ListWatchersResponse response) {
        output.line(WatcherRows.summary(endpoint, response));
        printTable(WatcherRows.COLUMNS, WatcherRows.of(response));
    }

    @Override
    public void usage(DescribeUsageResponse response) {
        output.line(UsageRows.summary(response));
        printUsage("PREFIX", UsageRows.prefixes(response));
        if (response.getOmittedPrefixes() > 0) {
            output.line("Smaller prefixes not listed: " + response.getOmittedPrefixes() + ". The totals include them.");
        }
        printUsage("LARGEST KEYS", UsageRows.keys(response.getLargestKeysList()));
        printUsage("MOST REWRITTEN KEYS", UsageRows.keys(response.getMostRewrittenKeysList()));
        if (response.hasMemory()) {
            output.line(UsageRows.summary(response.getMemory()));
            printTable(UsageRows.CLIENT_COLUMNS, UsageRows.clients(response.getMemory()), TablePrinter::alignLeft);
        }
    }

    private void printUsage(String title, List<List<String>> rows) {
        if (!rows.isEmpty()) {
            printTable(UsageRows.columns(title), rows, TablePrinter::alignLeft);
        }
    }

    private void printTable(List<String> headers, List<List<String>> cells) {
        printTable(headers, cells, TablePrinter::alignRight);
    }

    private void printTable(List<String> headers, List<List<String>> cells, Alignment firstColumn) {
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
        row(widths, headers, TablePrinter::center, TablePrinter::center);
        if (!rows.isEmpty()) {
            printBorder(widths, "├", "┼", "┤");
        }
        rows.forEach(row -> row(widths, row, firstColumn, TablePrinter::alignRight));
        printBorder(widths, "└", "┴", "┘");
    }

    private void printBorder(List<Integer> widths, String left, String middle, String end) {
        output.line(widths.stream().map(width -> "─".repeat(width + 2)).collect(Collectors.joining(middle, left, end)));
    }

    private void row(List<Integer> widths, List<String> cells, Alignment first, Alignment others) {
        StringBuilder line = new StringBuilder("│");
        for (int column = 0; column < cells.size(); column++) {
            line.append(' ')
                    .append((column == 0 ? first : others).pad(cells.get(column), widths.get(column)))
                    .append(" │");
        }
        output.line(line.toString());
    }

    private interface Alignment {
        String pad(String cell, int width);
    }

    private static String alignLeft(String cell, int width) {
        return cell + " ".repeat(width - width(cell));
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
