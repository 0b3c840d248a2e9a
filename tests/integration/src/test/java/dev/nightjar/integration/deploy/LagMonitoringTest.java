/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import static dev.nightjar.integration.deploy.JobView.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.backup.Restores;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Relay;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.PromoteStandbyRequest;
import dev.nightjar.proto.v1.VerifyStandbyRequest;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The dashboard and the alerts in a real Prometheus, for a backup, a watcher or a standby that falls behind. */
@Tag("operations")
class LagMonitoringTest extends MonitoringFixture {
    private static final String SOURCE_JOB = "nightjar-source";

    /** The two faults share a test, because each takes up to a minute to reach its threshold. */
    @Test
    void failing_backup_and_unread_watcher_show_until_they_catch_up() throws Exception {
        Path archive = Files.createFile(directory.resolve("archive")); // not a directory, so each attempt fails
        ClusterSettings settings = ClusterSettings.of(1)
                .with("backup-url", archive.toUri().toString())
                .with("backup-restore", "never")
                .with("backup-interval", "100ms");
        JobView view = scrape(settings);
        LocalMember member = start(settings).member(0);
        ApiClient api = connect(member);
        view.awaitTile("Backup age", "red: No backup found");
        Path files = Files.createDirectory(directory.resolve("files"));
        replace(archive, Files.createSymbolicLink(directory.resolve("link"), files));
        view.awaitHealthy();

        replace(archive, Files.createFile(directory.resolve("obstacle")));
        try (WatchCall stream = WatchCall.openUnread(connect(member))) {
            stream.create(WatchCall.allKeys());
            stream.read(1);
            assertThat(stream.next().getCreated()).isTrue();
            ByteString value = ByteString.copyFrom(new byte[10_000]);
            var _ = api.putConcurrently(3_000, i -> ApiClient.putRequest("key" + i, value));

            view.awaitTile("Backup age", "orange");
            view.awaitAlerts("NightjarBackupBehind", "NightjarWatcherLagging", "NightjarWatchStreamStalled");
        }

        replace(archive, Files.createSymbolicLink(directory.resolve("link"), files));
        view.awaitRecovery();
    }

    /** Replaces a file atomically, so that the member cannot create a new archive in between. */
    private static void replace(Path file, Path replacement) throws IOException {
        Files.move(replacement, file, StandardCopyOption.ATOMIC_MOVE);
    }

    @Test
    void backup_of_a_member_that_is_down_does_not_read_as_not_configured() throws Exception {
        ClusterSettings settings = ClusterSettings.of(3);
        JobView view = scrape(settings);
        LocalCluster cluster = start(settings);
        LocalMember uploader = cluster.member(0);
        uploader.stop();
        cluster.reconfigure(
                0,
                Map.of(
                        "backup-url",
                        Files.createDirectory(directory.resolve("archive"))
                                .toUri()
                                .toString()));
        uploader.start();
        view.awaitTiles(Map.of("Backup age", "green: Up to date", "Members up", "green: 3 of 3"));

        uploader.kill();

        view.awaitTiles(Map.of("Backup age", "red: No data", "Members up", "orange: 2 of 3"));
    }

    @Test
    void backup_shows_that_another_server_writes_to_its_archive() throws Exception {
        Path archive = Files.createDirectory(directory.resolve("archive"));
        String url = archive.toUri().toString();
        ClusterSettings settings = ClusterSettings.of(1).with("backup-url", url).with("backup-interval", "100ms");
        JobView view = scrape(settings);
        ApiClient api = connect(start(settings).member(0));
        view.awaitTile("Backup age", "green: Up to date");

        Restores.deleteClusterRecords(archive);
        var _ = start(ClusterSettings.of(1).with("backup-url", url).with("backup-restore", "always"));

        eventually(() -> {
            api.put("key", "value");
            assertThat(view.tiles(UnaryOperator.identity())).containsEntry("Backup age", "red: Forked");
        });
        view.awaitAlerts("NightjarBackupForked");
    }

    @Test
    void standby_shows_its_state_from_the_first_snapshot_to_a_conflict_after_its_promotion() throws Exception {
        ClusterSettings sourceSettings = ClusterSettings.of(1);
        Relay relay = own(new Relay(
                URI.create(sourceSettings.ports().getFirst().clientUrl()).getAuthority()));
        ClusterSettings settings = ClusterSettings.of(1).with("standby-of", "http://" + relay.endpoint());
        JobView view = scrape(Map.of(JOB, settings.ports(), SOURCE_JOB, sourceSettings.ports()));
        JobView sourceView = new JobView(view.prometheus(), SOURCE_JOB);
        ApiClient source = connect(start(sourceSettings).member(0));
        var _ = source.grant(600);

        relay.dropTraffic();
        ApiClient standby = connect(start(settings).member(0));
        view.awaitTile("Standby", "orange: Bootstrapping");
        view.awaitAlerts("NightjarStandbyBootstrapping");
        reconnect(relay);
        view.awaitTile("Standby", "green: Following");
        view.awaitHealthy();
        var _ = admin(standby).verifyStandby(VerifyStandbyRequest.getDefaultInstance());
        eventually(() -> assertThat(view.emptyPanels())
                .doesNotContain("Standby state", "Standby lag", "Time since the last verification"));

        relay.dropTraffic();
        view.awaitTile("Standby", "orange: Not following");
        view.awaitOnlyAlerts("NightjarStandbySourceDown");
        sourceView.awaitHealthy();
        reconnect(relay);
        view.awaitHealthy();

        var _ = admin(standby).promoteStandby(PromoteStandbyRequest.getDefaultInstance());
        sourceView.awaitTiles(Map.of("Alarms", "red: CORRUPT", "Standby", "gray: Not a standby"));
        view.awaitTiles(Map.of("Alarms", "green: None", "Standby", "green: Promoted"));
        view.awaitOnlyAlerts("NightjarStandbyLeasesHeld");

        Await.untilSuccess("a write to the former source", Duration.ofMinutes(1), () -> {
            disarm(source);
            source.put("key", "not copied");
        });
        view.awaitTile("Standby", "red: Conflict");
        view.awaitAlerts("NightjarStandbyConflict");
    }

    @Test
    void standby_shows_that_it_is_behind_and_that_it_has_halted() throws Exception {
        ClusterSettings sourceSettings = ClusterSettings.of(1);
        ClusterSettings settings = ClusterSettings.of(1)
                .with("standby-of", sourceSettings.ports().getFirst().clientUrl());
        JobView view = scrape(settings);
        LocalMember source = start(sourceSettings).member(0);
        LocalMember standby = start(settings).member(0);
        view.awaitTile("Standby", "green: Following");

        standby.disk().freeze();
        connect(source).put("key", "value");
        view.awaitTile("Standby", "orange: Behind");
        view.awaitAlerts("NightjarStandbyLagging");
        standby.disk().repair();
        view.awaitRecovery();

        source.wipe();
        source.start();
        view.awaitTile("Standby", "red: Halted");
        view.awaitAlerts("NightjarStandbyHalted");
    }

    private static void reconnect(Relay relay) {
        relay.heal();
        relay.resetConnections();
    }

    private static AdminGrpc.AdminBlockingStub admin(ApiClient api) {
        return AdminGrpc.newBlockingStub(api.channel()).withDeadlineAfter(ApiClient.TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }
}
