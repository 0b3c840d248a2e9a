/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.bootstrap.Bootstrap;
import dev.nightjar.bootstrap.datadir.MemberInitializer;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.InitialCluster;
import dev.nightjar.config.ServerConfig;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that describe the member that a restore creates. They are those of {@code etcdutl}. */
final class MemberOptions {
    @Option(
            names = "--data-dir",
            paramLabel = "DIR",
            description = "Directory to create; must not hold a member. Default: NAME.etcd.")
    private String dataDir = "";

    @Option(
            names = "--wal-dir",
            paramLabel = "DIR",
            description = "Directory of the Raft log. Default: inside the data directory.")
    private String walDir = "";

    @Option(names = "--name", paramLabel = "NAME", description = "Member name. Default: default.")
    private String name = "default";

    @Option(
            names = "--initial-advertise-peer-urls",
            paramLabel = "URLS",
            description = "This member's peer URLs. Default: http://localhost:2380.")
    private @Nullable String peerUrls;

    @Option(
            names = "--initial-cluster",
            paramLabel = "NAME=URL,...",
            description = "All members of the new cluster. Default: only this member.")
    private @Nullable String initialCluster;

    @Option(
            names = "--initial-cluster-token",
            paramLabel = "TOKEN",
            description = "Distinguishes clusters with the same URLs. Default: etcd-cluster.")
    private @Nullable String token;

    Path dataDir() {
        return Path.of(dataDir.isEmpty() ? name + ".etcd" : dataDir);
    }

    MemberInitializer initializer(Bootstrap bootstrap) {
        return new MemberInitializer(
                dataDir(), walDir.isEmpty() ? null : Path.of(walDir), bootstrap.identity(), bootstrap.members());
    }

    /** Applies a server's defaults and checks to the member options. */
    Bootstrap bootstrap(Subcommand command) {
        Map<String, String> flags = new HashMap<>();
        flags.put("name", name);
        if (peerUrls != null) {
            flags.put("initial-advertise-peer-urls", peerUrls);
        }
        if (initialCluster != null) {
            flags.put("initial-cluster", initialCluster);
        }
        if (token != null) {
            flags.put("initial-cluster-token", token);
        }
        try {
            ServerConfig config = ServerConfig.of(flags);
            InitialCluster cluster = config.cluster().initial();
            cluster.checkMember(
                    config.member().name(), config.peer().advertiseUrls(), InitialCluster.HostResolver.SYSTEM);
            return Bootstrap.forNewCluster(cluster, config.member().name());
        } catch (ConfigException e) {
            throw command.usageError(e.getMessage());
        }
    }
}
