/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.launcher.DevClusterConfig.Ports;
import dev.nightjar.launcher.log.ClusterNoiseFilter;
import dev.nightjar.launcher.log.Logging;
import dev.nightjar.server.StartupException;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.LogLevel;
import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.config.ServerUrl;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code nightjar dev-cluster}: runs a {@link DevCluster} until the process is stopped. */
@Command(
        name = "dev-cluster",
        customSynopsis = "nightjar dev-cluster [OPTION...] [SERVER_FLAG...]",
        description = {
            "Runs a cluster in one process, for development.",
            "The members listen on 127.0.0.1. Server flags, such as --quota-backend-bytes, apply to every member; environment variables are ignored. The log defaults to --log-level=warn --log-format=console."
        },
        footer = "Run 'nightjar --help' for the server flags.")
final class DevClusterCommand extends Subcommand {

    /** The ports that etcd's documentation uses for a local cluster. */
    private static final List<Ports> DEFAULT_PORTS =
            List.of(new Ports(2379, 2380), new Ports(22379, 22380), new Ports(32379, 32380));

    private static final int MAX_MEMBERS = 7;
    private static final int MAX_PORT = 65_535;

    private final PrintStream out;

    @Option(
            names = "--data-dir",
            paramLabel = "DIR",
            description = "Keeps the members' data across runs. Default: dev-cluster.")
    private Path directory = Path.of("dev-cluster");

    @Option(
            names = "--members",
            paramLabel = "N",
            description = "Number of members, from 1 to " + MAX_MEMBERS + ". Default: 3.")
    private int members = DEFAULT_PORTS.size();

    @Option(
            names = "--base-port",
            paramLabel = "PORT",
            description =
                    "First of the consecutive ports, a client and a peer port per member; 0 picks free ports. Default: client ports 2379, 22379 and 32379, or 2379 as the base for more members.")
    private @Nullable Integer basePort;

    private DevClusterCommand(PrintStream out) {
        this.out = out;
    }

    static CommandLine parser(PrintStream out) {
        CommandLine line = new CommandLine(new DevClusterCommand(out));
        ServerOptions.addTo(line.getCommandSpec());
        return line.setPosixClusteredShortOptionsAllowed(false); // -heartbeat-interval is not -h
    }

    @Override
    public Integer call() throws IOException, StartupException {
        List<ServerConfig> configs = configs();
        ClusterNoiseFilter noise = new ClusterNoiseFilter();
        Logging.start(configs.getFirst().log());
        if (configs.getFirst().log().level() == LogLevel.WARN) {
            Logging.addFilter(noise);
        }
        DevCluster cluster = DevCluster.start(configs);
        noise.enter(ClusterNoiseFilter.Phase.RUNNING);
        Signals.install(signal -> {
            noise.enter(ClusterNoiseFilter.Phase.STOPPING);
            cluster.close();
            System.exit(signal.exitCode());
        });
        out.print(greeting(configs));
        return Main.KEEP_RUNNING;
    }

    /** Returns the members' configurations for the parsed command line. */
    List<ServerConfig> configs() throws StartupException {
        Map<String, String> flags = new LinkedHashMap<>(Map.of("log-level", "warn", "log-format", "console"));
        flags.putAll(ServerOptions.matched(spec()));
        try {
            return DevClusterConfig.forMembers(directory, ports(), flags);
        } catch (ConfigException e) {
            throw usageError(e.getMessage());
        }
    }

    private List<Ports> ports() throws StartupException {
        if (members < 1 || members > MAX_MEMBERS) {
            throw usageError("--members must be from 1 to " + MAX_MEMBERS);
        }
        if (basePort == null && members <= DEFAULT_PORTS.size()) {
            return DEFAULT_PORTS.subList(0, members);
        }
        int base = Objects.requireNonNullElse(basePort, DEFAULT_PORTS.getFirst().client());
        int maxBase = MAX_PORT + 1 - 2 * members;
        if (base < 0 || base > maxBase) {
            throw usageError("--base-port must be from 0 to " + maxBase);
        }
        return base == 0
                ? DevClusterConfig.freePorts(members)
                : IntStream.range(0, members)
                        .mapToObj(i -> new Ports(base + 2 * i, base + 2 * i + 1))
                        .toList();
    }

    private String greeting(List<ServerConfig> configs) {
        List<ServerUrl> urls = configs.stream()
                .map(config -> config.client().advertiseUrls().getFirst())
                .toList();
        boolean tls = urls.getFirst().scheme().isSecure();
        String endpoints =
                urls.stream().map(url -> tls ? url.toString() : url.address()).collect(Collectors.joining(","));
        ServerConfig first = configs.getFirst();
        String console =
                ConsoleUrl.of(first, first.client().listenUrls(), first.http().listenUrls());
        return """
                Started %d member%s. Stop with Ctrl-C.
                  Endpoints:  %s
                  Data:       %s
                  Console:    %s
                  Try:        nightjar ctl --endpoints=%s%s endpoint status --cluster -w table
                """.formatted(
                        members,
                        members == 1 ? "" : "s",
                        endpoints,
                        directory.toAbsolutePath(),
                        Objects.requireNonNullElse(console, "disabled"),
                        endpoints.split(",", 2)[0],
                        tls ? " --insecure-skip-tls-verify" : "");
    }
}
