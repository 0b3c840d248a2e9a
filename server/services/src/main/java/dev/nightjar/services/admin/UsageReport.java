/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.admin;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.scan.UsageScan.KeySize;
import dev.nightjar.proto.v1.DescribeUsageRequest;
import dev.nightjar.proto.v1.DescribeUsageResponse;
import dev.nightjar.proto.v1.KeyUsage;
import dev.nightjar.proto.v1.Usage;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.function.ToLongFunction;

/**
 * Sums the sizes of keys by prefix, and keeps the largest prefixes and keys. Not thread-safe.
 *
 * <p>Keys arrive in order, so those of one prefix are adjacent. Only the prefixes of the latest key are open, one per
 * level; all others are complete, and are either among the largest so far or dropped. The result is therefore exact for
 * any number of prefixes, in memory that depends only on the limit and the depth.
 */
final class UsageReport {
    /** Keys are cut here, and no prefix is longer. */
    static final int MAX_NAME_BYTES = 512;

    static final int MAX_DEPTH = 16;

    /** Keeps a response below 1 MiB. */
    static final int MAX_LIMIT = 500;

    private static final int DEFAULT_DEPTH = 2;
    private static final int DEFAULT_LIMIT = 10;

    /** A name with its numbers and field tags. */
    private static final int MAX_ROW_BYTES = MAX_NAME_BYTES + 64;

    private final int depth;
    private final int limit;
    private final byte separator;

    /** The requested prefix, followed by the open prefix of each level. */
    private final List<Row> open = new ArrayList<>();

    private final Ranking prefixes;
    private final Ranking largestKeys;
    private final Ranking mostRewrittenKeys;
    private long prefixCount;

    /** @throws IllegalArgumentException if the request is invalid */
    UsageReport(DescribeUsageRequest request) {
        requireAtMost("depth", request.getDepth(), MAX_DEPTH);
        requireAtMost("limit", request.getLimit(), MAX_LIMIT);
        requireAtMost("the length of prefix", request.getPrefix().size(), MAX_NAME_BYTES);
        requireAtMost("the length of separator", request.getSeparator().size(), 1);
        depth = request.getDepth() == 0 ? DEFAULT_DEPTH : request.getDepth();
        limit = request.getLimit() == 0 ? DEFAULT_LIMIT : request.getLimit();
        separator = request.getSeparator().isEmpty()
                ? (byte) '/'
                : request.getSeparator().byteAt(0);
        open.add(new Row(request.getPrefix().toByteArray(), 0));
        prefixes = new Ranking(limit, Row::bytes);
        largestKeys = new Ranking(limit, Row::bytes);
        mostRewrittenKeys = new Ranking(limit, row -> row.revisions);
    }

    private static void requireAtMost(String name, int value, int max) {
        if (value < 0 || value > max) {
            throw new IllegalArgumentException(name + " must be from 0 to " + max + ", not " + value);
        }
    }

    int limit() {
        return limit;
    }

    /** Returns an upper bound of the response's size: three lists, and the other fields. */
    int maxResponseBytes() {
        return (3 * limit + 1) * MAX_ROW_BYTES;
    }

    /** Adds a key, which must have the requested prefix and be greater than the previous one. */
    void add(KeySize size) {
        // One more byte shows that the key is cut.
        byte[] key = size.key().length > MAX_NAME_BYTES ? Arrays.copyOf(size.key(), MAX_NAME_BYTES + 1) : size.key();
        while (!open.getLast().isPrefixOf(key)) {
            closePrefix();
        }
        // A separator directly after the requested prefix ends no level: the first level of "/a/b" is "/a/".
        int from = open.getLast().name.length + (open.size() == 1 ? 1 : 0);
        for (int i = from; i < Math.min(key.length, MAX_NAME_BYTES) && open.size() <= depth; i++) {
            if (key[i] == separator) {
                open.add(new Row(Arrays.copyOf(key, i + 1), open.size()));
            }
        }
        Row row = new Row(key, 0);
        row.keys = size.liveBytes() > 0 ? 1 : 0;
        row.liveBytes = size.liveBytes();
        row.historyBytes = size.historyBytes();
        row.revisions = size.revisions();
        open.getLast().add(row, 1);
        largestKeys.offer(row);
        if (row.revisions > 1) {
            mostRewrittenKeys.offer(row);
        }
    }

    private void closePrefix() {
        Row closed = open.removeLast();
        open.getLast().add(closed, 1);
        prefixes.offer(closed);
        prefixCount++;
    }

    /** Returns the sums and lists, after the last key. */
    DescribeUsageResponse.Builder finish() {
        while (open.size() > 1) {
            closePrefix();
        }
        Row total = open.getFirst();
        List<Row> listed = prefixes.sorted();
        Row other = new Row(total.name, 0);
        other.add(total, 1);
        listed.stream().filter(row -> row.depth == 1).forEach(row -> other.add(row, -1));
        DescribeUsageResponse.Builder response = DescribeUsageResponse.newBuilder()
                .setTotal(total.usage())
                .setOther(other.usage())
                .setOmittedPrefixes(prefixCount - listed.size());
        addChildren(total, listed, response);
        largestKeys.sorted().forEach(row -> response.addLargestKeys(row.keyUsage()));
        mostRewrittenKeys.sorted().forEach(row -> response.addMostRewrittenKeys(row.keyUsage()));
        return response;
    }

    /** Reaches every listed prefix, because a parent ranks before its children: it is no smaller, and wins a tie. */
    private static void addChildren(Row parent, List<Row> listed, DescribeUsageResponse.Builder response) {
        for (Row row : listed) {
            if (row.depth == parent.depth + 1 && parent.isPrefixOf(row.name)) {
                response.addPrefixesBuilder()
                        .setPrefix(ByteString.copyFrom(row.name))
                        .setDepth(row.depth)
                        .setUsage(row.usage());
                addChildren(row, listed, response);
            }
        }
    }

    /** The sums of a prefix or a key. */
    private static final class Row {
        private final byte[] name;
        private final int depth;
        private long keys;
        private long liveBytes;
        private long historyBytes;
        private long revisions;

        Row(byte[] name, int depth) {
            this.name = name;
            this.depth = depth;
        }

        void add(Row row, int sign) {
            keys += sign * row.keys;
            liveBytes += sign * row.liveBytes;
            historyBytes += sign * row.historyBytes;
            revisions += sign * row.revisions;
        }

        long bytes() {
            return liveBytes + historyBytes;
        }

        boolean isPrefixOf(byte[] key) {
            return key.length >= name.length && Arrays.equals(name, 0, name.length, key, 0, name.length);
        }

        Usage usage() {
            return Usage.newBuilder()
                    .setKeys(keys)
                    .setLiveBytes(liveBytes)
                    .setHistoryBytes(historyBytes)
                    .setRevisions(revisions)
                    .build();
        }

        KeyUsage keyUsage() {
            return KeyUsage.newBuilder()
                    .setKey(ByteString.copyFrom(name, 0, Math.min(name.length, MAX_NAME_BYTES)))
                    .setTruncated(name.length > MAX_NAME_BYTES)
                    .setUsage(usage())
                    .build();
        }
    }

    /** Keeps the rows with the highest scores. Of equal ones, the first name in key order wins. */
    private static final class Ranking {
        private final int limit;
        private final Comparator<Row> lowestFirst;
        private final PriorityQueue<Row> rows;

        Ranking(int limit, ToLongFunction<Row> score) {
            this.limit = limit;
            lowestFirst =
                    Comparator.comparingLong(score).thenComparing((a, b) -> Arrays.compareUnsigned(b.name, a.name));
            rows = new PriorityQueue<>(lowestFirst);
        }

        void offer(Row row) {
            if (rows.size() < limit) {
                rows.add(row);
            } else if (lowestFirst.compare(row, rows.element()) > 0) {
                rows.remove();
                rows.add(row);
            }
        }

        List<Row> sorted() {
            return rows.stream().sorted(lowestFirst.reversed()).toList();
        }
    }
}
