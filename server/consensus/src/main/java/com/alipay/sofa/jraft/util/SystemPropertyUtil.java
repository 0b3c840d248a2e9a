/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package com.alipay.sofa.jraft.util;

import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Replaces JRaft's system properties with fixed values. An embedded server must not set system properties, and any that
 * are set are meant for the host's own copy of JRaft. The properties that describe the operating system are passed on.
 */
@NullMarked
public final class SystemPropertyUtil {
    private static final Map<String, Integer> SETTINGS = Map.of(
            // No thread-local caches: each thread would keep up to 256 buffers of up to 4 MiB.
            "jraft.recyclers.maxCapacityPerThread", 0);

    private SystemPropertyUtil() {}

    public static @Nullable String get(String key) {
        return key.startsWith("os.") ? System.getProperty(key) : null;
    }

    public static String get(String key, String defaultValue) {
        return Objects.requireNonNullElse(get(key), defaultValue);
    }

    public static boolean getBoolean(String key, boolean defaultValue) {
        return defaultValue;
    }

    public static int getInt(String key, int defaultValue) {
        return SETTINGS.getOrDefault(key, defaultValue);
    }

    public static long getLong(String key, long defaultValue) {
        return defaultValue;
    }
}
