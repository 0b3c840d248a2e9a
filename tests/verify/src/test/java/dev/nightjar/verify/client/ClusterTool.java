/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.client;

import dev.nightjar.ctl.Ctl;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.verify.driver.Commands;
import dev.nightjar.verify.driver.EtcdBinaries;
import dev.nightjar.verify.driver.ToolCache;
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
                    new ArrayList<>(List.of(EtcdBinaries.etcdctl().toString(), "--endpoints=" + endpoints));
            command.addAll(List.of(arguments));
            return Commands.tryRun(ToolCache.module(), TIMEOUT, command, Map.of());
        }
    },
    /** Nightjar's ctl, run in this JVM. */
    NIGHTJAR_CTL {
        @Override
        Commands.Result tryRun(String endpoints, String... arguments) {
            ByteArrayOutputStream output = new ByteArrayOutputStream();
            ByteArrayOutputStream errors = new ByteArrayOutputStream();
            Console console = new Console(
                    Map.of("ETCDCTL_ENDPOINTS", endpoints),
                    InputStream.nullInputStream(),
                    new PrintStream(output, false, StandardCharsets.UTF_8),
                    new PrintStream(errors, false, StandardCharsets.UTF_8),
                    System::nanoTime,
                    // Real sleeps, as in production; tests do not rely on them for synchronization.
                    pause -> LockSupport.parkNanos(pause.toNanos()),
                    () -> "",
                    action -> {});
            int exitCode = Ctl.run(arguments, console);
            return new Commands.Result(
                    exitCode, output.toString(StandardCharsets.UTF_8), errors.toString(StandardCharsets.UTF_8));
        }
    };

    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    /** Runs a command and returns its result, whether or not it succeeds. */
    abstract Commands.Result tryRun(String endpoints, String... arguments);
}
