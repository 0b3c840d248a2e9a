/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ctl;

import dev.nightjar.ctl.Ctl;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.EtcdBinaries;
import dev.nightjar.integration.support.driver.ToolCache;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;

/** The command-line clients under test. Thread-safe. */
enum ClusterTool {
    /** etcdctl, run as a child process. */
    ETCDCTL {
        @Override
        Commands.Result tryRun(String endpoints, String... arguments) {
            List<String> command =
                    new ArrayList<>(List.of(EtcdBinaries.etcdctl().toString()));
            command.addAll(List.of(arguments));
            return Commands.tryRun(ToolCache.module(), TIMEOUT, command, environment(endpoints));
        }
    },
    /** Nightjar's ctl, run in this JVM. */
    NIGHTJAR_CTL {
        @Override
        Commands.Result tryRun(String endpoints, String... arguments) {
            ByteArrayOutputStream output = new ByteArrayOutputStream();
            ByteArrayOutputStream errors = new ByteArrayOutputStream();
            Console console = new Console(
                    environment(endpoints),
                    InputStream.nullInputStream(),
                    new PrintStream(output, false, StandardCharsets.UTF_8),
                    new PrintStream(errors, false, StandardCharsets.UTF_8),
                    System::nanoTime,
                    // Real sleeps, as in production; tests do not rely on them for synchronization.
                    pause -> LockSupport.parkNanos(pause.toNanos()),
                    () -> null,
                    action -> {});
            int exitCode = Ctl.run(arguments, console);
            return new Commands.Result(
                    exitCode, output.toString(StandardCharsets.UTF_8), errors.toString(StandardCharsets.UTF_8));
        }
    };

    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    /** Raises the timeouts, because loading ctl's classes on a busy machine can take longer than the defaults. */
    static Map<String, String> environment(String endpoints) {
        return Map.of("ETCDCTL_ENDPOINTS", endpoints, "ETCDCTL_DIAL_TIMEOUT", "40s", "ETCDCTL_COMMAND_TIMEOUT", "40s");
    }

    /** Runs a command and returns its result, whether or not it succeeds. */
    abstract Commands.Result tryRun(String endpoints, String... arguments);
}
