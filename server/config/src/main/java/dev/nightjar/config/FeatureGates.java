/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.StringJoiner;
import java.util.TreeMap;

/**
 * etcd's feature gates. Immutable.
 *
 * @param overrides the explicitly set gates, with {@code AllAlpha} and {@code AllBeta} expanded
 */
public record FeatureGates(SortedMap<String, Boolean> overrides) {
    /** Periodically compare compaction hashes across members. */
    public static final String COMPACT_HASH_CHECK = "CompactHashCheck";

    /** Compare this member's hash with its peers' before serving clients. */
    public static final String INITIAL_CORRUPT_CHECK = "InitialCorruptCheck";

    static final String LEASE_CHECKPOINT = "LeaseCheckpoint";
    static final String LEASE_CHECKPOINT_PERSIST = "LeaseCheckpointPersist";

    /** Disabled by default, except {@link #COMPACT_HASH_CHECK}, whose hashes are computed anyway. */
    private static final Set<String> ALPHA = Set.of(
            COMPACT_HASH_CHECK,
            INITIAL_CORRUPT_CHECK,
            LEASE_CHECKPOINT,
            LEASE_CHECKPOINT_PERSIST,
            "PriorityRequest",
            "SetMemberLocalAddr",
            "StopGRPCServiceOnDefrag");

    /** Enabled by default. */
    private static final Set<String> BETA = Set.of("FastLeaseKeepAlive", "TxnModeWriteWithSharedBuffer");

    private static final Map<String, Set<String>> GROUPS = Map.of("AllAlpha", ALPHA, "AllBeta", BETA);

    public FeatureGates {
        overrides = Collections.unmodifiableSortedMap(new TreeMap<>(overrides));
    }

    /** Parses {@code name=bool,name=bool}. */
    static FeatureGates parse(String text) throws ConfigException {
        SortedMap<String, Boolean> overrides = new TreeMap<>();
        for (String part : text.split(",", -1)) {
            if (!part.isEmpty()) {
                int equals = part.indexOf('=');
                String name = (equals < 0 ? part : part.substring(0, equals)).strip();
                if (equals < 0) {
                    throw new ConfigException("missing bool value for " + name);
                }
                overrides.put(name, parseBool(name, part.substring(equals + 1).strip()));
            }
        }
        for (String name : overrides.keySet()) {
            if (!ALPHA.contains(name) && !BETA.contains(name) && !GROUPS.containsKey(name)) {
                throw new ConfigException("unrecognized feature gate: " + name);
            }
        }
        GROUPS.forEach((group, names) -> {
            Boolean groupValue = overrides.get(group);
            if (groupValue != null) {
                names.forEach(name -> overrides.putIfAbsent(name, groupValue));
            }
        });
        return new FeatureGates(overrides);
    }

    private static boolean parseBool(String name, String value) throws ConfigException {
        try {
            return FlagType.BOOL.parse(value);
        } catch (ConfigException e) {
            throw new ConfigException("invalid value of " + name + "=" + value + ", err: strconv.ParseBool: parsing \""
                    + value + "\": invalid syntax");
        }
    }

    public boolean isEnabled(String name) {
        return overrides.getOrDefault(name, BETA.contains(name) || name.equals(COMPACT_HASH_CHECK));
    }

    /** Returns the stage ({@code ALPHA} or {@code BETA}) of every gate, by name. */
    public static Map<String, String> stages() {
        Map<String, String> stages = new HashMap<>(Map.of("AllAlpha", "ALPHA", "AllBeta", "BETA"));
        ALPHA.forEach(name -> stages.put(name, "ALPHA"));
        BETA.forEach(name -> stages.put(name, "BETA"));
        return stages;
    }

    /** Returns the explicitly set gates in flag syntax. */
    public String text() {
        StringJoiner gates = new StringJoiner(",");
        overrides.forEach((name, enabled) -> gates.add(name + "=" + enabled));
        return gates.toString();
    }
}
