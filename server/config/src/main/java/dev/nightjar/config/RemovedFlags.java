/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import java.util.Locale;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * Names the replacements for the settings of etcd 3.4 to 3.6 that 3.7 lacks, in the syntax of the place where the old
 * setting was found. Each method returns null for any other name.
 */
public final class RemovedFlags {
    private static final String EXPERIMENTAL = "experimental-";
    private static final String REMOVED = "etcd 3.7 no longer has this setting. ";

    private RemovedFlags() {}

    /** Returns the advice for a command-line flag, named without dashes. */
    public static @Nullable String adviceForFlag(String name) {
        return advice(name, (flag, value) -> join("--" + flag.name(), "=", value));
    }

    static @Nullable String adviceForVariable(String variable) {
        String prefix = variable.substring(0, variable.indexOf('_') + 1);
        String name =
                variable.substring(prefix.length()).toLowerCase(Locale.ROOT).replace('_', '-');
        return advice(name, (flag, value) -> join(flag.variable(prefix), "=", value));
    }

    static @Nullable String adviceForKey(String key) {
        return advice(key.toLowerCase(Locale.ROOT), (flag, value) -> "'" + join(flag.key(), ": ", value) + "'");
    }

    private static String join(String name, String separator, String value) {
        return value.isEmpty() ? name : name + separator + value;
    }

    private static @Nullable String advice(String name, BiFunction<Flag<?>, String, String> syntax) {
        return switch (name) {
            case "enable-v2", "experimental-enable-v2v3" -> REMOVED + "Remove it: only the v3 API is served.";
            case "proxy",
                    "proxy-dial-timeout",
                    "proxy-failure-wait",
                    "proxy-read-timeout",
                    "proxy-refresh-interval",
                    "proxy-write-timeout" ->
                REMOVED + "Remove it: clients connect to the members directly, or through etcd's grpc-proxy.";
            default -> {
                Setting replacement = replacementOf(name);
                Flag<?> flag = replacement == null ? null : Flags.BY_NAME.get(replacement.name());
                yield replacement == null || flag == null
                        ? null
                        : REMOVED + "Use " + syntax.apply(flag, replacement.value()) + " instead.";
            }
        };
    }

    /** A flag and its value, which is empty if the operator chooses it. */
    private record Setting(String name, String value) {}

    private static @Nullable Setting replacementOf(String name) {
        return switch (name) {
            case "debug" -> new Setting("log-level", "debug");
            case "log-package-levels" -> new Setting("log-level", "");
            case "log-output" -> new Setting("log-outputs", "");
            case "discovery", "discovery-proxy" -> new Setting("discovery-endpoints", "");
            case "experimental-snapshot-catch-up-entries" -> new Setting("snapshot-catchup-entries", "");
            case "experimental-initial-corrupt-check" -> gates(FeatureGates.INITIAL_CORRUPT_CHECK);
            case "experimental-compact-hash-check-enabled" -> gates(FeatureGates.COMPACT_HASH_CHECK);
            case "experimental-enable-lease-checkpoint" -> gates(FeatureGates.LEASE_CHECKPOINT);
            case "experimental-enable-lease-checkpoint-persist" ->
                gates(FeatureGates.LEASE_CHECKPOINT, FeatureGates.LEASE_CHECKPOINT_PERSIST);
            case "experimental-stop-grpc-service-on-defrag" -> gates("StopGRPCServiceOnDefrag");
            case "experimental-txn-mode-write-with-shared-buffer" -> gates("TxnModeWriteWithSharedBuffer");
            default -> name.startsWith(EXPERIMENTAL) ? new Setting(name.substring(EXPERIMENTAL.length()), "") : null;
        };
    }

    private static Setting gates(String... names) {
        return new Setting("feature-gates", String.join("=true,", names) + "=true");
    }
}
