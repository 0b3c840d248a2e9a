/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.kv;

import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Generates random script requests over few keys and revisions, so that they interact. Not thread-safe.
 *
 * <p>Omits the cases in which Nightjar intentionally differs from etcd: a sort target with a limit but no sort order,
 * and a put that overlaps an open-ended or nested delete in the same transaction. To avoid the latter, transactions put
 * only low keys and delete only high keys.
 */
final class RandomRequests {
    /** At most twelve keys in total: etcd's sort is stable only up to that size, and ties must have a defined order. */
    private static final List<String> LOW_KEYS = List.of("a", "a\\000", "b", "b\\377", "c", "d");

    private static final List<String> HIGH_KEYS = List.of("m", "n", "n\\000", "p", "q", "q\\377");
    private static final List<String> ORDERS = List.of("NONE", "ASCEND", "DESCEND");
    private static final List<String> TARGETS = List.of("KEY", "VERSION", "CREATE", "MOD", "VALUE");
    private static final List<String> RESULTS = List.of("EQUAL", "GREATER", "LESS", "NOT_EQUAL");
    private static final int MAX_DEPTH = 3;

    private final RandomGenerator random;
    private long revision = 1;

    RandomRequests(RandomGenerator random) {
        this.random = random;
    }

    /** Sets the current revision of the store, around which requested revisions are chosen. */
    void setRevision(long newRevision) {
        revision = newRevision;
    }

    String next() {
        int kind = random.nextInt(100);
        if (kind < 25) {
            return "put " + put(anyKey());
        }
        if (kind < 50) {
            return "range " + range();
        }
        if (kind < 58) {
            return "rangestream " + rangeStream();
        }
        if (kind < 68) {
            return "delete " + keys(anyKey(), true) + flag("prev_kv", 2);
        }
        return kind < 98 ? "txn " + txn(0) : "compact revision: " + (revision - random.nextInt(12) + 1);
    }

    private boolean oneIn(int n) {
        return random.nextInt(n) == 0;
    }

    private String flag(String name, int oneIn) {
        return oneIn(oneIn) ? " " + name + ": true" : "";
    }

    private <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private String anyKey() {
        return random.nextBoolean() ? pick(LOW_KEYS) : pick(HIGH_KEYS);
    }

    private static String quoted(String name, String bytes) {
        return name + ": \"" + bytes + "\"";
    }

    /** Returns a single key, or a range of any form that starts at it. */
    private String keys(String key, boolean allowOpenEnd) {
        String from = quoted("key", oneIn(40) ? "" : key);
        return switch (random.nextInt(6)) {
            case 0, 1 -> from;
            case 2 -> allowOpenEnd ? from + " " + quoted("range_end", "\\000") : from;
            case 3 -> from + " " + quoted("range_end", key + "\\377\\377");
            default -> from + " " + quoted("range_end", allowOpenEnd ? anyKey() : pick(HIGH_KEYS));
        };
    }

    private String put(String key) {
        return quoted("key", oneIn(40) ? "" : key)
                + (oneIn(5) ? "" : " " + quoted("value", Integer.toString(random.nextInt(12))))
                + flag("ignore_value", 8)
                + flag("ignore_lease", 12)
                + flag("prev_kv", 2)
                + (oneIn(40) ? " lease: 5" : "");
    }

    private String range() {
        boolean filtered = oneIn(4);
        String order = pick(ORDERS);
        String target = pick(TARGETS);
        boolean limited = !order.equals("NONE") || target.equals("KEY");
        return keys(anyKey(), true)
                + " sort_order: " + order + " sort_target: " + target
                + (limited && oneIn(2) ? " limit: " + random.nextInt(-1, 5) : "")
                + revision()
                + (filtered && oneIn(2) ? " min_mod_revision: " + nearbyRevision() : "")
                + (filtered && oneIn(2) ? " max_mod_revision: " + nearbyRevision() : "")
                + (filtered && oneIn(2) ? " min_create_revision: " + nearbyRevision() : "")
                + (filtered && oneIn(2) ? " max_create_revision: " + nearbyRevision() : "")
                + flag("keys_only", 4)
                + flag("count_only", 6)
                + flag("serializable", 4);
    }

    private String rangeStream() {
        return keys(anyKey(), true)
                + (oneIn(2) ? " limit: " + random.nextInt(-1, 5) : "")
                + (oneIn(10) ? " sort_order: " + pick(ORDERS) : "")
                + (oneIn(10) ? " min_mod_revision: " + nearbyRevision() : "")
                + revision()
                + flag("keys_only", 4)
                + flag("count_only", 6);
    }

    private String revision() {
        return oneIn(3) ? " revision: " + nearbyRevision() : "";
    }

    /** Returns a revision that is usually readable, but may be compacted, negative or in the future. */
    private long nearbyRevision() {
        return oneIn(12) ? -random.nextInt(3) : revision + 2 - random.nextInt(15);
    }

    private String txn(int depth) {
        List<String> parts = new ArrayList<>();
        for (int i = random.nextInt(3); i > 0; i--) {
            parts.add("compare { " + compare() + " }");
        }
        for (int i = random.nextInt(5); i > 0; i--) {
            parts.add((oneIn(3) ? "failure" : "success") + " { " + op(depth) + " }");
        }
        return String.join(" ", parts);
    }

    private String compare() {
        String target = pick(TARGETS.subList(1, TARGETS.size()));
        String operand = switch (target) {
            case "VERSION" -> "version: " + random.nextInt(4);
            case "CREATE" -> "create_revision: " + (oneIn(3) ? 0 : nearbyRevision());
            case "MOD" -> "mod_revision: " + (oneIn(3) ? 0 : nearbyRevision());
            default -> quoted("value", Integer.toString(random.nextInt(12)));
        };
        return keys(anyKey(), true) + " target: " + target + " result: " + pick(RESULTS) + " " + operand;
    }

    private String op(int depth) {
        int kind = random.nextInt(12);
        if (kind < 4) {
            return "request_put { " + put(pick(LOW_KEYS)) + " }";
        }
        if (kind < 8) {
            return "request_range { " + range() + " }";
        }
        if (kind < 10) {
            return "request_delete_range { " + keys(pick(HIGH_KEYS), false) + flag("prev_kv", 2) + " }";
        }
        return depth < MAX_DEPTH ? "request_txn { " + txn(depth + 1) + " }" : "request_range { " + range() + " }";
    }
}
