/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.google.protobuf.ByteString;
import dev.nightjar.backup.Archive;
import dev.nightjar.backup.Catalog;
import dev.nightjar.config.ArchiveUrl;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import javax.net.ServerSocketFactory;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how servers run their continuous backup to a directory. */
class ContinuousBackupTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final String LAG = "nightjar_backup_lag_seconds";

    @TempDir
    Path directory;

    private Path archive() {
        return directory.resolve("archive");
    }

    private ClusterSettings settings() {
        return ClusterSettings.of(1)
                .with("backup-url", archive().toUri().toString())
                .with("backup-interval", "100ms");
    }

    private static String endpoint(LocalMember member) {
        return member.endpoint().substring("http://".length());
    }

    private static double metric(LocalMember member, String name) {
        return ServerHttp.metricSum(endpoint(member), name);
    }

    private static void awaitBackup(LocalMember member, long revision) {
        Await.until(
                "the backup of revision " + revision,
                TIMEOUT,
                () -> metric(member, "nightjar_backup_revision") == revision && metric(member, LAG) == 0);
    }

    /** Returns the last revision of each period that can be restored. */
    private List<Long> periods() throws IOException {
        try (Archive files = Archive.open(ArchiveUrl.parse(archive().toUri().toString()), null, List.of())) {
            return Catalog.list(files).select(null).periods().stream()
                    .map(period -> period.end().revision())
                    .toList();
        }
    }

    /** Returns a revision that waits for the interval. */
    private static long putUntilPending(LocalMember member) {
        try (ApiClient api = new ApiClient(endpoint(member))) {
            awaitBackup(member, 1);
            var _ = api.put("a", "1");
            // The first delta does not wait for the interval.
            Await.until("a change that waits", TIMEOUT, () -> {
                var _ = api.put("a", "2");
                return metric(member, LAG) > 0;
            });
            return api.put("a", "3");
        }
    }

    private Path beginOutage() throws IOException {
        Path away = Files.move(archive(), directory.resolve("away"));
        Files.createFile(archive());
        return away;
    }

    private void endOutage(Path away) throws IOException {
        // Atomically, or a retry could create a new archive in between.
        Files.move(
                Files.createSymbolicLink(directory.resolve("link"), away), archive(), StandardCopyOption.ATOMIC_MOVE);
    }

    @Test
    void graceful_stop_uploads_the_last_changes() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(settings().with("backup-interval", "1h"))) {
            long last = putUntilPending(cluster.member(0));

            cluster.member(0).stop();

            assertThat(periods()).containsExactly(last);
        }
    }

    @Test
    void follower_that_stops_uploads_what_a_dead_leader_has_left() throws Exception {
        ClusterSettings settings = ClusterSettings.of(3)
                .with("backup-url", archive().toUri().toString())
                .with("backup-interval", "1h");
        try (LocalCluster cluster = LocalCluster.start(settings)) {
            LocalMember leader = cluster.member(cluster.leader());
            LocalMember follower = cluster.member((leader.index() + 1) % 3);
            long last = putUntilPending(follower);

            leader.kill();
            follower.stop();

            assertThat(periods()).endsWith(last);
        }
    }

    @Test
    void graceful_stop_outlasts_an_outage_of_the_archive() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(
                        settings().with("backup-interval", "1h").with("backup-shutdown-timeout", "1m"));
                LogCapture log = new LogCapture()) {
            LocalMember member = cluster.member(0);
            NightjarServer server = Objects.requireNonNull(member.server());
            long last = putUntilPending(member);
            Path away = beginOutage();

            CompletableFuture<Void> stop = CompletableFuture.runAsync(member::stop, Thread.ofPlatform()::start);
            Await.until(
                    "a failed upload",
                    TIMEOUT,
                    () -> !log.linesWith("backup failed; retrying").isEmpty());
            endOutage(away);
            stop.join();

            assertThat(server.isBackupIncomplete()).isFalse();
            assertThat(periods()).containsExactly(last);
        }
    }

    @Test
    @Tag("backup")
    void sigterm_during_a_longer_outage_names_the_missing_revisions_and_exits_with_1() throws IOException {
        List<String> flags = List.of("--backup-url=" + archive().toUri(), "--backup-shutdown-timeout=1s");
        try (ServerUnderTest server = ServerKind.NIGHTJAR.newServer(directory.resolve("server"), flags)) {
            server.start();
            Await.until("the first base", TIMEOUT, () -> ServerHttp.metric(server, "nightjar_backup_revision") == 1);
            var _ = beginOutage();
            try (ApiClient api = new ApiClient(server.endpoint())) {
                var _ = api.put("a", "1");
                var _ = api.put("a", "2");
            }

            assertThat(server.terminate()).isOne();
            assertThat(server.output().lines())
                    .anyMatch(line -> line.contains("stopping before all changes are backed up")
                            && line.contains("revisions 2 to 3"));
        }
    }

    @Test
    void archive_that_is_away_stops_neither_the_start_nor_writes_nor_compactions() throws Exception {
        int quotaBytes = 4 << 20;
        Files.createFile(archive());
        try (LocalCluster cluster = LocalCluster.start(
                        settings().with("backup-restore", "never").with("quota-backend-bytes", "" + quotaBytes));
                ApiClient api = new ApiClient(endpoint(cluster.member(0)))) {
            LocalMember member = cluster.member(0);
            long first = api.put("a", "1");
            Await.until("a failure", TIMEOUT, () -> metric(member, "nightjar_backup_failures_total") > 0);
            double lag = metric(member, LAG);
            Await.until("a growing lag", TIMEOUT, () -> metric(member, LAG) > lag);
            assertThat(metric(member, "nightjar_backup_revision")).isZero();
            Files.delete(archive());
            awaitBackup(member, first);

            Path away = beginOutage();
            ByteString value = ByteString.copyFrom(new byte[quotaBytes / 16]);
            long last = 0;
            for (int round = 0; round < 8; round++) {
                for (int i = 0; i < 8; i++) {
                    last = api.put(copyFromUtf8("large"), value);
                }
                api.kv()
                        .compact(CompactionRequest.newBuilder()
                                .setRevision(last)
                                .setPhysical(true)
                                .build());
            }
            Await.until("free space", TIMEOUT, () -> metric(member, "nightjar_store_removed_bytes") <= quotaBytes);
            assertThat(metric(member, LAG)).isPositive();

            endOutage(away);
            awaitBackup(member, last);
            assertThat(periods()).containsExactly(first, last);
        }
    }

    @Test
    void lost_volume_does_not_start_empty_beside_the_backup() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(settings());
                ApiClient api = new ApiClient(endpoint(cluster.member(0)))) {
            awaitBackup(cluster.member(0), api.put("a", "1"));
        }

        assertThatThrownBy(() -> LocalCluster.start(settings())).hasMessageContaining("--backup-restore=always");
        assertThat(periods()).containsExactly(2L);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Tag("backup")
    void old_volume_that_starts_during_an_outage_stops_when_the_archive_is_back_and_stays_stopped(boolean isUnmounted)
            throws Exception {
        ClusterSettings settings =
                settings().with("backup-restore", "if-exists").with("backup-shutdown-timeout", "1s");
        Files.createDirectory(archive());
        try (LocalCluster old = LocalCluster.start(settings)) {
            LocalMember member = old.member(0);
            try (ApiClient api = new ApiClient(endpoint(member))) {
                awaitBackup(member, api.put("a", "old"));
            }
            member.kill();
            long last;
            try (LocalCluster next = LocalCluster.start(settings);
                    ApiClient api = new ApiClient(endpoint(next.member(0)))) {
                last = api.put("a", "new");
                awaitBackup(next.member(0), last);
            }
            Path away = beginOutage();
            if (isUnmounted) {
                endOutage(Files.createDirectory(directory.resolve("mount point")));
            }
            member.start();
            CompletableFuture<Throwable> stopped =
                    Objects.requireNonNull(member.server()).stopped();
            try (ApiClient api = new ApiClient(endpoint(member))) {
                long revision = api.put("b", "during the outage");
                if (isUnmounted) {
                    awaitBackup(member, revision);
                }
            }

            endOutage(away);

            assertThat(stopped).succeedsWithin(TIMEOUT).asString().contains("this member has changes up to revision 3");
            member.stop();
            assertThat(isUnmounted || periods().equals(List.of(last)))
                    .as("nothing was uploaded")
                    .isTrue();
            Files.delete(archive());
            Files.createFile(archive());
            assertThatThrownBy(member::start).hasMessageContaining("does not continue the history of the backup");
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Tag("backup")
    void member_that_starts_beside_a_mount_point_stops_without_writing_when_the_archive_is_mounted(boolean isLost)
            throws Exception {
        ClusterSettings settings = settings().with("backup-shutdown-timeout", "1s");
        Path copy = directory.resolve("copy");
        try (LocalCluster cluster = LocalCluster.start(settings)) {
            LocalMember member = cluster.member(0);
            Path data = member.dataDirectory().resolve("member");
            putAndAwaitBackup(member);
            member.stop();
            FileTrees.copy(data, copy);
            member.start();
            putAndAwaitBackup(member);
            member.stop();
            FileTrees.move(data, directory.resolve("lost"));
            if (!isLost) {
                FileTrees.move(copy, data);
            }
            Path away = beginOutage();
            List<Path> files = FileTrees.files(away);
            endOutage(Files.createDirectory(directory.resolve("mount point")));
            member.start();
            putAndAwaitBackup(member);
            if (!isLost) {
                member.stop();
                member.start(); // it now finds its own uploads
                putAndAwaitBackup(member);
            }
            CompletableFuture<Throwable> stopped =
                    Objects.requireNonNull(member.server()).stopped();

            endOutage(away);
            try (ApiClient api = new ApiClient(endpoint(member))) {
                Await.until("the member stops", TIMEOUT, () -> {
                    var _ = catchThrowable(() -> api.put("a", "stale"));
                    return stopped.isDone();
                });
            }

            assertThat(stopped.join()).hasMessageContaining("does not continue the history of the backup");
            member.stop();
            assertThat(FileTrees.files(away)).containsExactlyInAnyOrderElementsOf(files);
        }
    }

    private static void putAndAwaitBackup(LocalMember member) {
        try (ApiClient api = new ApiClient(endpoint(member))) {
            awaitBackup(member, api.put("a", "1"));
        }
    }

    @Test
    @Tag("backup")
    void restored_snapshot_continues_above_the_revisions_in_its_archive() throws Exception {
        ClusterSettings settings =
                settings().with("backup-restore", "if-exists").with("backup-restore-bump-revision", "5000000000");
        Path snapshot = directory.resolve("snapshot.db");
        Files.createDirectory(archive());
        try (LocalCluster first = LocalCluster.start(settings);
                ApiClient api = new ApiClient(endpoint(first.member(0)))) {
            awaitBackup(first.member(0), api.put("a", "1"));
            var _ = Snapshots.save(api, snapshot);
        }
        try (LocalCluster second = LocalCluster.start(settings)) {
            putAndAwaitBackup(second.member(0));
        }

        try (LocalCluster third = LocalCluster.create(settings, directory.resolve("third"))) {
            Restores.nightjar(Restores.forMember(List.of("snapshot", "restore", snapshot.toString()), third, 0));
            third.startAll();
            try (ApiClient api = new ApiClient(endpoint(third.member(0)))) {
                assertThat(api.put("a", "2")).isGreaterThan(6_000_000_000L);
            }
        }
    }

    @Test
    @Tag("backup")
    void cluster_restarts_after_a_restored_copy_has_written_to_its_archive() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(settings());
                LocalCluster copy = LocalCluster.create(settings(), directory.resolve("copy"))) {
            LocalMember member = cluster.member(0);
            try (ApiClient api = new ApiClient(endpoint(member))) {
                awaitBackup(member, api.put("a", "1"));
            }
            Restores.nightjar(Restores.forMember(List.of("backup", "restore", Restores.url(archive())), copy, 0));
            copy.startAll();
            try (ApiClient api = new ApiClient(endpoint(copy.member(0)))) {
                awaitBackup(copy.member(0), api.put("a", "copy"));
            }

            for (LocalMember each : List.of(member, copy.member(0))) {
                each.stop();
                each.start();
                try (ApiClient api = new ApiClient(endpoint(each))) {
                    awaitBackup(each, api.put("a", "2"));
                }
            }
        }
    }

    @Test
    @Tag("backup")
    void bucket_that_never_responds_does_not_hold_up_a_restart_until_a_request_fails() throws Exception {
        try (RawHttpServer bucket = new RawHttpServer(
                        ServerSocketFactory.getDefault(),
                        (_, socket) -> socket.getInputStream().transferTo(OutputStream.nullOutputStream()));
                ServerUnderTest server = ServerKind.NIGHTJAR.newServer(directory.resolve("server"), List.of())) {
            server.start();
            try (ApiClient api = new ApiClient(server.endpoint())) {
                var _ = api.put("a", "1");
            }
            server.kill();
            server.setJavaOptions(
                    "-Daws.accessKeyId=id", "-Daws.secretAccessKey=secret", "-Daws.disableEc2Metadata=true");

            server.launchWith(
                    "--backup-url=s3://bucket/p?region=r&endpoint=http://127.0.0.1:" + bucket.port(),
                    "--backup-shutdown-timeout=1s");

            var _ = server.output().await(ServerUnderTest.READY, TIMEOUT);
            assertThat(server.output().lines()).anyMatch(line -> line.contains("the archive has not responded"));
            assertThat(ServerHttp.metric(server, "nightjar_backup_failures_total"))
                    .isZero();
            assertThat(server.terminate()).isOne();
        }
    }

    @Test
    void follower_uploads_if_the_leader_has_no_backup_and_another_takes_over_from_it() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(3)) {
            int leader = cluster.leader();
            List<LocalMember> followers = cluster.members().stream()
                    .filter(member -> member.index() != leader)
                    .toList();
            for (LocalMember follower : followers) {
                follower.stop();
                cluster.reconfigure(follower.index(), settings().flags());
                follower.start();
            }
            try (ApiClient api = new ApiClient(endpoint(cluster.member(leader)))) {
                long first = api.put("a", "1");
                followers.forEach(follower -> awaitBackup(follower, first));
                LocalMember uploader = followers.stream()
                        .min(Comparator.comparingLong(ContinuousBackupTest::memberId))
                        .orElseThrow();

                uploader.kill();
                long last = api.put("a", "2");

                awaitBackup(followers.get(1 - followers.indexOf(uploader)), last);
                assertThat(periods()).containsExactly(last);
            }
        }
    }

    /** Among followers, the lowest ID uploads. */
    private static long memberId(LocalMember member) {
        return Long.parseUnsignedLong(Objects.requireNonNull(member.server()).memberId(), 16);
    }
}
