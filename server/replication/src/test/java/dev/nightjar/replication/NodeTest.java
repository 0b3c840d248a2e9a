/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.bootstrap.datadir.MemberDisk;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.config.ResourceBudget;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.replication.testing.ServerThreads;
import dev.nightjar.state.ApiError;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.testing.Polling;
import io.netty.channel.EventLoop;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.InstantSource;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(300)
final class NodeTest {
    private static final MemberId SELF = new MemberId(5);

    @TempDir
    Path directory;

    private final EventLoops loops = EventLoops.create(1);

    @AfterEach
    void closeLoops() {
        loops.close();
    }

    private Node start(long quotaBytes) throws Exception {
        return start(quotaBytes, 10_000);
    }

    private Node start(long quotaBytes, long snapshotCount) throws Exception {
        return start(quotaBytes, snapshotCount, loops.all());
    }

    private Node start(long quotaBytes, long snapshotCount, List<EventLoop> eventLoops) throws Exception {
        return start(SELF, quotaBytes, snapshotCount, eventLoops);
    }

    private Node start(MemberId self) throws Exception {
        return start(self, 1 << 30, 10_000, loops.all());
    }

    private Node start(MemberId self, long quotaBytes, long snapshotCount, List<EventLoop> eventLoops)
            throws Exception {
        Node node = Node.start(
                new NodeSettings(
                        directory.resolve("data"),
                        null,
                        new Identity(3, self),
                        Member.newBuilder().setName("m").build(),
                        List.of(self),
                        new ConsensusConfig.Timing(Duration.ofMillis(1000), Duration.ofMillis(100)),
                        quotaBytes,
                        false,
                        snapshotCount,
                        WatchLimits.DEFAULT,
                        false,
                        TestNodes.DEFAULT_COMPACTION,
                        new NodeSettings.ReadReplicas(false, 0),
                        ResourceBudget.of(0),
                        ResourcePool.unlimited(),
                        InstantSource.system(),
                        "test"),
                eventLoops,
                TestNodes.noNetwork(),
                MemberDisk.REAL,
                TestNodes.NO_OBSERVERS);
        node.membership.publish(List.of()).get();
        return node;
    }

    @Test
    void published_member_appears_in_the_registry() throws Exception {
        try (Node node = start(1 << 30)) {
            assertThat(node.raft.hasLeader()).isTrue();
            assertThat(node.raft.leaderChanges()).isEqualTo(1);
            assertThat(node.state.registries.members().all())
                    .containsExactly(
                            Member.newBuilder().setName("m").setID(SELF.value()).build());
        }
    }

    @Test
    void snapshot_count_accumulates_across_restarts() throws Exception {
        long snapshotCount = 6;
        long applied = 0;
        while (applied < snapshotCount) {
            try (Node node = start(1 << 30, snapshotCount)) {
                long before = applied;
                applied = node.raft.status().appliedIndex();
                assertThat(applied - before).isLessThan(snapshotCount);
            }
        }
        try (Node node = start(1 << 30, snapshotCount)) {
            Polling.await().until(() -> node.raft.status().snapshotIndex() > 0);
        }
    }

    @Test
    void log_that_was_lost_is_not_replaced_by_an_empty_one() throws Exception {
        start(1 << 30).close();
        Path wal = directory.resolve("data").resolve("member/wal");
        Files.delete(wal.resolve("first"));
        assertThatThrownBy(() -> start(1 << 30))
                .isInstanceOf(UnusableFilesException.class)
                .hasMessageContaining("the file is missing, but there are segments");
        try (Stream<Path> files = Files.list(wal)) {
            for (Path file : files.toList()) {
                Files.delete(file);
            }
        }
        assertThatThrownBy(() -> start(1 << 30))
                .isInstanceOf(UnusableFilesException.class)
                .hasMessageContaining("the Raft log in " + wal + " is missing");
    }

    /** Returns the contents of a directory's files by name. */
    private static Map<String, byte[]> contents(Path directory) throws IOException {
        Map<String, byte[]> contents = new TreeMap<>();
        try (Stream<Path> files = Files.list(directory)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                contents.put(file.toFile().getName(), Files.readAllBytes(file));
            }
        }
        return contents;
    }

    private static void replace(Path directory, Map<String, byte[]> contents) throws IOException {
        for (String name : contents(directory).keySet()) {
            Files.delete(directory.resolve(name));
        }
        for (Map.Entry<String, byte[]> file : contents.entrySet()) {
            Files.write(directory.resolve(file.getKey()), file.getValue());
        }
    }

    @Test
    @Tag("full")
    void log_that_ends_before_the_store_is_rejected_and_left_unchanged() throws Exception {
        start(1 << 30).close();
        Path data = directory.resolve("data");
        Path wal = data.resolve("member/wal");
        Map<String, byte[]> older = contents(wal);
        long applied;
        try (Node node = start(1 << 30)) {
            applied = node.state.store.appliedIndex();
        }
        Map<String, byte[]> newer = contents(wal);
        Map<String, byte[]> vote = contents(data.resolve("member/snap"));

        replace(wal, older);
        assertThatThrownBy(() -> start(1 << 30))
                .isInstanceOf(UnusableFilesException.class)
                .hasMessageMatching("cannot open the Raft log: the Raft log in " + Pattern.quote(wal.toString())
                        + " ends at entry \\d+, but the store in "
                        + Pattern.quote(data.resolve("member/store").toString()) + " has applied entry " + applied
                        + "\\..*member remove.*");
        assertThat(contents(wal)).containsExactlyEntriesOf(older);
        assertThat(contents(data.resolve("member/snap"))).containsExactlyEntriesOf(vote);

        replace(wal, newer);
        start(1 << 30).close();
    }

    @Test
    void log_of_another_cluster_is_rejected() throws Exception {
        start(1 << 30).close();
        Path data = directory.resolve("data/member");
        Path original = directory.resolve("original");
        Files.move(data, original);
        start(new MemberId(6)).close();
        start(new MemberId(6)).close(); // so that this log does not end before our store does
        for (String part : List.of("wal", "snap")) {
            Files.move(original.resolve(part), directory.resolve(part));
            Files.move(data.resolve(part), original.resolve(part));
        }
        Files.move(data, directory.resolve("theirs"));
        Files.move(original, data);
        for (String part : List.of("wal", "snap")) {
            Files.copy(
                    directory.resolve(part, "owner"), data.resolve(part, "owner"), StandardCopyOption.REPLACE_EXISTING);
        }
        assertThatThrownBy(() -> start(1 << 30))
                .isInstanceOf(UnusableFilesException.class)
                .hasMessage("cannot open the Raft log: the Raft log in " + data.resolve("wal")
                        + " belongs to a different cluster than the store in " + data.resolve("store"));
    }

    /** A list of event loops that throws when it is read. */
    private static final class FailingEventLoops extends AbstractList<EventLoop> {
        @Override
        public EventLoop get(int index) {
            throw new AssertionError("no such loop, on purpose");
        }

        @Override
        public int size() {
            return 1;
        }
    }

    @Test
    void failed_start_releases_threads_and_files_after_raft_has_started() throws Exception {
        assertThatThrownBy(() -> start(1 << 30, 10_000, new FailingEventLoops()))
                .isInstanceOf(AssertionError.class)
                .hasMessage("no such loop, on purpose");
        ServerThreads.awaitExitExceptEventLoops();
        try (Node node = start(1 << 30)) {
            assertThat(node.raft.hasLeader()).isTrue();
        }
    }

    @Test
    void read_barrier_fails_after_close() throws Exception {
        Node node = start(1 << 30);
        node.close();
        List<@Nullable ApiError> errors = new ArrayList<>();
        node.replication.reads.barrier().await(Runnable::run, errors::add);
        assertThat(errors).containsExactly(ApiError.STOPPED);
    }

    @Test
    void exceeded_quota_rejects_the_write_and_raises_the_alarm() throws Exception {
        try (Node node = start(1)) {
            CompletableFuture<@Nullable ApiError> error = new CompletableFuture<>();
            assertThat(node.replication.quota.requestSpace(0)).isNull();
            assertThat(Objects.requireNonNull(node.replication.quota.requestSpace(1))
                            .tryComplete(Runnable::run, error::complete))
                    .isTrue();
            assertThat(error.get()).isEqualTo(ApiError.NO_SPACE);
            assertThat(node.state.registries.alarms().all().iterator().next().getMemberID())
                    .isEqualTo(SELF.value());
        }
    }
}
