/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.backup;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.CompactionRequest;
import dev.nightjar.backup.Archive;
import dev.nightjar.backup.Catalog;
import dev.nightjar.backup.storage.ArchiveUrl;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.Await;
import dev.nightjar.verify.driver.ServerHttp;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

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
        try (Archive files = Archive.open(ArchiveUrl.parse(archive().toUri().toString()), null)) {
            return Catalog.list(files).select(null).periods().stream()
                    .map(period -> period.end().revision())
                    .toList();
        }
    }

    @Test
    void graceful_stop_uploads_the_last_changes() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(settings().with("backup-interval", "1h"));
                ApiClient api = new ApiClient(endpoint(cluster.member(0)))) {
            awaitBackup(cluster.member(0), 1);
            var _ = api.put("a", "1");
            // The first delta does not wait for the interval.
            Await.until("a change that waits", TIMEOUT, () -> {
                var _ = api.put("a", "2");
                return metric(cluster.member(0), LAG) > 0;
            });
            long last = api.put("a", "3");

            cluster.member(0).stop();

            assertThat(periods()).containsExactly(last);
        }
    }

    @Test
    void archive_that_is_away_stops_neither_the_start_nor_writes_nor_compactions() throws Exception {
        int quotaBytes = 4 << 20;
        Files.createFile(archive());
        try (LocalCluster cluster = LocalCluster.start(settings().with("quota-backend-bytes", "" + quotaBytes));
                ApiClient api = new ApiClient(endpoint(cluster.member(0)))) {
            LocalMember member = cluster.member(0);
            long first = api.put("a", "1");
            Await.until("a failure", TIMEOUT, () -> metric(member, "nightjar_backup_failures_total") > 0);
            double lag = metric(member, LAG);
            Await.until("a growing lag", TIMEOUT, () -> metric(member, LAG) > lag);
            assertThat(metric(member, "nightjar_backup_revision")).isZero();
            Files.delete(archive());
            awaitBackup(member, first);

            Path away = Files.move(archive(), directory.resolve("away"));
            Files.createFile(archive());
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

            // Atomically, or a retry could create a new archive in between.
            Files.move(
                    Files.createSymbolicLink(directory.resolve("link"), away),
                    archive(),
                    StandardCopyOption.ATOMIC_MOVE);
            awaitBackup(member, last);
            assertThat(periods()).containsExactly(first, last);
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
