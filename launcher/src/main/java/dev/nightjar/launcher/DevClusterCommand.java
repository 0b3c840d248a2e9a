/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.launcher.DevCluster.Ports;
import dev.nightjar.launcher.log.Logging;
import dev.nightjar.server.StartFailure;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.LogLevel;
import dev.nightjar.server.config.ServerConfig;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** {@code nightjar dev-cluster}: a {@link DevCluster} until a signal comes. Main thread. */
final class DevClusterCommand {

    /** The word by which the program knows it. */
    static final String NAME = "dev-cluster";

    /** Where etcd's own guides have a cluster on one machine. */
    private static final List<Ports> PORTS =
            List.of(new Ports(2379, 2380), new Ports(22379, 22380), new Ports(32379, 32380));

    private static final String USAGE = """
            Run a cluster of three members in one process, to try things out. They listen for clients on the ports
            2379, 22379 and 32379 of this machine, and for each other on 2380, 22380 and 32380.

            Usage:

              nightjar dev-cluster [--data-dir DIR]

            DIR keeps the data for the next time; without it that is dev-cluster in the working directory.
            """;

    private static final int OK = 0;
    private static final int FAILED = 1;
    private static final int MALFORMED = 2;

    private final PrintStream out;
    private final PrintStream err;

    DevClusterCommand(PrintStream out, PrintStream err) {
        this.out = out;
        this.err = err;
    }

    /** Does what is asked; returns the exit code, or -1 if the members run now. */
    int run(List<String> arguments) {
        try {
            CommandWords line = CommandWords.read(arguments, Set.of("data-dir"), Set.of());
            if (line.help()) {
                out.print(USAGE);
                return OK;
            }
            if (!line.words().isEmpty()) {
                throw new ConfigException("unknown argument \"" + line.words().getFirst() + "\"");
            }
            return start(Path.of(line.value("data-dir", NAME)));
        } catch (ConfigException e) {
            err.println("nightjar dev-cluster: " + e.getMessage());
            err.print(USAGE);
            return MALFORMED;
        }
    }

    private int start(Path directory) {
        try {
            Logging.start(new ServerConfig.Log(LogLevel.WARN, ServerConfig.LogFormat.CONSOLE, List.of("stderr"), null));
            DevCluster cluster = DevCluster.start(directory, PORTS);
            Signals.install(signal -> {
                cluster.close();
                System.exit(signal.exitCode());
            });
        } catch (IOException e) {
            err.println("nightjar dev-cluster: " + e.getMessage());
            return FAILED;
        } catch (StartFailure e) {
            err.println("nightjar dev-cluster: a member cannot start: " + e.getMessage());
            return FAILED;
        }
        String endpoints =
                PORTS.stream().map(ports -> "localhost:" + ports.client()).collect(Collectors.joining(","));
        out.println("Three members serve, data in " + directory.toAbsolutePath() + "; stop with Ctrl-C. Try");
        out.println("  nightjar ctl --endpoints=" + endpoints + " endpoint status");
        return -1;
    }
}
