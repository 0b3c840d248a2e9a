/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.config.ConfigException;
import dev.nightjar.config.LogLevel;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.launcher.DevClusterConfig.Ports;
import dev.nightjar.launcher.logging.ClusterNoiseFilter;
import dev.nightjar.launcher.logging.Logging;
import dev.nightjar.server.StartupException;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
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
            "The members listen on 127.0.0.1. Server flags, such as --quota-backend-bytes, apply to every member; environment variables are ignored. The log defaults to --log-level=warn, and without a terminal to --log-format=console."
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
            description = "Number of voting members, from 1 to " + MAX_MEMBERS + ". Default: 3.")
    private int members = DEFAULT_PORTS.size();

    @Option(
            names = "--replicas",
            paramLabel = "N",
            description = "Number of additional read replicas, from 0 to " + DevClusterConfig.MAX_REPLICAS
                    + ". Can change between runs. Default: 0.")
    private int replicas;

    @Option(
            names = "--base-port",
            paramLabel = "PORT",
            description = "First of a range of consecutive ports, of which each member uses two; 0 picks free ports."
                    + " Default: client ports 2379, 22379 and 32379, or a range from 2379 with more members or with"
                    + " read replicas.")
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
        DevClusterConfig config = config();
        ServerConfig first = config.voters().getFirst();
        ClusterNoiseFilter noise = new ClusterNoiseFilter();
        Logging.start(first.log());
        if (first.log().level() == LogLevel.WARN) {
            Logging.addFilter(noise);
        }
        DevCluster cluster = DevCluster.start(config);
        noise.enter(ClusterNoiseFilter.Phase.RUNNING);
        Signals.install(signal -> {
            noise.enter(ClusterNoiseFilter.Phase.STOPPING);
            cluster.close();
            Signals.exit(signal);
        });
        out.print(greeting(cluster.configs()));
        return Main.KEEP_RUNNING;
    }

    /** Returns the configuration for the parsed command line. */
    DevClusterConfig config() throws StartupException {
        Map<String, String> flags = new LinkedHashMap<>(Map.of("log-level", "warn"));
        flags.putAll(ServerOptions.matched(spec()));
        if (!Logging.isOnTerminal() || flags.containsKey("log-outputs")) {
            flags.putIfAbsent("log-format", "console");
        }
        List<Ports> ports = ports();
        try {
            return new DevClusterConfig(
                    directory, ports.subList(0, members), ports.subList(members, ports.size()), flags);
        } catch (ConfigException e) {
            throw usageError(e.getMessage());
        }
    }

    /** Returns the ports of the voters, followed by those of the read replicas. */
    private List<Ports> ports() throws StartupException {
        if (members < 1 || members > MAX_MEMBERS) {
            throw usageError("--members must be from 1 to " + MAX_MEMBERS);
        }
        if (replicas < 0 || replicas > DevClusterConfig.MAX_REPLICAS) {
            throw usageError("--replicas must be from 0 to " + DevClusterConfig.MAX_REPLICAS);
        }
        int count = members + replicas;
        int base = Objects.requireNonNullElse(basePort, DEFAULT_PORTS.getFirst().client());
        int maxBase = MAX_PORT + 1 - 2 * count;
        if (base < 0 || base > maxBase) {
            throw usageError("--base-port must be from 0 to " + maxBase);
        }
        if (base == 0) {
            return DevClusterConfig.freePorts(count);
        }
        boolean useDefaults = basePort == null && members <= DEFAULT_PORTS.size();
        return IntStream.range(0, count)
                .mapToObj(i ->
                        useDefaults && i < members ? DEFAULT_PORTS.get(i) : new Ports(base + 2 * i, base + 2 * i + 1))
                .toList();
    }

    private String greeting(List<ServerConfig> configs) {
        ServerConfig first = configs.getFirst();
        boolean tls = first.client().advertiseUrls().getFirst().scheme().isSecure();
        List<String> endpoints = configs.stream()
                .map(config -> config.client().advertiseUrls().getFirst())
                .map(url -> tls ? url.toString() : url.address())
                .toList();
        String replicaEndpoints = String.join(",", endpoints.subList(members, endpoints.size()));
        String console =
                ConsoleUrl.of(first, first.client().listenUrls(), first.http().listenUrls());
        return """
                Started %s. Stop with Ctrl-C.
                  Endpoints:  %s%s
                  Data:       %s
                  Console:    %s
                  Try:        nightjar ctl --endpoints=%s%s endpoint status --cluster -w table
                """.formatted(
                        count(members, "member") + (replicas == 0 ? "" : " and " + count(replicas, "read replica")),
                        String.join(",", endpoints.subList(0, members)),
                        replicas == 0 ? "" : "\n  Replicas:   " + replicaEndpoints,
                        directory.toAbsolutePath(),
                        Objects.requireNonNullElse(console, "disabled"),
                        endpoints.getFirst(),
                        tls ? " --insecure-skip-tls-verify" : "");
    }

    private static String count(int number, String noun) {
        return number + " " + noun + (number == 1 ? "" : "s");
    }
}
