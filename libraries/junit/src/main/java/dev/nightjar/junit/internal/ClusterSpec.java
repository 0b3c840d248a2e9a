/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import com.google.protobuf.ByteString;
import java.io.Serializable;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a cluster; see {@link dev.nightjar.junit.ClusterBuilder}.
 *
 * @param seed the initial keys and values, each {@linkplain #encode encoded} with one character for each byte
 * @param caFile the file that clients trust; null unless the flags name the test's own certificate
 * @param rootPassword null if authentication is disabled
 */
public record ClusterSpec(
        int members,
        Map<String, String> flags,
        Map<String, String> seed,
        boolean tls,
        @Nullable String caFile,
        @Nullable String rootPassword,
        List<User> users,
        boolean childProcess)
        implements Serializable {
    /** The name of etcd's administrator, and of its role. */
    public static final String ROOT = "root";

    /** Returns bytes in the form that {@link #seed} has, which is serializable and compared by content. */
    public static String encode(ByteString bytes) {
        return bytes.toString(StandardCharsets.ISO_8859_1);
    }

    static ByteString decode(String encoded) {
        return ByteString.copyFrom(encoded, StandardCharsets.ISO_8859_1);
    }

    /** A user who may read and write the keys with the given prefixes, or all keys if there are none. */
    public record User(String name, String password, List<String> prefixes) implements Serializable {}
}
