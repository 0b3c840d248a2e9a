/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.launcher.DevCluster.Ports;
import dev.nightjar.launcher.log.Logging;
import dev.nightjar.server.StartupException;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.LogLevel;
import dev.nightjar.server.config.ServerConfig;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** {@code nightjar dev-cluster}: runs a three-member {@link DevCluster} until the process is stopped. */
final class DevClusterCommand {

    static final String NAME = "dev-cluster";

    /** The ports that etcd's documentation uses for a local cluster. */
    private static final List<Ports> PORTS =
            List.of(new Ports(2379, 2380), new Ports(22379, 22380), new Ports(32379, 32380));

    private static final String USAGE = """
            Run a three-member cluster in one process, for development. The members listen on localhost, for clients on
            ports 2379, 22379 and 32379, and for peers on ports 2380, 22380 and 32380.

            Usage:

              nightjar dev-cluster [--data-dir DIR]

            The data is kept in DIR across runs. Default: dev-cluster in the working directory.
            """;

    private final PrintStream out;
    private final PrintStream err;

    DevClusterCommand(PrintStream out, PrintStream err) {
        this.out = out;
        this.err = err;
    }

    /** Returns the exit code, or {@link Main#KEEP_RUNNING} if the cluster has started. */
    int run(List<String> arguments) {
        try {
            CommandArguments args = CommandArguments.parse(arguments, Set.of("data-dir"), Set.of());
            if (args.isHelp()) {
                out.print(USAGE);
                return Main.EXIT_OK;
            }
            if (!args.positional().isEmpty()) {
                throw new ConfigException(
                        "unknown argument \"" + args.positional().getFirst() + "\"");
            }
            return start(Path.of(args.value("data-dir", NAME)));
        } catch (ConfigException e) {
            err.println("nightjar dev-cluster: " + e.getMessage());
            err.print(USAGE);
            return Main.EXIT_USAGE;
        }
    }

    private int start(Path directory) {
        try {
            Logging.startOnStderr(LogLevel.WARN, ServerConfig.LogFormat.CONSOLE);
            DevCluster cluster = DevCluster.start(directory, PORTS);
            Signals.install(signal -> {
                cluster.close();
                System.exit(signal.exitCode());
            });
        } catch (IOException e) {
            err.println("nightjar dev-cluster: " + e.getMessage());
            return Main.EXIT_FAILURE;
        } catch (StartupException e) {
            err.println("nightjar dev-cluster: failed to start a member: " + e.getMessage());
            return Main.EXIT_FAILURE;
        }
        String endpoints =
                PORTS.stream().map(ports -> "localhost:" + ports.client()).collect(Collectors.joining(","));
        out.println("Started three members with data in " + directory.toAbsolutePath() + ". Stop with Ctrl-C. Try:");
        out.println("  nightjar ctl --endpoints=" + endpoints + " endpoint status");
        return Main.KEEP_RUNNING;
    }
}
