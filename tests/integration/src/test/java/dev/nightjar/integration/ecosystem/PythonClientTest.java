/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem;

import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Runs the Python clients: aetcd over gRPC, and OpenStack's etcd3gw over the JSON gateway. */
@OnEveryServer
@Timeout(value = 15, unit = TimeUnit.MINUTES)
@Tag("ecosystem")
class PythonClientTest {
    @RegisterExtension
    final FreshServer fresh;

    PythonClientTest(ServerKind kind) {
        fresh = new FreshServer(kind);
    }

    private Commands.Result run(String script) {
        PythonProgram program = PythonProgram.install("python");
        return Commands.tryRun(
                program.directory(),
                Duration.ofMinutes(2),
                List.of("python3", script, fresh.server().endpoint()),
                program.environment());
    }

    @Test
    void etcd3gw_receives_watch_responses_of_any_size() {
        ClientSteps.assertAllOk(
                run("gateway.py"), "large-value", "prefix-delete", "large-revision", "history", "fragments");
    }

    @Test
    void aetcd_works_unchanged() {
        ClientSteps.assertAllOk(
                run("main.py"),
                "put-get",
                "get-options",
                "delete",
                "txn",
                "watch-now",
                "watch-revision",
                "watch-prefix",
                "watch-prev-kv",
                "watch-cancel",
                "compaction",
                "status");
    }
}
