/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import static dev.nightjar.integration.standby.StandbyFixture.restart;
import static dev.nightjar.integration.standby.StandbyFixture.standbyOf;
import static dev.nightjar.integration.standby.Standbys.TIMEOUT;
import static dev.nightjar.integration.standby.Standbys.alarms;
import static dev.nightjar.integration.standby.Standbys.assertFails;
import static dev.nightjar.integration.standby.Standbys.assertReadOnly;
import static dev.nightjar.integration.standby.Standbys.awaitEqualHashes;
import static dev.nightjar.integration.standby.Standbys.awaitFollowing;
import static dev.nightjar.integration.standby.Standbys.awaitState;
import static dev.nightjar.integration.standby.Standbys.awaitStatus;
import static dev.nightjar.integration.standby.Standbys.eventually;
import static dev.nightjar.integration.standby.Standbys.forcePromotion;
import static dev.nightjar.integration.standby.Standbys.get;
import static dev.nightjar.integration.standby.Standbys.getSerializable;
import static dev.nightjar.integration.standby.Standbys.hash;
import static dev.nightjar.integration.standby.Standbys.leasedPut;
import static dev.nightjar.integration.standby.Standbys.promote;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.backup.Snapshots;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.EtcdBinaries;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import io.grpc.Status;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests that a standby halts and keeps its data when the source no longer continues that data. */
@Tag("standby")
class DivergedSourceTest {
    enum Divergence {
        RESTORED,
        /** The source has the standby's revision again, with other values. */
        RESTORED_AND_LEVEL,
        RESTORED_AND_ADVANCED,
        /** The revisions at which the hashes could be compared are gone. */
        RESTORED_AND_COMPACTED,
        /** The lost keys look as if they had been deleted. */
        RESTORED_AND_COMPACTED_WITH_OTHER_KEYS,
        RESTORED_WITH_BUMP,
        RESTORED_WITH_BUMP_AND_OVERWRITTEN,
        EMPTIED,
        EMPTIED_AND_COMPACTED,
        /** The same data under another cluster ID. */
        REPLACED
    }

    private static final int OLD_REVISIONS = 100;
    private static final int LOST_REVISIONS = 5;

    @RegisterExtension
    final StandbyFixture fixture = new StandbyFixture();

    @ParameterizedTest
    @EnumSource
    void standby_halts_and_keeps_its_data(Divergence divergence) {
        Cluster source = fixture.startSource();
        ApiClient etcd = source.api(0);
        overwrite(etcd, OLD_REVISIONS);
        Snapshots.save(etcd, fixture.path("older.db"));
        Cluster cluster = fixture.startStandby(1, fixture.relayedStandbyOf(source));
        ApiClient standby = cluster.api(0);
        write(etcd, LOST_REVISIONS, "original");
        Snapshots.save(etcd, fixture.path("current.db"));
        awaitEqualHashes(etcd, standby);
        String hash = hash(standby);

        fixture.disconnect();
        source.server(0).kill();
        FreshServer.deleteTree(source.server(0).dataDirectory());
        diverge(source, divergence);
        fixture.reconnect();

        StandbyStatus status = awaitStatus(
                standby,
                current -> current.getState() == State.HALTED || !hash(standby).equals(hash));
        assertThat(hash(standby)).as("%s", status).isEqualTo(hash);
        assertThat(status.getError()).isNotEmpty();
        assertThat(getSerializable(standby, "key0")).isEqualTo("original");
        assertFails(Status.Code.UNAVAILABLE, "not following its source", () -> get(standby, "key0"));
        assertReadOnly(() -> standby.put("a", "1"));
        assertFails(Status.Code.FAILED_PRECONDITION, "", () -> promote(standby));
        assertThat(alarms(etcd)).isEmpty();
        if (divergence == Divergence.RESTORED) {
            assertOnlyForceEndsTheHalt(cluster);
            assertWritesBelowThePromotedRevisionAreReported(etcd, standby);
        }
    }

    /** No key contradicts the standby's, and the Raft index that Nightjar reports to clients has passed the old one. */
    @Test
    void standby_halts_if_a_nightjar_source_has_a_shorter_log() {
        Cluster source = fixture.own(Cluster.start(ServerKind.NIGHTJAR, fixture.path("source"), 1));
        ApiClient api = source.api(0);
        api.put("old", "1");
        Path older = Snapshots.save(api, fixture.path("older.db"));
        write(api, 2 * OLD_REVISIONS, "original");
        ApiClient standby =
                fixture.startStandby(1, fixture.relayedStandbyOf(source)).api(0);
        awaitEqualHashes(api, standby);
        String hash = hash(standby);

        fixture.disconnect();
        source.server(0).kill();
        FreshServer.deleteTree(source.server(0).dataDirectory());
        var _ = Snapshots.runNightjar(
                "restore",
                older.toString(),
                "--bump-revision=0",
                "--data-dir=" + source.server(0).dataDirectory(),
                "--name=m0",
                "--initial-cluster=m0=" + source.peerUrl(0),
                "--initial-advertise-peer-urls=" + source.peerUrl(0));
        restart(source);
        eventually(api::revision);
        api.compact(overwrite(api, 5 * OLD_REVISIONS));
        fixture.reconnect();

        StandbyStatus status = awaitStatus(
                standby,
                current -> current.getState() == State.HALTED || !hash(standby).equals(hash));
        assertThat(status.getError()).contains("its Raft log ends at");
    }

    @Test
    void other_cluster_at_one_address_does_not_halt_the_standby_while_the_source_has_no_quorum() {
        Cluster source = fixture.own(Cluster.start(ServerKind.ETCD, fixture.path("members"), 2));
        ServerUnderTest other = fixture.startSource().server(0);
        other.kill();
        ApiClient standby = fixture.startStandby(
                        1, standbyOf(List.of(source.server(0).endpoint(), other.endpoint())))
                .api(0);
        other.start();

        source.server(1).kill();
        awaitStatus(standby, status -> status.getError().contains("belongs to cluster"));
        restart(source);

        awaitFollowing(standby);
    }

    private static void assertOnlyForceEndsTheHalt(Cluster standby) {
        standby.server(0).kill();
        restart(standby);
        awaitState(standby.api(0), State.HALTED);
        assertThat(forcePromotion(standby.api(0)).getForced()).isTrue();
        standby.api(0).put("a", "1");
        assertThat(get(standby.api(0), "key0")).isEqualTo("original");
    }

    private static void assertWritesBelowThePromotedRevisionAreReported(ApiClient etcd, ApiClient promoted) {
        eventually(() -> {
            PromotionTest.disarm(etcd);
            etcd.put("stray-key", "1");
        });
        awaitStatus(promoted, status -> status.getConflict().contains("stray-key"));
    }

    private void diverge(Cluster source, Divergence divergence) {
        switch (divergence) {
            case RESTORED,
                    RESTORED_AND_LEVEL,
                    RESTORED_AND_ADVANCED,
                    RESTORED_AND_COMPACTED,
                    RESTORED_AND_COMPACTED_WITH_OTHER_KEYS -> restore(source, "older.db");
            case RESTORED_WITH_BUMP, RESTORED_WITH_BUMP_AND_OVERWRITTEN ->
                restore(source, "older.db", "--bump-revision=1000000", "--mark-compacted");
            case REPLACED -> restore(source, "current.db", "--initial-cluster-token=other");
            case EMPTIED, EMPTIED_AND_COMPACTED -> {}
        }
        restart(source);
        ApiClient etcd = source.api(0);
        eventually(etcd::revision);
        switch (divergence) {
            case RESTORED_AND_LEVEL -> write(etcd, LOST_REVISIONS, "other");
            case RESTORED_AND_ADVANCED, RESTORED_WITH_BUMP_AND_OVERWRITTEN -> write(etcd, 3 * LOST_REVISIONS, "other");
            case RESTORED_AND_COMPACTED -> etcd.compact(write(etcd, 3 * LOST_REVISIONS, "other"));
            case EMPTIED_AND_COMPACTED -> etcd.compact(write(etcd, 2 * OLD_REVISIONS, "other"));
            case RESTORED_AND_COMPACTED_WITH_OTHER_KEYS -> etcd.compact(overwrite(etcd, 3 * LOST_REVISIONS));
            case RESTORED, RESTORED_WITH_BUMP, EMPTIED, REPLACED -> {}
        }
    }

    private static long write(ApiClient api, int keys, String value) {
        for (int i = 0; i < keys; i++) {
            api.put("key" + i, value);
        }
        return api.revision();
    }

    private static long overwrite(ApiClient api, int times) {
        return api.putConcurrently(times, _ -> leasedPut("old", 0));
    }

    /** Keeps the cluster ID, unless the flags name another token. */
    private void restore(Cluster source, String snapshot, String... flags) {
        List<String> command = new ArrayList<>(List.of(
                EtcdBinaries.etcdutl().toString(),
                "snapshot",
                "restore",
                snapshot,
                "--data-dir=" + source.server(0).dataDirectory(),
                "--name=m0",
                "--initial-cluster=m0=" + source.peerUrl(0),
                "--initial-advertise-peer-urls=" + source.peerUrl(0)));
        command.addAll(List.of(flags));
        Commands.run(fixture.path(""), TIMEOUT, command);
    }
}
