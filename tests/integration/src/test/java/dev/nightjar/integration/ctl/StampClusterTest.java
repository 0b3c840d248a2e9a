/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ctl;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.backup.Snapshots;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Replicas;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.proto.v1.Author;
import dev.nightjar.proto.v1.LogEntry;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Times and authors in a cluster whose clocks are wrong. The fault rounds check that all members agree on them. */
@Timeout(300)
class StampClusterTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final Duration YEAR = Duration.ofDays(365);

    /** The estimates of other members' clocks lag by the latency of a keepalive, which is long on a busy machine. */
    private static final long SLACK_MILLIS = 30_000;

    private static ApiClient connect(LocalMember member) {
        return new ApiClient(endpoint(member));
    }

    private static String endpoint(LocalMember member) {
        return member.endpoint().substring("http://".length());
    }

    private static List<LogEntry> log(LocalMember member) {
        try (ApiClient api = connect(member)) {
            return api.log(0);
        }
    }

    /** Writes through a member, and returns how far the time of the revision is ahead of the real time. */
    private static long put(LocalMember member, String key) {
        try (ApiClient api = connect(member)) {
            Await.untilSuccess("a write", TIMEOUT, () -> api.put(key, ""));
            return api.log(0).getLast().getTimeMs() - System.currentTimeMillis();
        }
    }

    private static void setClock(LocalMember member, Duration offset) {
        member.setClockOffset(offset);
        Await.until(
                "the skew to be reported",
                TIMEOUT,
                () -> Math.abs(1000 * ServerHttp.metricSum(endpoint(member), "nightjar_clock_skew_seconds")
                                - offset.toMillis())
                        < SLACK_MILLIS);
    }

    @Test
    void leader_with_a_wrong_clock_is_outvoted() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(3)) {
            LocalMember leader = cluster.member(cluster.leader());
            LocalMember follower = cluster.member((leader.index() + 1) % 3);
            for (Duration offset : List.of(YEAR, Duration.ofHours(1), YEAR.negated())) {
                setClock(leader, offset);
                long before = System.currentTimeMillis();
                Await.until("the time to advance", TIMEOUT, () -> {
                    assertThat(put(follower, "k")).isLessThan(SLACK_MILLIS);
                    return log(follower).getLast().getTimeMs() > before;
                });
            }

            // The last known clock of a member that is down still counts.
            setClock(leader, YEAR);
            follower.kill();
            assertThat(put(leader, "k")).isBetween(-SLACK_MILLIS, SLACK_MILLIS);
        }
    }

    @Test
    void stale_clock_of_one_of_two_members_that_return_changes_no_time() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(3)) {
            var _ = put(cluster.member(0), "before");
            List<LogEntry> before = log(cluster.member(0));
            cluster.members().forEach(LocalMember::kill);

            cluster.member(1).setClockOffset(Duration.ofDays(-3));
            try (var starter = Executors.newSingleThreadExecutor()) {
                Future<?> started = starter.submit(() -> {
                    cluster.member(1).start();
                    return null;
                });
                cluster.member(0).start();
                started.get();
            }

            assertThat(put(cluster.member(0), "after")).isBetween(-SLACK_MILLIS, 0L);
            assertThat(log(cluster.member(0))).startsWith(before.getFirst());
        }
    }

    @Test
    void times_recover_after_all_clocks_were_a_year_ahead() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(
                ClusterSettings.of(3).with("snapshot-count", "10").with("snapshot-catchup-entries", "1"))) {
            LocalMember leader = cluster.member(cluster.leader());
            LocalMember lagging = cluster.member((leader.index() + 1) % 3);
            LocalMember other = cluster.member((leader.index() + 2) % 3);
            var _ = put(lagging, "before");
            LogEntry before = log(leader).getFirst();
            lagging.kill();

            cluster.members().forEach(member -> member.setClockOffset(YEAR));
            Await.until("a wrong time", TIMEOUT, () -> put(other, "ahead") > YEAR.toMillis() / 2);
            cluster.members().forEach(member -> member.setClockOffset(Duration.ZERO));
            Await.until("a right time", TIMEOUT, () -> put(other, "after") < SLACK_MILLIS);
            try (ApiClient api = connect(leader)) {
                api.compact(api.revision());
            }
            Replicas.awaitLogTruncation(List.of(endpoint(leader), endpoint(other)));
            lagging.start();
            leader.kill();
            var _ = put(lagging, "elected");
            leader.start();

            assertThat(Replicas.snapshotsReceived(endpoint(lagging))).isPositive();
            assertThat(log(lagging))
                    .startsWith(before)
                    .isEqualTo(log(leader))
                    .isEqualTo(log(other))
                    .isSortedAccordingTo(Comparator.comparingLong(LogEntry::getTimeMs))
                    .allMatch(entry -> entry.getTimeMs() < System.currentTimeMillis() + SLACK_MILLIS);
        }
    }

    @Test
    void forwarded_write_keeps_the_address_of_its_client() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(3)) {
            LocalMember leader = cluster.member(cluster.leader());
            URI follower = URI.create(cluster.member((leader.index() + 1) % 3).endpoint());
            try (Socket socket = new Socket(follower.getHost(), follower.getPort())) {
                socket.getOutputStream()
                        .write(("POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\nX-Forwarded-For: 10.0.0.1\r\n"
                                        + "Content-Length: 14\r\n\r\n{\"key\":\"YQ==\"}")
                                .getBytes(StandardCharsets.US_ASCII));
                assertThat(socket.getInputStream().readNBytes(12)).asString().isEqualTo("HTTP/1.1 200");

                Author author = log(leader).getFirst().getAuthor();
                assertThat(author.getKind()).isEqualTo(Author.Kind.ADDRESS);
                assertThat(author.getName()).isEqualTo("127.0.0.1:" + socket.getLocalPort());
            }
        }
    }

    @Test
    void restored_cluster_keeps_times_and_authors(@TempDir Path directory) throws Exception {
        try (LocalCluster cluster = LocalCluster.start(1)) {
            LocalMember member = cluster.member(0);
            var _ = put(member, "a");
            var _ = put(member, "b");
            List<LogEntry> saved = log(member);
            try (ApiClient api = connect(member)) {
                var _ = Snapshots.save(api, directory.resolve("backup.db"));
            }

            Snapshots.restore(directory.resolve("backup.db"), member, List.of(member), 1000);
            member.start();

            assertThat(log(member)).isEqualTo(saved);
            assertThat(put(member, "c")).isBetween(-SLACK_MILLIS, 0L);
        }
    }

    @Test
    void periodic_compaction_continues_after_a_restart() throws Exception {
        // The retention exceeds the timeout, so only the times from before the restart can lead to a compaction.
        try (LocalCluster cluster =
                LocalCluster.start(ClusterSettings.of(1).with("auto-compaction-retention", "90s"))) {
            LocalMember member = cluster.member(0);
            var _ = put(member, "old");
            member.stop();
            member.setClockOffset(Duration.ofHours(1));
            member.start();
            var _ = put(member, "new");
            member.stop(); // the time after the newest revision does not count
            member.start();

            try (ApiClient api = connect(member)) {
                Await.until("a compaction", TIMEOUT, () -> api.findRevision(1).getCompacted());
                assertThat(api.findRevision(1).getOldestRevision()).isEqualTo(2);
            }
        }
    }
}
