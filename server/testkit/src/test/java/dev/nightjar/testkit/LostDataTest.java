/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static dev.nightjar.wire.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.server.StartupException;
import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A member that has lost its data exits instead of voting, regardless of which peers are running. */
@Tag("full")
@Timeout(180)
final class LostDataTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @TempDir
    Path backups;

    private final ExecutorService starts = Executors.newCachedThreadPool();
    private LocalCluster cluster;
    private LocalMember a;
    private LocalMember b;
    private LocalMember c;

    @BeforeEach
    void start() throws StartupException {
        cluster = LocalCluster.start(TestSettings.stableLeader(3).with("strict-reconfig-check", "false"));
        a = cluster.member(0);
        b = cluster.member(1);
        c = cluster.member(2);
        put(c, "first");
    }

    @AfterEach
    void stop() {
        starts.shutdownNow();
        starts.close();
        cluster.close();
    }

    private static void put(LocalMember member, String value) {
        try (TextClient client = new TextClient(member)) {
            client.put("key", value);
        }
    }

    private static String get(LocalMember member) {
        try (TextClient client = new TextClient(member)) {
            return client.get("key");
        }
    }

    private Future<LocalMember> startInBackground(LocalMember member) {
        return starts.submit(() -> {
            member.start();
            return member;
        });
    }

    private void startTogether(LocalMember one, LocalMember other) throws Exception {
        for (Future<LocalMember> start : List.of(startInBackground(one), startInBackground(other))) {
            start.get();
        }
    }

    private static boolean isListening(LocalMember member) {
        URI url = URI.create(member.peerUrl());
        try (var _ = new Socket(url.getHost(), url.getPort())) {
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    /** Stops all members such that C misses the last write. */
    private void stopAllWithStaleC() {
        c.stop();
        int _ = cluster.leader();
        assertThat(get(a)).isEqualTo("first");
        put(a, "second");
        a.stop();
        b.stop();
    }

    /** Ensures that A and the peer have completed a handshake: a read needs both while the third member is down. */
    private void connectA(LocalMember peer, LocalMember third) throws StartupException {
        third.stop();
        int _ = cluster.leader();
        assertThat(get(a)).isEqualTo("first");
        assertThat(get(peer)).isEqualTo("first");
        third.start();
    }

    private static void assertStartRejected(Future<?> start) {
        assertThatThrownBy(() -> start.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS))
                .hasCauseInstanceOf(StartupException.class)
                .hasMessageContainingAll("member remove", "member add");
    }

    private void assertLastWriteSurvives(Future<LocalMember> staleStart) throws Exception {
        a.start();
        assertThat(get(staleStart.get())).isEqualTo("second");
        assertThat(get(a)).isEqualTo("second");
    }

    private static void copy(Path from, Path to) throws IOException {
        try (Stream<Path> paths = Files.walk(from)) {
            for (Path path : paths.toList()) {
                Files.copy(path, to.resolve(from.relativize(path)));
            }
        }
    }

    @Test
    void wiped_member_does_not_rejoin_through_a_stale_peer_until_it_is_replaced() throws Exception {
        stopAllWithStaleC();
        b.wipe();
        Future<LocalMember> stale = startInBackground(c);
        await(() -> isListening(c));

        assertStartRejected(starts.submit(() -> {
            cluster.rejoin(b.index());
            return b;
        }));

        assertLastWriteSurvives(stale);
        try (TextClient client = new TextClient(a)) {
            client.remove(b);
            client.add(b.peerUrl());
        }
        cluster.rejoin(b.index());
        try (TextClient client = new TextClient(b)) {
            assertThat(client.getStale("key")).isEqualTo("second");
        }
    }

    @Test
    void wiped_member_that_starts_before_its_peers_exits_on_first_contact() throws Exception {
        stopAllWithStaleC();
        b.wipe();
        Future<LocalMember> wiped = startInBackground(b);
        await(() -> isListening(b));
        Future<LocalMember> stale = startInBackground(c);

        assertStartRejected(wiped);
        assertStartRejected(startInBackground(b));

        assertLastWriteSurvives(stale);
    }

    @Test
    void member_restored_from_an_older_copy_exits_and_the_current_copy_still_starts() throws Exception {
        b.stop();
        copy(b.dataDirectory(), backups.resolve("old"));
        b.start();
        c.stop();
        c.start(); // a read with only B running proves that C has connected to B
        a.stop();
        int _ = cluster.leader();
        assertThat(get(c)).isEqualTo("first");
        a.start();
        stopAllWithStaleC();
        copy(b.dataDirectory(), backups.resolve("current"));
        b.wipe();
        copy(backups.resolve("old"), b.dataDirectory());
        Future<LocalMember> stale = startInBackground(c);

        assertStartRejected(startInBackground(b));
        assertStartRejected(startInBackground(b));

        b.wipe();
        copy(backups.resolve("current"), b.dataDirectory());
        b.start();
        assertThat(get(stale.get())).isEqualTo("second");
    }

    /** Peers cannot detect a copy that was taken during the member's last run, so the histories do fork. */
    @Test
    void member_stops_if_the_leader_lacks_its_applied_entries() throws Exception {
        c.stop();
        int _ = cluster.leader();
        assertThat(get(b)).isEqualTo("first");
        copy(b.dataDirectory(), backups.resolve("live"));
        put(a, "second");
        // B goes first, so that no leadership transfer starts a term that the other branch would reuse.
        b.kill();
        a.stop();
        b.wipe();
        copy(backups.resolve("live"), b.dataDirectory());
        for (int restart = 0; restart < 2; restart++) { // raises the term above any that A has seen
            b.kill();
            c.kill();
            startTogether(b, c);
        }
        put(b, "third");

        Future<LocalMember> survivor = startInBackground(a);

        assertStartRejected(survivor);
        assertThatThrownBy(survivor::get).hasMessageContaining("different histories");
        assertThat(get(c)).isEqualTo("third");
    }

    /** Both forks normally elect a leader in the same term here, so their entries have equal indexes and terms. */
    @Test
    void member_with_a_forked_history_stops_even_if_the_terms_match() throws Exception {
        cluster.members().forEach(LocalMember::kill);
        copy(b.dataDirectory(), backups.resolve("old"));
        startTogether(a, b);
        put(a, "second");
        b.kill();
        a.kill();
        b.wipe();
        copy(backups.resolve("old"), b.dataDirectory());
        startTogether(b, c);
        put(c, "third");

        Future<LocalMember> survivor = startInBackground(a);

        assertStartRejected(survivor);
    }

    @Test
    void forced_member_skips_the_revisions_that_it_has_missed_but_only_once() throws Exception {
        a.stop();
        put(b, "missed");
        b.kill();
        c.kill();
        cluster.reconfigure(a.index(), Map.of("force-new-cluster", "true"));

        a.start();
        long bumped = Objects.requireNonNull(a.server()).compactedRevision();
        assertThat(bumped).isBetween(1_000_000_000L, 1L << 31);

        a.kill();
        a.start();
        put(a, "next");
        assertThat(Objects.requireNonNull(a.server()).compactedRevision()).isEqualTo(bumped);

        a.stop();
        cluster.reconfigure(a.index(), Map.of("force-new-cluster", "true", "bump-revision", "10"));
        a.start();
        assertThat(Objects.requireNonNull(a.server()).compactedRevision()).isEqualTo(bumped + 11);
    }

    @Test
    void survivor_exits_and_keeps_its_data_if_a_wiped_majority_has_bootstrapped_again() throws Exception {
        // Two followers of a new cluster may not have connected yet, and A must have recorded both peers.
        connectA(b, c);
        connectA(c, b);
        a.stop();
        b.wipe();
        c.wipe();
        startTogether(b, c);
        put(b, "second");

        Future<LocalMember> survivor = startInBackground(a);

        assertStartRejected(survivor);
        assertThatThrownBy(survivor::get).hasMessageContaining("back up this data directory");
        assertThat(get(c)).isEqualTo("second");
        b.kill();
        c.kill();
        cluster.reconfigure(a.index(), Map.of("force-new-cluster", "true"));
        a.start();
        assertThat(get(a)).isEqualTo("first");
    }
}
