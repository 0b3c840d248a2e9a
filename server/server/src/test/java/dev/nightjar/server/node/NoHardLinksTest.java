/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.common.fs.ForwardingFileSystem;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.Result;
import dev.nightjar.server.node.datadir.MemberDisk;
import dev.nightjar.server.node.proposal.PendingWrite;
import io.netty.channel.EventLoop;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A cluster on volumes that refuse hard links, as SMB does. */
@Timeout(300)
final class NoHardLinksTest {
    private static final MemberDisk NO_LINKS = new MemberDisk() {
        @Override
        public FileSystem log(Predicate<IOException> spaceReclaimer) {
            return store(spaceReclaimer);
        }

        @Override
        public FileSystem store(Predicate<IOException> spaceReclaimer) {
            return new ForwardingFileSystem(FileSystem.real(spaceReclaimer)) {
                @Override
                public void link(Path link, Path existing) throws IOException {
                    throw new FileSystemException(link.toString(), existing.toString(), "Operation not supported");
                }
            };
        }
    };

    @TempDir
    Path directory;

    /** Retries the put, which fails if the leader changes. */
    private static void put(ThreeNodeCluster cluster, MemberId member, String key) {
        byte[] request = PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .build()
                .toByteArray();
        ThreeNodeCluster.await(() -> {
            CompletableFuture<Result> result = new CompletableFuture<>();
            EventLoop loop = cluster.loop(member);
            loop.execute(() ->
                    cluster.node(member).submit(PendingWrite.of(CommandType.PUT, request, loop, result::complete)));
            return result.join() instanceof Result.Put;
        });
    }

    /** Writes a key and takes a Raft snapshot, which truncates the log up to the previous one. */
    private static void putAndSnapshot(ThreeNodeCluster cluster, MemberId member, String key) {
        Node node = cluster.node(member);
        put(cluster, member, key);
        long before = node.status().snapshotIndex();
        ThreeNodeCluster.await(() -> {
            CompletableFuture<@Nullable Exception> defragmented = new CompletableFuture<>();
            node.defragment(defragmented::complete);
            assertThat(defragmented.join()).isNull();
            return node.status().snapshotIndex() > before;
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
}
