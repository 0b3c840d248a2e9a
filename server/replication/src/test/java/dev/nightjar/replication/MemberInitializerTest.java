/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.bootstrap.datadir.DataDirectory;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.bootstrap.datadir.MemberDisk;
import dev.nightjar.bootstrap.datadir.MemberInitializer;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.config.ResourceBudget;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.memory.ResourcePool;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(120)
final class MemberInitializerTest {
    private static final Identity SELF = new Identity(7, new MemberId(1));

    /** A single member, which can become leader without a network. */
    private static final List<Member> MEMBERS = List.of(
            Member.newBuilder().setID(1).setName("a").addPeerURLs("http://a:1").build());

    @TempDir
    Path directory;

    private Path root() {
        return directory.resolve("data");
    }

    private void assertStarts(@Nullable Path log) throws Exception {
        try (EventLoops loops = EventLoops.create(1);
                Node node = Node.start(
                        new NodeSettings(
                                root(),
                                log,
                                new Identity(99, new MemberId(99)),
                                Member.newBuilder().setName("a").build(),
                                List.of(),
                                new ConsensusConfig.Timing(Duration.ofMillis(1000), Duration.ofMillis(100)),
                                1 << 30,
                                false,
                                10_000,
                                WatchLimits.DEFAULT,
                                false,
                                TestNodes.DEFAULT_COMPACTION,
                                new NodeSettings.ReadReplicas(false, 0),
                                ResourceBudget.of(0),
                                ResourcePool.unlimited(),
                                InstantSource.system(),
                                "test"),
                        loops.all(),
                        TestNodes.noNetwork(),
                        MemberDisk.REAL,
                        TestNodes.NO_OBSERVERS)) {
            assertThat(node.raft.identity()).isEqualTo(SELF);
            assertThat(node.state.registries.members().all()).containsAll(MEMBERS);
            node.membership.publish(List.of()).get();
            assertThat(node.state.registries.members().all()).isEqualTo(MEMBERS);
        }
    }

    @Test
    void bootstrapped_member_has_the_member_list_before_the_first_election() throws Exception {
        new MemberInitializer(root(), null, SELF, MEMBERS).bootstrap();

        assertThat(root().resolve("member", DataDirectory.BOOTSTRAP_MARKER)).doesNotExist();
        assertStarts(null);
        assertThatThrownBy(() -> new MemberInitializer(root(), null, SELF, MEMBERS).bootstrap())
                .isInstanceOf(UnusableFilesException.class)
                .hasMessageEndingWith("is already initialized");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void interrupted_bootstrap_starts_over(boolean logElsewhere) throws Exception {
        Path log = logElsewhere ? directory.resolve("log") : null;
        new MemberInitializer(root(), log, new Identity(5, new MemberId(5)), MEMBERS).bootstrap();
        Files.delete(root().resolve("member", DataDirectory.FORMAT_FILE));
        Files.createFile(root().resolve("member", DataDirectory.BOOTSTRAP_MARKER));
        Path foreign = Files.createFile((log == null ? root().resolve("member", "wal") : log).resolve(".gitkeep"));

        new MemberInitializer(root(), log, SELF, MEMBERS).bootstrap();

        assertStarts(log);
        assertThat(foreign).exists();
    }

    @Test
    void force_new_cluster_removes_the_other_members() throws Exception {
        List<Member> two = List.of(
                MEMBERS.getFirst(),
                Member.newBuilder()
                        .setID(2)
                        .setName("b")
                        .addPeerURLs("http://b:1")
                        .build());
        new MemberInitializer(root(), null, SELF, two).bootstrap();

        MemberInitializer.forceNewCluster(root(), null, 0, false, 0);
        MemberInitializer.forceNewCluster(root(), null, 0, false, 0);

        assertStarts(null);
    }

    @Test
    void bootstrap_rejects_an_interrupted_restore() throws Exception {
        Files.createDirectories(root().resolve("member", "store/data-00000001"));
        assertThatThrownBy(() -> new MemberInitializer(root(), null, SELF, MEMBERS).bootstrap())
                .isInstanceOf(UnusableFilesException.class)
                .hasMessageContaining("a restore into it was interrupted");
        assertThat(root().resolve("member", DataDirectory.BOOTSTRAP_MARKER)).doesNotExist();
    }
}
