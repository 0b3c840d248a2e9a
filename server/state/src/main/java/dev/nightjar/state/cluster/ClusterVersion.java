/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.cluster;

import dev.nightjar.mvcc.StoreWriter;
import dev.nightjar.mvcc.rows.Row;
import dev.nightjar.mvcc.rows.RowTypes;
import dev.nightjar.state.ApiError;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The etcd version that all members support. The leader raises it once every member is newer; during a downgrade it is
 * the target version, so that members and snapshots of that version are accepted. Stored as rows of the store. Written
 * by the apply thread, inside a batch; the getters are thread-safe.
 */
public final class ClusterVersion {
    /** The version of a cluster that has not recorded one. No release is older. */
    private static final MinorVersion INITIAL = new MinorVersion(3, 7);

    private static final byte[] DECIDED_ROW = bytes("version");
    private static final byte[] TARGET_ROW = bytes("downgrade");

    private final StoreWriter store;
    private volatile State state;

    /** @param target the target of the downgrade in progress, or null */
    private record State(MinorVersion decided, @Nullable MinorVersion target) {
        MinorVersion current() {
            return target == null ? decided : target;
        }
    }

    public ClusterVersion(StoreWriter store) {
        this.store = store;
        this.state = read(store);
    }

    /** Reloads the state after a snapshot has replaced the store. */
    public void reload() {
        state = read(store);
    }

    private static State read(StoreWriter store) {
        MinorVersion decided = row(store, DECIDED_ROW);
        return new State(decided == null ? INITIAL : decided, row(store, TARGET_ROW));
    }

    private static @Nullable MinorVersion row(StoreWriter store, byte[] id) {
        for (Row row : store.rows(RowTypes.CLUSTER_VERSION)) {
            if (Arrays.equals(row.id(), id)) {
                return MinorVersion.parse(new String(row.body(), StandardCharsets.US_ASCII));
            }
        }
        return null;
    }

    public MinorVersion minor() {
        return state.current();
    }

    /** Returns the version in the form {@code 3.7}. */
    public String current() {
        return minor().toString();
    }

    /** Returns the version in the form {@code 3.7.0}. */
    public String withPatch() {
        return current() + ".0";
    }

    public boolean isDowngrading() {
        return state.target != null;
    }

    /** Returns the error that prevents a downgrade to the version, or null if it is allowed. */
    public @Nullable ApiError validateDowngrade(String version) {
        MinorVersion requested = MinorVersion.parse(version);
        if (requested == null) {
            return ApiError.DOWNGRADE_FORMAT;
        }
        if (isDowngrading()) {
            return ApiError.DOWNGRADE_IN_PROGRESS;
        }
        return requested.equals(state.decided.previous()) ? null : ApiError.DOWNGRADE_TARGET;
    }

    /** Starts a downgrade; returns the error, or null on success. */
    public @Nullable ApiError enableDowngrade(String version) {
        ApiError error = validateDowngrade(version);
        if (error == null) {
            MinorVersion decided = state.decided;
            put(TARGET_ROW, decided.previous());
            state = new State(decided, decided.previous());
        }
        return error;
    }

    /** Cancels the downgrade in progress; returns the error, or null on success. */
    public @Nullable ApiError cancelDowngrade() {
        if (!isDowngrading()) {
            return ApiError.NO_DOWNGRADE;
        }
        store.removeRow(RowTypes.CLUSTER_VERSION, TARGET_ROW);
        state = new State(state.decided, null);
        return null;
    }

    /**
     * Records the version that all members have. During a downgrade only the target is accepted, which completes it.
     */
    public void set(String text) {
        MinorVersion version = MinorVersion.parse(text);
        if (version == null) {
            throw new IllegalStateException("malformed cluster version in the log: " + text);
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

    /** An etcd version without its patch number, which does not affect compatibility. */
    public record MinorVersion(int major, int minor) implements Comparable<MinorVersion> {
        private static final Pattern FORMAT = Pattern.compile("(\\d{1,9})\\.(\\d{1,9})(?:\\.\\d{1,9}(?:[-+].+)?)?");

        /** Parses a version with or without a patch number; returns null if it is malformed. */
        public static @Nullable MinorVersion parse(String text) {
            Matcher matcher = FORMAT.matcher(text);
            return matcher.matches()
                    ? new MinorVersion(Integer.parseInt(matcher.group(1)), Integer.parseInt(matcher.group(2)))
                    : null;
        }

        MinorVersion previous() {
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
