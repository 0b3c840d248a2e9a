/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.kv;

import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.script.ScriptClient;
import dev.nightjar.integration.support.script.ScriptRunner;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;

/**
 * Replays every script on Nightjar and on etcd; both must return the recorded responses. If the system property
 * {@value #RECORD_PROPERTY} is true, the responses are re-recorded from etcd instead.
 */
public class KvCompatTest {
    public static final String RECORD_PROPERTY = "nightjar.integration.record";

    private static final ScriptRunner GRPC_SCRIPTS =
            new ScriptRunner("compat", true, (server, api) -> new ScriptClient(api)::send);

    @TestFactory
    Stream<DynamicTest> nightjar_returns_the_recorded_responses() {
        return ServerKind.selected(ClusterSize.ONE_AND_THREE)
                .filter(ServerKind::isNightjar)
                .flatMap(GRPC_SCRIPTS::on);
    }

    @TestFactory
    @Tag("on-etcd")
    Stream<DynamicTest> etcd_returns_the_recorded_responses() {
        return Boolean.getBoolean(RECORD_PROPERTY)
                ? GRPC_SCRIPTS.record()
                : Stream.concat(Stream.of(ServerKind.ETCD), ServerKind.selected(ClusterSize.ONE_AND_THREE))
                        .filter(ServerKind::isEtcd)
                        .distinct()
                        .flatMap(GRPC_SCRIPTS::on);
    }
}
