/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem;

import dev.nightjar.integration.support.driver.CertificateFiles;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEverySecurityMode;
import dev.nightjar.integration.support.driver.SecurityMode;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ToolCache;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Runs clientv3, the official Go client that Kubernetes uses. */
@OnEverySecurityMode
@Timeout(value = 15, unit = TimeUnit.MINUTES)
@Tag("ecosystem")
class GoClientTest {
    @RegisterExtension
    final FreshServer fresh;

    GoClientTest(ServerKind kind, SecurityMode securityMode) {
        fresh = new FreshServer(kind, securityMode, "--bcrypt-cost=4");
    }

    private List<String> arguments() {
        String endpoint = fresh.server().endpoint();
        if (fresh.securityMode() == SecurityMode.PLAIN) {
            return List.of(endpoint);
        }
        CertificateFiles files = fresh.certificates();
        for (String name : List.of("root", "user", "nobody")) {
            var _ = files.certificate(name);
        }
        return List.of(endpoint, fresh.securityMode().name(), files.directory().toString());
    }

    @Test
    void clientv3_works_unchanged() {
        Path source = ToolCache.clients().resolve("go");
        Path program = ToolCache.get(
                        "go-client",
                        List.of(
                                source.resolve("go.sum"),
                                source.resolve("main.go"),
                                source.resolve("leases.go"),
                                source.resolve("users.go")),
                        target -> Commands.run(
                                source,
                                Duration.ofMinutes(10),
                                List.of(
                                        "go",
                                        "build",
                                        "-trimpath",
                                        "-o",
                                        target.resolve("client").toString(),
                                        ".")))
                .resolve("client");
        List<String> command = new ArrayList<>(List.of(program.toString()));
        command.addAll(arguments());
        Commands.Result result = Commands.tryRun(
                source,
                Duration.ofMinutes(2),
                command,
                Map.of("MEMBERS", fresh.kind().isCluster() ? "3" : "1"));
        ClientSteps.assertAllOk(
                result,
                "put-get",
                "get-options",
                "delete",
                "txn",
                "watch-now",
                "watch-revision",
                "watch-prefix",
                "watch-prev-kv",
                "watch-filter",
                "watch-future",
                "watch-many",
                "watch-cancel",
                "watch-progress",
                "watch-fragment",
                "compaction",
                "status",
                "lease",
                "lease-keep-alive",
                "lock",
                "election",
                "auth");
    }
}
