/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.gateway;

import dev.nightjar.integration.kv.KvCompatTest;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.JsonGatewayInterceptor;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.script.ScriptClient;
import dev.nightjar.integration.support.script.ScriptRunner;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;

/**
 * Compares the JSON gateway with etcd's. Replays the scripts of {@link KvCompatTest} with messages converted to and
 * from JSON, and scripts of raw HTTP requests whose responses are compared as text.
 */
class GatewayCompatTest {
    private static final ScriptRunner JSON_SCRIPTS = new ScriptRunner(
            "compat",
            true,
            (server, api) ->
                    new ScriptClient(api.withInterceptor(new JsonGatewayInterceptor(server.endpoint())))::send);

    private static final ScriptRunner HTTP_SCRIPTS =
            new ScriptRunner("gateway", false, (server, api) -> new GatewayClient(server.endpoint())::send);

    @TestFactory
    @Tag("ecosystem")
    Stream<DynamicTest> gateway_responses_match_grpc() {
        return ServerKind.selected(ClusterSize.ANY).flatMap(JSON_SCRIPTS::on);
    }

    @TestFactory
    Stream<DynamicTest> nightjar_returns_the_recorded_json() {
        return ServerKind.selected().contains(ServerKind.NIGHTJAR) ? HTTP_SCRIPTS.on(ServerKind.NIGHTJAR) : Stream.of();
    }

    @TestFactory
    @Tag("on-etcd")
    Stream<DynamicTest> etcd_returns_the_recorded_json() {
        return Boolean.getBoolean(KvCompatTest.RECORD_PROPERTY)
                ? HTTP_SCRIPTS.record()
                : HTTP_SCRIPTS.on(ServerKind.ETCD);
    }
}
