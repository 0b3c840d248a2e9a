/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.upgrade;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.integration.storage.QuotaSupport;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.DowngradeRequest;
import dev.nightjar.proto.etcdserverpb.DowngradeRequest.DowngradeAction;
import dev.nightjar.proto.etcdserverpb.MoveLeaderRequest;
import dev.nightjar.proto.etcdserverpb.MoveLeaderResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The Downgrade and MoveLeader RPCs on a single member. */
@OnEveryServer(ClusterSize.ONE)
@Tag("operations")
class DowngradeTest {
    private final ServerKind kind;
    private Path directory;
    private ServerUnderTest server;
    private ApiClient api;

    DowngradeTest(ServerKind kind) {
        this.kind = kind;
    }

    @BeforeEach
    void start() throws Exception {
        directory = FreshServer.newDirectory();
        server = kind.newServer(directory, List.of());
        server.start();
        api = new ApiClient(server.endpoint());
    }

    @AfterEach
    void stop() throws Exception {
        api.close();
        server.close();
        FreshServer.deleteTree(directory);
    }

    private String downgrade(DowngradeAction action, String version) {
        return api.maintenance()
                .downgrade(DowngradeRequest.newBuilder()
                        .setAction(action)
                        .setVersion(version)
                        .build())
                .getVersion();
    }

    private static void assertRejected(ThrowingCallable call, String message) {
        assertThatThrownBy(call).hasMessage(message);
    }

    @Test
    void only_the_previous_minor_version_is_a_valid_target() {
        assertThat(downgrade(DowngradeAction.VALIDATE, "3.6")).isEqualTo("3.7");
        assertThat(downgrade(DowngradeAction.VALIDATE, "3.6.11")).isEqualTo("3.7");
        for (String other : List.of("3.5", "3.7", "3.8", "2.6", "4.6")) {
            assertRejected(
                    () -> downgrade(DowngradeAction.VALIDATE, other),
                    "INVALID_ARGUMENT: etcdserver: invalid downgrade target version");
        }
        for (String malformed : List.of("", "3", "x", "3.x", "3.6.x", "-3.6")) {
            assertRejected(
                    () -> downgrade(DowngradeAction.ENABLE, malformed),
                    "INVALID_ARGUMENT: etcdserver: wrong downgrade target version format");
        }
        assertRejected(
                () -> api.maintenance()
                        .downgrade(
                                DowngradeRequest.newBuilder().setActionValue(7).build()),
                "UNKNOWN: etcdserver: unknown method");
    }

    @Test
    void downgrade_is_reported_survives_a_restart_and_can_be_cancelled() throws Exception {
        assertThat(downgrade(DowngradeAction.ENABLE, "3.6")).isEqualTo("3.7");
        assertRejected(
                () -> downgrade(DowngradeAction.ENABLE, "3.6"),
                "FAILED_PRECONDITION: etcdserver: cluster has a downgrade job in progress");
        Await.until(
                "the storage version is downgraded",
                Duration.ofSeconds(60),
                () -> QuotaSupport.status(api).getStorageVersion().equals("3.6.0"));
        api.close();
        server.kill();
        server.start();
        api = new ApiClient(server.endpoint());
        assertThat(QuotaSupport.status(api).getDowngradeInfo().getEnabled()).isTrue();
        assertThat(QuotaSupport.status(api).getDowngradeInfo().getTargetVersion())
                .isEqualTo("3.6.0");

        assertThat(downgrade(DowngradeAction.CANCEL, "")).isEqualTo("3.6");
        assertThat(QuotaSupport.status(api).getDowngradeInfo().getEnabled()).isFalse();
        Await.until(
                "the storage version is restored",
                Duration.ofSeconds(60),
                () -> QuotaSupport.status(api).getStorageVersion().equals("3.7.0"));
        Await.until(
                "the cluster version is restored",
                Duration.ofSeconds(60),
                () -> downgrade(DowngradeAction.CANCEL, "").equals("3.7"));
    }

    private MoveLeaderResponse moveLeader(long target) {
        return api.maintenance()
                .moveLeader(MoveLeaderRequest.newBuilder().setTargetID(target).build());
    }

    @Test
    void move_leader_accepts_the_current_leader_and_rejects_unknown_members() {
        long self = QuotaSupport.status(api).getLeader();
        assertThat(moveLeader(self)).isEqualTo(MoveLeaderResponse.getDefaultInstance());
        assertThat(QuotaSupport.status(api).getLeader()).isEqualTo(self);
        assertRejected(() -> moveLeader(0), "FAILED_PRECONDITION: etcdserver: bad leader transferee");
        assertRejected(() -> moveLeader(self + 1), "FAILED_PRECONDITION: etcdserver: bad leader transferee");
    }
}
