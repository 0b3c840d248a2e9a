/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.upgrade;

import dev.nightjar.integration.upgrade.DataSet.Kind;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The flags with which a member of a {@link DataSet} is both recorded and opened. Stateless.
 *
 * <p>The data contains the advertised URLs, and members dial them. They are therefore Unix sockets below the working
 * directory, instead of ports that another program may have by then.
 */
final class MemberFlags {
    static final String ARCHIVE = "archive";
    static final String KEY_FILE = "archive-key";
    static final String PASSWORD_FILE = "root-password";
    static final String WAL = "wal";

    /** The age of a recorded archive must cause neither a new base nor an expiry. */
    private static final String A_CENTURY = "876000h";

    private MemberFlags() {}

    static String name(int member) {
        return "m" + member;
    }

    static String peerUrl(int member) {
        return "unix://target/upgrade-" + name(member) + ".sock";
    }

    /** Returns the flags of a member whose data directory is {@code directory/NAME}. The map is mutable. */
    static Map<String, String> of(Kind kind, Path directory, int member) {
        Map<String, String> flags = new HashMap<>(Map.of(
                "name", name(member),
                "data-dir", directory.resolve(name(member)).toString(),
                "advertise-client-urls", "unix://target/upgrade-unused.sock",
                "listen-peer-urls", peerUrl(member),
                "initial-advertise-peer-urls", peerUrl(member),
                "bcrypt-cost", "4"));
        flags.put(
                "initial-cluster",
                (kind.members == 1 ? IntStream.of(member) : IntStream.range(0, kind.members))
                        .mapToObj(i -> name(i) + "=" + peerUrl(i))
                        .collect(Collectors.joining(",")));
        if (kind == Kind.KILLED) {
            flags.put("wal-dir", directory.resolve(WAL).toString());
        }
        return flags;
    }

    /** Returns the flags with which a member uploads to the archive in {@code directory}. */
    static Map<String, String> backup(Kind kind, Path directory) {
        Map<String, String> flags = new HashMap<>(Map.of(
                "backup-url",
                archiveUrl(directory),
                "backup-interval",
                "100ms",
                "backup-base-interval",
                A_CENTURY,
                "backup-retention",
                A_CENTURY));
        if (kind == Kind.KILLED) {
            flags.put("backup-key-file", directory.resolve(KEY_FILE).toString());
        }
        return flags;
    }

    static String archiveUrl(Path directory) {
        return directory.resolve(ARCHIVE).toUri().toString();
    }

    static Map<String, String> standby(Path directory, String sourceEndpoint) {
        return Map.of(
                "standby-of",
                "http://" + sourceEndpoint,
                "standby-user",
                "root",
                "standby-password-file",
                directory.resolve(PASSWORD_FILE).toString());
    }
}
