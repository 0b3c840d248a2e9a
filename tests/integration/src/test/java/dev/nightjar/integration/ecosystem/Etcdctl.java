/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.CertificateFiles;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.EtcdBinaries;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ProcessOutput;
import dev.nightjar.integration.support.driver.SecurityMode;
import dev.nightjar.integration.support.driver.ToolCache;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Runs etcdctl against a server as a given user. Confined to the test thread. */
final class Etcdctl {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    /** A user that does not exist. With client certificate authentication, even an anonymous client needs a name. */
    private static final String UNKNOWN_USER = "nobody";

    private final FreshServer fresh;
    private final String user;
    private final String password;

    private Etcdctl(FreshServer fresh, String user, String password) {
        this.fresh = fresh;
        this.user = user;
        this.password = password;
    }

    static Etcdctl anonymous(FreshServer fresh) {
        return new Etcdctl(fresh, UNKNOWN_USER, "");
    }

    /** Returns a client for a user whose password equals its name. */
    Etcdctl as(String name) {
        return as(name, name);
    }

    Etcdctl as(String name, String userPassword) {
        return new Etcdctl(fresh, name, userPassword);
    }

    /** Runs a command that must succeed and returns its standard output. */
    String run(String... arguments) {
        return runSuccessfully(arguments).output();
    }

    /** Runs a command that must succeed and returns its standard error and standard output. */
    String runWithLog(String... arguments) {
        Commands.Result result = runSuccessfully(arguments);
        return result.errors() + result.output();
    }

    private Commands.Result runSuccessfully(String... arguments) {
        Commands.Result result = tryRun(arguments);
        assertThat(result.exitCode())
                .as(() -> String.join(" ", arguments) + "\n" + result.errors())
                .isZero();
        return result;
    }

    /** Runs a command that must fail and returns its standard error and standard output. */
    String runExpectingFailure(String... arguments) {
        Commands.Result result = tryRun(arguments);
        assertThat(result.exitCode()).as(() -> String.join(" ", arguments)).isNotZero();
        return result.errors() + result.output();
    }

    Commands.Result tryRun(String... arguments) {
        return Commands.tryRun(ToolCache.module(), TIMEOUT, command(arguments), Map.of());
    }

    /** Like {@link #run}, with standard input redirected from a file. */
    String runWithInput(Path input, String... arguments) {
        List<String> command = new ArrayList<>(List.of("sh", "-c", "exec \"$@\" < \"$0\"", input.toString()));
        command.addAll(command(arguments));
        return Commands.run(ToolCache.module(), TIMEOUT, command);
    }

    private List<String> command(String... arguments) {
        List<String> command = new ArrayList<>();
        command.add(EtcdBinaries.etcdctl().toString());
        String endpoint = fresh.server().endpoint();
        if (fresh.securityMode() == SecurityMode.PLAIN) {
            command.add("--endpoints=" + endpoint);
        } else {
            command.add("--endpoints=https://" + endpoint);
            command.add("--cacert=" + fresh.certificates().authority());
        }
        if (!fresh.securityMode().usesPasswords()) {
            CertificateFiles files = fresh.certificates();
            command.add("--cert=" + files.certificate(user));
            command.add("--key=" + files.key(user));
        } else if (!password.isEmpty()) {
            command.add("--user=" + user + ":" + password);
        }
        command.addAll(List.of(arguments));
        return command;
    }

    /** Starts a long-running command, such as {@code watch}. */
    Running start(String... arguments) throws IOException {
        return new Running(arguments);
    }

    /** A running etcdctl process. */
    final class Running implements AutoCloseable {
        private final Process process;
        private final ProcessOutput output;

        private Running(String... arguments) throws IOException {
            process = new ProcessBuilder(command(arguments))
                    .redirectErrorStream(true)
                    .start();
            output = new ProcessOutput(
                    process, fresh.server().logFile().resolveSibling("etcdctl-" + process.pid() + ".log"));
        }

        void writeLine(String line) throws IOException {
            process.outputWriter().append(line).append('\n').flush();
        }

        /** Waits for at least {@code count} lines of output and returns all lines so far. */
        List<String> awaitLines(int count) {
            return output.awaitLines(count, TIMEOUT);
        }

        /** Sends SIGTERM. */
        void terminate() {
            var _ = process.toHandle().destroy();
        }

        @Override
        public void close() {
            process.destroyForcibly();
        }
    }
}
