/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.nightjar.formats.snapshot.SnapshotFile;
import java.io.File;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

class NightjarTest {
    @TempDir
    Path directory;

    @Test
    void server_fails_and_keeps_the_replacement_of_its_temporary_directory(@TempDir Path elsewhere) throws IOException {
        Path data;
        try (Nightjar server = Nightjar.builder().start()) {
            data = server.dataDirectory();
            Files.move(data, elsewhere.resolve("old"));
            Files.createDirectory(data);

            assertThat(server.stopped())
                    .failsWithin(Duration.ofSeconds(30))
                    .withThrowableThat()
                    .withMessageContaining("was moved, deleted or replaced");
        }
        assertThat(data).isEmptyDirectory();
        Files.delete(data);
    }

    @Test
    void serves_on_a_free_port_and_deletes_its_data() {
        Nightjar.Builder builder = Nightjar.builder().clientPort(0);
        Nightjar first = builder.start();
        try (first;
                Nightjar second = builder.start()) {
            assertThat(first.endpoints()).singleElement().asString().matches("http://127.0.0.1:[1-9]\\d+");
            assertThat(first.endpoints()).isNotEqualTo(second.endpoints());
            assertThat(first.peerEndpoints()).isEmpty();
            assertThat(first.isLeader()).isTrue();
            assertThat(first.members()).singleElement().satisfies(member -> {
                assertThat(member.id()).isEqualTo(first.memberId());
                assertThat(member.clientUrls()).isEqualTo(first.endpoints());
            });
            first.store().put("a", "1");
            assertThat(second.store().get("a")).isEmpty();
            assertThat(first.dataDirectory()).isNotEmptyDirectory();
        }
        first.close();
        assertThat(first.dataDirectory()).doesNotExist();
        assertThat(first.isLeader()).isFalse();
        assertThat(first.stopped().toCompletableFuture()).isCompleted();
        assertThatThrownBy(() -> first.store().get("a"))
                .isInstanceOf(UnavailableException.class)
                .hasMessage("etcdserver: server stopped");
    }

    @Test
    void a_snapshot_is_complete_or_leaves_the_previous_file(@TempDir Path snapshots) throws IOException {
        Path file = snapshots.resolve("snapshot.db");
        Nightjar server = Nightjar.builder().start();
        try (server) {
            server.saveSnapshot(file);
            for (int i = 0; i < 3; i++) { // more than the in-process channel buffers
                server.store().put("key-" + i, "x".repeat(1 << 20));
            }
            server.saveSnapshot(file);
        }

        assertThatThrownBy(() -> server.saveSnapshot(file)).isInstanceOf(UnavailableException.class);
        assertThat(snapshots.toFile().list()).containsExactly("snapshot.db");
        assertThat(SnapshotFile.verifyChecksum(MemorySegment.ofArray(Files.readAllBytes(file)))
                        .byteSize())
                .isGreaterThan(3 << 20);
        assertThat(server.metrics()).isEmpty();
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void listens_only_when_it_is_asked_to() throws IOException {
        Set<String> before = listeningSockets();
        try (Nightjar server = Nightjar.builder().start()) {
            server.store().put("a", "1");
            assertThat(listeningSockets()).isSubsetOf(before);
        }
        try (Nightjar server = Nightjar.builder().clientPort(0).start()) {
            assertThat(server.endpoints()).hasSize(1);
            assertThat(listeningSockets())
                    .filteredOn(socket -> !before.contains(socket))
                    .hasSize(1);
        }
    }

    /** Returns the TCP sockets of this process that are in the state LISTEN. */
    private static Set<String> listeningSockets() throws IOException {
        Set<String> own = new HashSet<>();
        for (File descriptor : Objects.requireNonNull(new File("/proc/self/fd").listFiles())) {
            try {
                own.add(Files.readSymbolicLink(descriptor.toPath()).toString());
            } catch (NoSuchFileException closed) {
                // Such as the descriptor of this listing.
            }
        }
        Set<String> listening = new HashSet<>();
        for (Path table : List.of(Path.of("/proc/self/net/tcp"), Path.of("/proc/self/net/tcp6"))) {
            for (String line : Files.exists(table) ? Files.readAllLines(table) : List.<String>of()) {
                String[] fields = line.strip().split(" +", -1);
                if (fields[3].equals("0A")) {
                    listening.add("socket:[" + fields[9] + "]");
                }
            }
        }
        listening.retainAll(own);
        return listening;
    }

    @Test
    void keeps_data_in_a_given_directory_and_runs_without_ports() {
        try (Nightjar server =
                Nightjar.builder().dataDirectory(directory).clientPort(0).start()) {
            server.store().put("a", "1");
        }
        try (Nightjar server = Nightjar.builder().dataDirectory(directory).start()) {
            assertThat(server.endpoints()).isEmpty();
            assertThat(server.members().get(0).clientUrls()).isEmpty();
            assertThat(server.store().get("a")).isPresent();
            assertThatThrownBy(() -> server.addMember(URI.create("http://127.0.0.1:1")))
                    .isInstanceOf(InvalidRequestException.class)
                    .hasMessageContaining("no peer port");
        }
    }

    @Test
    void store_that_has_lost_its_directory_continues_above_its_revisions() {
        long seen;
        try (Nightjar server =
                Nightjar.builder().dataDirectory(directory.resolve("lost")).start()) {
            seen = server.store().put("a", "1").revision();
        }
        Nightjar.Builder successor = Nightjar.builder().dataDirectory(directory.resolve("empty"));
        long first;
        try (Nightjar server = successor.start()) {
            first = server.store().put("a", "1").revision();
            assertThat(first).isGreaterThan(seen + 1);
        }
        try (Nightjar server = successor.start()) {
            assertThat(server.store().put("a", "2").revision()).isEqualTo(first + 1);
        }
        try (Nightjar server = successor
                .dataDirectory(directory.resolve("plain"))
                .flag("bump-revision", "0")
                .start()) {
            assertThat(server.store().put("a", "1").revision()).isEqualTo(2);
        }
    }

    @Test
    void failed_start_reports_its_cause() {
        assertStartFails(Nightjar.builder().flag("--no-such-flag", "1"), "not defined: -no-such-flag");
        assertStartFails(Nightjar.builder().flag("max-txn-ops", "many"), "invalid value \"many\"");
        assertStartFails(Nightjar.builder().flag("config-file", "x.yaml"), "only on the command line");
        assertStartFails(Nightjar.builder().flag("enable-console", "true"), "an embedded server has no console");
        assertStartFails(Nightjar.builder().tls(directory.resolve("no.crt"), directory.resolve("no.key")), "no.crt");
        try (Nightjar running =
                Nightjar.builder().dataDirectory(directory).clientPort(0).start()) {
            assertStartFails(Nightjar.builder().dataDirectory(directory), directory.toString());
            assertStartFails(
                    Nightjar.builder().clientPort(running.endpoints().get(0).getPort()), "address already in use");
            assertThat(running.store().put("a", "1").revision()).isPositive();
        }
    }

    /** Closing a second descriptor of the lock file would release the first server's POSIX lock. */
    @Test
    @EnabledOnOs(OS.LINUX)
    void rejected_start_leaves_the_directory_locked_against_other_processes() throws IOException {
        try (Nightjar running = Nightjar.builder().dataDirectory(directory).start()) {
            assertStartFails(Nightjar.builder().dataDirectory(directory), "another server in this process");
            Object inode = Files.getAttribute(running.dataDirectory().resolve("member/LOCK"), "unix:ino");
            assertThat(Files.readString(Path.of("/proc/locks"))).contains(":" + inode + " ");
        }
    }

    private static void assertStartFails(Nightjar.Builder builder, String text) {
        assertThatThrownBy(builder::start).isInstanceOf(StartException.class).hasMessageContaining(text);
    }

    @Test
    void start_without_a_quorum_times_out_and_frees_its_port() throws IOException {
        URI own = freeUrl();
        Nightjar.Builder builder = Nightjar.builder().name("a").cluster(Map.of("a", own, "b", freeUrl()));
        assertStartFails(builder.startTimeout(Duration.ofSeconds(1)), "a quorum of members must be running");
        try (Nightjar next = Nightjar.builder().peerUrls(own).start()) {
            assertThat(next.peerEndpoints()).containsExactly(own);
        }
        Thread.currentThread().interrupt();
        assertStartFails(builder, "interrupted");
        assertThat(Thread.interrupted()).isTrue();
    }

    @Test
    void history_retention_compacts() throws Exception {
        try (Nightjar server =
                Nightjar.builder().historyRetention(Duration.ofMillis(200)).start()) {
            server.store().put("a", "1");
            server.store().put("a", "2");
            await().dontCatchUncaughtExceptions()
                    .pollInSameThread()
                    .atMost(Duration.ofMinutes(1))
                    .untilAsserted(() -> assertThatThrownBy(
                                    () -> server.store().range(Op.get("a").withRevision(2)))
                            .isInstanceOf(CompactedException.class));
        }
    }

    @Test
    @Tag("full")
    void joins_and_leaves_a_cluster_without_client_ports() throws Exception {
        Nightjar.Builder common = Nightjar.builder().withoutClientPort();
        try (Nightjar first =
                common.name("a").peerUrls(URI.create("http://127.0.0.1:0")).start()) {
            first.store().put("before", "1");
            URI url = freeUrl();
            assertThat(first.addMember(url)).extracting(Member::name).containsExactlyInAnyOrder("a", "");
            Map<String, URI> members = Map.of("a", first.peerEndpoints().get(0), "b", url);
            try (Nightjar second = common.name("b").peerUrls(url).join(members).start()) {
                assertThat(second.store().get("before")).isPresent();
                BlockingQueue<Event> events = new LinkedBlockingQueue<>();
                CompletableFuture<Throwable> watchError = new CompletableFuture<>();
                second.store().watch(Watch.key("a"), new WatchListener() {
                    @Override
                    public void onEvents(WatchBatch batch) {
                        events.addAll(batch.events());
                    }

                    @Override
                    public void onError(NightjarException error) {
                        watchError.complete(error);
                    }
                });
                first.store().put("a", "1");
                second.store().put("a", "2");
                assertThat(List.of(events.take(), events.take()))
                        .extracting(Event::revision)
                        .containsExactly(3L, 4L);
                LocalCache cache = second.store().cache(Subscription.key("a"));
                assertThat(cache.awaitRevision(first.store().put("a", "3").revision())
                                .get("a"))
                        .isEqualTo(first.store().get("a"));

                removeWhenHealthy(first, second.memberId());
                assertThatThrownBy(() -> cache.awaitRevision(99)).hasMessageContaining("server stopped");
                assertThat(watchError.get()).isInstanceOf(UnavailableException.class);
                assertThatThrownBy(second.stopped().toCompletableFuture()::get)
                        .hasCauseInstanceOf(NightjarException.class)
                        .hasMessageContaining("removed");
            }
            assertThat(first.members()).extracting(Member::name).containsExactly("a");
        }
    }

    @Test
    void member_started_without_a_peer_port_can_grow_into_a_cluster() throws Exception {
        Nightjar.Builder builder = Nightjar.builder().name("a").dataDirectory(directory);
        try (Nightjar alone = builder.start()) {
            alone.store().put("before", "1");
        }
        try (Nightjar first = builder.peerUrls(URI.create("http://127.0.0.1:0")).start()) {
            URI url = freeUrl();
            first.addMember(url);
            Map<String, URI> members = Map.of("a", first.peerEndpoints().get(0), "b", url);
            try (Nightjar second = Nightjar.builder().name("b").join(members).start()) {
                assertThat(second.store().get("before")).isPresent();
            }
        }
    }

    private static void removeWhenHealthy(Nightjar server, String id) {
        await().dontCatchUncaughtExceptions()
                .pollInSameThread()
                .atMost(Duration.ofMinutes(1))
                .until(() -> {
                    try {
                        server.removeMember(id);
                        return true;
                    } catch (UnavailableException e) {
                        assertThat(e).hasMessageContaining("unhealthy cluster");
                        return false;
                    }
                });
    }

    @Test
    @Tag("full")
    void bootstraps_a_cluster_and_times_out_without_a_quorum() throws Exception {
        Map<String, URI> urls = new HashMap<>();
        List<String> names = List.of("a", "b", "c");
        for (String name : names) {
            urls.put(name, freeUrl());
        }
        List<CompletableFuture<Nightjar>> starts = names.stream()
                .map(name -> Nightjar.builder().name(name).cluster(urls).requestTimeout(Duration.ofSeconds(3)))
                .map(builder -> CompletableFuture.supplyAsync(builder::start, task -> new Thread(task).start()))
                .toList();
        try (Nightjar a = starts.get(0).get()) {
            try (Nightjar b = starts.get(1).get();
                    Nightjar c = starts.get(2).get()) {
                Duration timeout = Duration.ofMinutes(1);
                b.store().withTimeout(timeout).put("a", "1");
                assertThat(c.store().withTimeout(timeout).get("a")).isPresent();
                assertThat(a.store().withTimeout(timeout).get("a")).isPresent();
            }
            assertThatThrownBy(() -> a.store().put("a", "2")).isInstanceOf(UnavailableException.class);
            assertThat(a.store().range(Op.get("a").withSerializable()).count()).isOne();
        }
    }

    private static URI freeUrl() throws IOException {
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return URI.create("http://127.0.0.1:" + socket.getLocalPort());
        }
    }
}
