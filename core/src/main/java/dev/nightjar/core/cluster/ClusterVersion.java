/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.cluster;

import dev.nightjar.core.ApiError;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.core.mvcc.rows.Row;
import dev.nightjar.core.mvcc.rows.RowTypes;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The version of etcd's API that all members have. The leader raises it when the last of them has a newer one; while a
 * downgrade is asked for it is the one before, so that members and snapshots of that version fit in. Kept as rows of
 * the store. Written by the apply thread, read by any.
 */
public final class ClusterVersion {
    /** The version of each cluster until its members say otherwise: no release has an older one. */
    private static final MinorVersion FIRST = new MinorVersion(3, 7);

    private static final byte[] DECIDED_ROW = bytes("version");
    private static final byte[] TARGET_ROW = bytes("downgrade");

    private final MvccStore store;
    private volatile State state;

    /** @param target of a downgrade that is under way; null if there is none */
    private record State(MinorVersion decided, @Nullable MinorVersion target) {
        MinorVersion current() {
            return target == null ? decided : target;
        }
    }

    /** Reads what the store holds. */
    public ClusterVersion(MvccStore store) {
        this.store = store;
        this.state = read(store);
    }

    /** Reads it again, after the store was replaced by a snapshot. */
    public void reload() {
        state = read(store);
    }

    private static State read(MvccStore store) {
        MinorVersion decided = row(store, DECIDED_ROW);
        return new State(decided == null ? FIRST : decided, row(store, TARGET_ROW));
    }

    private static @Nullable MinorVersion row(MvccStore store, byte[] id) {
        for (Row row : store.rows(RowTypes.CLUSTER_VERSION)) {
            if (Arrays.equals(row.id(), id)) {
                return MinorVersion.parse(new String(row.body(), StandardCharsets.US_ASCII));
            }
        }
        return null;
    }

    /** The version that holds. */
    public MinorVersion minor() {
        return state.current();
    }

    /** The same as text. */
    public String current() {
        return minor().toString();
    }

    /** The same with three numbers. */
    public String full() {
        return current() + ".0";
    }

    /** Whether a downgrade is under way. */
    public boolean isLowered() {
        return state.target != null;
    }

    /** What speaks against a downgrade to a version; null if nothing does. */
    public @Nullable ApiError check(String version) {
        MinorVersion asked = MinorVersion.parse(version);
        if (asked == null) {
            return ApiError.DOWNGRADE_FORMAT;
        }
        if (isLowered()) {
            return ApiError.DOWNGRADE_IN_PROGRESS;
        }
        return asked.equals(state.decided.before()) ? null : ApiError.DOWNGRADE_TARGET;
    }

    /** Begins a downgrade, or says what speaks against it. On the apply thread, inside a batch. */
    public @Nullable ApiError lower(String version) {
        ApiError error = check(version);
        if (error == null) {
            MinorVersion decided = state.decided;
            put(TARGET_ROW, decided.before());
            state = new State(decided, decided.before());
        }
        return error;
    }

    /** Takes a downgrade back. On the apply thread, inside a batch. */
    public @Nullable ApiError restore() {
        if (!isLowered()) {
            return ApiError.NO_DOWNGRADE;
        }
        store.removeRow(RowTypes.CLUSTER_VERSION, TARGET_ROW);
        state = new State(state.decided, null);
        return null;
    }

    /**
     * All members have a version. While a downgrade is under way only its target counts, and ends it. On the apply
     * thread, inside a batch.
     */
    public void decide(String text) {
        MinorVersion version = MinorVersion.parse(text);
        if (version == null) {
            throw new IllegalStateException("the log holds a version that is none: " + text);
        }
        MinorVersion target = state.target;
        if (target == null || target.equals(version)) {
            put(DECIDED_ROW, version);
            store.removeRow(RowTypes.CLUSTER_VERSION, TARGET_ROW);
            state = new State(version, null);
        }
    }

    private void put(byte[] id, MinorVersion version) {
        store.putRow(RowTypes.CLUSTER_VERSION, id, bytes(version.toString()));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.US_ASCII);
    }

    /** A version of etcd without the number of its patch, which makes no difference between members. */
    public record MinorVersion(int major, int minor) implements Comparable<MinorVersion> {
        private static final Pattern FORMAT = Pattern.compile("(\\d{1,9})\\.(\\d{1,9})(?:\\.\\d{1,9}(?:[-+].+)?)?");

        /** Reads a version with or without its patch; null if it is none. */
        public static @Nullable MinorVersion parse(String text) {
            Matcher parts = FORMAT.matcher(text);
            return parts.matches()
                    ? new MinorVersion(Integer.parseInt(parts.group(1)), Integer.parseInt(parts.group(2)))
                    : null;
        }

        /** The one that a downgrade leads to. */
        MinorVersion before() {
            return new MinorVersion(major, minor - 1);
        }

        @Override
        public int compareTo(MinorVersion other) {
            int majors = Integer.compare(major, other.major);
            return majors == 0 ? Integer.compare(minor, other.minor) : majors;
        }

        @Override
        public String toString() {
            return major + "." + minor;
        }
    }
}
