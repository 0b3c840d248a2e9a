/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import dev.nightjar.cli.text.Numbers;
import dev.nightjar.cli.text.Quoted;
import dev.nightjar.proto.v1.DescribeUsageResponse;
import dev.nightjar.proto.v1.KeyUsage;
import dev.nightjar.proto.v1.MemoryUsage;
import dev.nightjar.proto.v1.PrefixUsage;
import dev.nightjar.proto.v1.Usage;
import java.util.ArrayList;
import java.util.List;

/** The tables of the {@code usage} command. Their own labels contain a space, for which a key would be quoted. */
final class UsageRows {

    static final List<String> CLIENT_COLUMNS = List.of("CLIENT", "CONNECTIONS", "STREAMS", "REQUESTS", "RESPONSES");

    private UsageRows() {}

    static List<String> columns(String title) {
        return List.of(title, "KEYS", "LIVE", "HISTORY", "REVISIONS");
    }

    static String summary(DescribeUsageResponse response) {
        long quota = response.getDbSizeQuota();
        return "Member " + Formats.hexId(response.getMemberId()) + ": revision " + response.getRevision() + ", db size "
                + Numbers.size(response.getDbSize()) + ", in use " + Numbers.size(response.getDbSizeInUse())
                + ", quota " + (quota < 0 ? "none" : Numbers.size(quota));
    }

    static List<List<String>> prefixes(DescribeUsageResponse response) {
        List<List<String>> rows = new ArrayList<>();
        for (PrefixUsage prefix : response.getPrefixesList()) {
            rows.add(row(Quoted.ifNeeded(prefix.getPrefix()), prefix.getUsage()));
        }
        if (!rows.isEmpty() && response.getOther().getRevisions() > 0) {
            rows.add(row("(other keys)", response.getOther()));
        }
        rows.add(row("(in total)", response.getTotal()));
        return rows;
    }

    static List<List<String>> keys(List<KeyUsage> keys) {
        return keys.stream().map(key -> row(label(key), key.getUsage())).toList();
    }

    static String summary(MemoryUsage memory) {
        return "Memory: heap %s of %s, off-heap %s of %s; leases %s, key index %s"
                .formatted(
                        Numbers.size(memory.getHeapBytes()),
                        Numbers.size(memory.getHeapLimitBytes()),
                        Numbers.size(memory.getOffHeapBytes()),
                        Numbers.size(memory.getOffHeapLimitBytes()),
                        Numbers.size(memory.getLeaseBytes()),
                        Numbers.size(memory.getIndexBytes()));
    }

    static List<List<String>> clients(MemoryUsage memory) {
        return memory.getLargestClientsList().stream()
                .map(client -> List.of(
                        client.getHost().isEmpty()
                                ? "(not authenticated)"
                                : (client.getUser().isEmpty() ? "" : Quoted.ifNeeded(client.getUserBytes()) + "@")
                                        + Quoted.ifNeeded(client.getHostBytes()),
                        client.getConnections() + " (" + Numbers.size(client.getConnectionBytes()) + ")",
                        Numbers.size(client.getStreamBytes()),
                        Numbers.size(client.getRequestBytes()),
                        Numbers.size(client.getResponseBytes())))
                .toList();
    }

    private static String label(KeyUsage key) {
        return Quoted.ifNeeded(key.getKey())
                + (key.getTruncated() ? " (truncated)" : "")
                + (key.getUsage().getKeys() == 0 ? " (deleted)" : "");
    }

    private static List<String> row(String label, Usage usage) {
        return List.of(
                label,
                Long.toString(usage.getKeys()),
                Numbers.size(usage.getLiveBytes()),
                Numbers.size(usage.getHistoryBytes()),
                Long.toString(usage.getRevisions()));
    }
}
