/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ProcessOutput;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.authpb.Permission;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs two nodes of Patroni, the PostgreSQL failover manager, through its etcd3 backend, which uses the JSON gateway.
 */
@OnEveryServer
@Timeout(value = 15, unit = TimeUnit.MINUTES)
@Tag("ecosystem")
public class PatroniTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);

    @RegisterExtension
    final FreshServer fresh;

    PatroniTest(ServerKind kind) {
        fresh = new FreshServer(kind, "--bcrypt-cost=4");
    }

    @Test
    void two_nodes_elect_a_leader_and_fail_over_across_a_server_crash(@TempDir Path logs)
            throws IOException, InterruptedException {
        runAcrossRestart(fresh.api(), fresh.server().endpoint(), logs, () -> {
            fresh.server().kill();
            fresh.server().start();
        });
    }

    /** Runs all steps, and the restart while one node holds the leader key. */
    public static void runAcrossRestart(ApiClient api, String endpoint, Path logs, Runnable restart)
            throws IOException, InterruptedException {
        Accounts.addRole(api, "patroni", Permission.Type.READWRITE, "/service/", "/service0");
        Accounts.addUser(api, "patroni", "patroni");
        var _ = Accounts.enable(api);

        Path errors = logs.resolve("errors");
        Process patroni = start(endpoint, errors);
        try {
            ProcessOutput output = new ProcessOutput(patroni, logs.resolve("output"));
            var _ = output.await("ok ready-for-restart", TIMEOUT);
            restart.run();
            patroni.getOutputStream().close();
            var _ = output.await("ok remove", TIMEOUT);

            assertThat(output.lines())
                    .containsExactly(
                            "ok initialize",
                            "ok members",
                            "ok leader-race",
                            "ok leader-update",
                            "ok config",
                            "ok watch",
                            "ok switchover",
                            "ok ready-for-restart",
                            "ok restart",
                            "ok lease-expiry",
                            "ok takeover",
                            "ok remove");
        } catch (AssertionError e) {
            e.addSuppressed(new AssertionError("Patroni's log:\n" + Files.readString(errors)));
            throw e;
        } finally {
            var _ = patroni.destroyForcibly().waitFor();
        }
    }

    private static Process start(String endpoint, Path errors) throws IOException {
        PythonProgram program = PythonProgram.install("patroni");
        ProcessBuilder builder = new ProcessBuilder("python3", "main.py", endpoint)
                .directory(program.directory().toFile())
                .redirectError(errors.toFile());
        builder.environment().putAll(program.environment());
        Process process = builder.start();
        Commands.destroyOnJvmExit(process);
        return process;
    }
}
