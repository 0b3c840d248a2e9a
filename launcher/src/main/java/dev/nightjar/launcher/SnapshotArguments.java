/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.server.bootstrap.Bootstrap;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.InitialCluster;
import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.node.datadir.MemberInitializer;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What {@code nightjar snapshot} is asked for. An immutable value.
 *
 * @param line the words behind it
 */
record SnapshotArguments(CommandWords line) {

    /** Flags that mean what they mean to a server. */
    private static final Set<String> OF_MEMBER =
            Set.of("name", "initial-advertise-peer-urls", "initial-cluster", "initial-cluster-token");

    private static final Set<String> WITH_VALUE = Stream.concat(
                    OF_MEMBER.stream(),
                    Stream.of("data-dir", "wal-dir", "bump-revision", "write-out", "initial-memory-map-size"))
            .collect(Collectors.toUnmodifiableSet());
    private static final Set<String> SWITCHES = Set.of("skip-hash-check", "mark-compacted");

    static SnapshotArguments read(List<String> arguments) throws ConfigException {
        return new SnapshotArguments(CommandWords.read(arguments, WITH_VALUE, SWITCHES));
    }

    boolean help() {
        return line.help() || line.words().isEmpty();
    }

    String command() {
        return line.words().getFirst();
    }

    Path file() throws ConfigException {
        if (line.words().size() != 2) {
            throw new ConfigException(
                    command() + " needs one file, not " + (line.words().size() - 1));
        }
        return Path.of(line.words().getLast());
    }

    Path dataDirectory() {
        return Path.of(line.value("data-dir", line.value("name", "default") + ".etcd"));
    }

    /** By how much the revision is to be raised, 0 not to. */
    long raiseBy() throws ConfigException {
        long by;
        try {
            by = Long.parseLong(line.value("bump-revision", "0"));
        } catch (NumberFormatException e) {
            by = -1;
        }
        if (by < 0) {
            throw new ConfigException(
                    "--bump-revision needs a number, not \"" + line.value("bump-revision", "") + "\"");
        }
        if ((by > 0) != line.has("mark-compacted")) {
            throw new ConfigException("--bump-revision and --mark-compacted belong together");
        }
        return by;
    }

    /** The member that is to be made. */
    MemberInitializer member() throws ConfigException {
        Map<String, String> asked = new HashMap<>(line.flags());
        asked.keySet().retainAll(OF_MEMBER);
        ServerConfig config = ServerConfig.of(asked);
        InitialCluster cluster = config.cluster().initial();
        String name = config.member().name();
        cluster.checkMember(name, config.peer().advertiseUrls(), InitialCluster.HostResolver.SYSTEM);
        Bootstrap bootstrap = Bootstrap.forNewCluster(cluster, name);
        String log = line.value("wal-dir", "");
        return new MemberInitializer(
                dataDirectory(), log.isEmpty() ? null : Path.of(log), bootstrap.identity(), bootstrap.members());
    }
}
