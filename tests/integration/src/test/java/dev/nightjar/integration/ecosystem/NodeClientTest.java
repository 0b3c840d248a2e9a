/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem;

import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ToolCache;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Runs etcd3, the Node.js client from npm. */
@OnEveryServer
@Timeout(value = 15, unit = TimeUnit.MINUTES)
@Tag("ecosystem")
class NodeClientTest {

    @RegisterExtension
    final FreshServer fresh;

    NodeClientTest(ServerKind kind) {
        fresh = new FreshServer(kind);
    }

    @Test
    void etcd3_works_unchanged() {
        Path source = ToolCache.clients().resolve("node");
        Path modules = ToolCache.nodeModules("node");
        Commands.Result result = Commands.tryRun(
                source,
                Duration.ofMinutes(2),
                List.of("node", "main.cjs", fresh.server().endpoint()),
                Map.of("NODE_PATH", modules.toString()));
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
                "watch-cancel",
                "compaction");
    }
}
