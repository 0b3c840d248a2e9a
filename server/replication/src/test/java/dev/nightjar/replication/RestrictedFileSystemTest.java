/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.bootstrap.datadir.MemberDisk;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.ForwardingFileSystem;
import dev.nightjar.fs.testing.WindowsRules;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.replication.proposal.PendingWrite;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Result;
import io.netty.channel.EventLoop;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A cluster on volumes that allow less than POSIX does. */
@Timeout(300)
@Tag("platform")
@Tag("full")
final class RestrictedFileSystemTest {
    /** Refuses hard links, as SMB does. */
    private static final MemberDisk NO_LINKS =
            ThreeNodeCluster.disk(spaceReclaimer -> new ForwardingFileSystem(FileSystem.real(spaceReclaimer)) {
                @Override
                public void link(Path link, Path existing) throws IOException {
                    throw new FileSystemException(link.toString(), existing.toString(), "Operation not supported");
                }
            });

    @TempDir
    Path directory;

    private static void put(ThreeNodeCluster cluster, MemberId member, String key) {
        byte[] request = PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .build()
                .toByteArray();
        submit(cluster, member, CommandType.PUT, request);
    }

    /** Retries the write, which fails if the leader changes. */
    private static void submit(ThreeNodeCluster cluster, MemberId member, CommandType type, byte[] request) {
        ThreeNodeCluster.await(() -> {
            CompletableFuture<Result> result = new CompletableFuture<>();
            EventLoop loop = cluster.loop(member);
            loop.execute(() -> cluster.node(member)
                    .replication
                    .writes
                    .submit(PendingWrite.of(type, request, loop, result::complete)));
            return !(result.join() instanceof Result.Failed);
        });
    }

    /** Writes a key and takes a Raft snapshot, which truncates the log up to the previous one. */
    private static void putAndSnapshot(ThreeNodeCluster cluster, MemberId member, String key) {
        Node node = cluster.node(member);
        put(cluster, member, key);
        long before = node.raft.status().snapshotIndex();
        ThreeNodeCluster.await(() -> {
            CompletableFuture<@Nullable Exception> defragmented = new CompletableFuture<>();
            node.maintenance.defragmenter.defragment(defragmented::complete);
            assertThat(defragmented.join()).isNull();
            return node.raft.status().snapshotIndex() > before;
        });
    }

    @Test
    void snapshots_are_saved_sent_and_installed_next_to_foreign_files() throws Exception {
        try (ThreeNodeCluster cluster = new ThreeNodeCluster(directory, NO_LINKS)) {
            MemberId leader = cluster.awaitLeader(null);
            List<MemberId> others = new ArrayList<>(ThreeNodeCluster.ALL);
            MemberId lagging = others.remove(others.getFirst().equals(leader) ? 1 : 0);
            cluster.stop(lagging);
            Path store = directory.resolve(lagging.toString()).resolve("member/store");
            Path foreign = Files.createDirectories(store.resolve("data-00000001/.snapshot/hourly.0"));
            for (int i = 0; i < 3; i++) {
                for (MemberId member : others) {
                    putAndSnapshot(cluster, member, "key-" + i);
                }
            }

            cluster.start(lagging);
            put(cluster, lagging, "last");
            cluster.stop(lagging);
            cluster.start(lagging);
            put(cluster, lagging, "last");

            assertThat(cluster.contents(lagging)).hasSize(4).isEqualTo(cluster.contents(leader));
            assertThat(store.resolve("format")).content().doesNotContain("data-00000001");
            assertThat(foreign).exists();
        }
    }

    @Test
    void cluster_compacts_catches_up_restarts_and_cleans_up_under_windows_rules() throws Exception {
        WindowsRules rules = new WindowsRules();
        MemberDisk windows = ThreeNodeCluster.disk(spaceReclaimer -> rules.enforceOn(FileSystem.real(spaceReclaimer)));
        Path root = directory.resolve("my data");
        try (ThreeNodeCluster cluster = new ThreeNodeCluster(root, windows)) {
            MemberId leader = cluster.awaitLeader(null);
            List<MemberId> others = new ArrayList<>(ThreeNodeCluster.ALL);
            MemberId lagging = others.remove(others.getFirst().equals(leader) ? 1 : 0);
            cluster.stop(lagging);
            for (int i = 0; i < 4; i++) {
                put(cluster, leader, "key");
                CompactionRequest compaction = CompactionRequest.newBuilder()
                        .setRevision(cluster.node(leader).state.store.publishedRevision())
                        .build();
                submit(cluster, leader, CommandType.COMPACTION, compaction.toByteArray());
                for (MemberId member : others) {
                    putAndSnapshot(cluster, member, "key");
                }
            }
            cluster.start(lagging);
            put(cluster, lagging, "caught up");
            ThreeNodeCluster.ALL.forEach(cluster::stop);

            assertThat(root.resolve(lagging + "/member/store/data-00000001")).doesNotExist();
            try (Stream<Path> segments = Files.list(root.resolve(leader + "/member/store/data-00000001"))) {
                assertThat(segments)
                        .as("each of eight snapshots started a segment")
                        .hasSizeLessThan(8);
            }
            for (MemberId member : ThreeNodeCluster.ALL) {
                cluster.start(member);
            }
            put(cluster, lagging, "restarted");
            assertThat(cluster.contents(lagging)).hasSize(3).isEqualTo(cluster.contents(leader));
        }
        assertThat(rules.violations()).isEmpty();
    }
}
