/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.persistence;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileResponse;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotMetaTable;
import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport;
import dev.nightjar.consensus.jraft.rpc.PeerMessages;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class RemoteSnapshotTest {
    private static final int LARGE = PeerMessages.MAX_CHUNK_BYTES + 1;

    @TempDir
    Path directory;

    private Path file(String name, int bytes) throws IOException {
        return Files.write(directory.resolve(name), new byte[bytes]);
    }

    private static UUID idOf(String uri, String name, Path file) throws IOException {
        LocalSnapshotMetaTable table = new LocalSnapshotMetaTable(new RaftOptions());
        table.addFile(name, SnapshotFiles.describe(file, SnapshotMeta.getDefaultInstance()));
        return new RemoteSnapshot(Transport.none(), uri, System::nanoTime)
                .files(table)
                .getFirst()
                .id();
    }

    @Test
    void file_id_is_stable_only_for_hard_links_on_the_same_leader() throws IOException {
        Path file = file("first", LARGE);
        assertThat(idOf("remote://m1:1/7", "a", file))
                .isEqualTo(idOf("remote://m1:1/8", "a", Files.createLink(directory.resolve("link"), file)))
                .isNotEqualTo(idOf("remote://m1:1/8", "a", file("second", LARGE)))
                .isNotEqualTo(idOf("remote://m2:1/7", "a", file));
    }

    @Test
    void metadata_without_a_checksum_is_damaged() throws IOException {
        SnapshotMeta meta = SnapshotMeta.newBuilder()
                .setLastIncludedIndex(7)
                .setLastIncludedTerm(2)
                .build();
        var described = SnapshotFiles.describe(file("a", 10), meta);
        LocalSnapshotMetaTable table = new LocalSnapshotMetaTable(new RaftOptions());
        table.setMeta(meta);
        table.addFile("a", described);
        assertThat(SnapshotFiles.matchesChecksum(table)).isTrue();

        table.addFile(
                "b",
                described.toBuilder()
                        .setUnknownFields(UnknownFieldSet.getDefaultInstance())
                        .build());
        assertThat(SnapshotFiles.matchesChecksum(table)).isFalse();
    }

    /** Responds to each request after 100 ms with one byte, the number of the chunk. */
    private static final class DistantLeader implements Transport {
        final List<Long> requestedChunks = new ArrayList<>();

        @Override
        public void start(Receiver receiver) {}

        @Override
        public CompletableFuture<ByteBuffer> send(
                MemberId target, Channel channel, ByteBuffer request, Duration timeout) {
            try {
                long chunk = ((GetFileRequest) PeerMessages.decode(request)).getOffset() / PeerMessages.MAX_CHUNK_BYTES;
                requestedChunks.add(chunk);
                GetFileResponse response = GetFileResponse.newBuilder()
                        .setEof(false)
                        .setData(ByteString.copyFrom(new byte[] {(byte) chunk}))
                        .build();
                return new CompletableFuture<ByteBuffer>()
                        .completeOnTimeout(PeerMessages.encode(response), 100, TimeUnit.MILLISECONDS);
            } catch (IOException e) {
                return CompletableFuture.failedFuture(e);
            }
        }

        @Override
        public void close() {}
    }

    @Test
    void chunks_are_requested_ahead_from_a_distant_leader_and_only_once() throws IOException {
        int chunks = 10;
        LocalSnapshotMetaTable table = new LocalSnapshotMetaTable(new RaftOptions());
        Path file = file("large", chunks * PeerMessages.MAX_CHUNK_BYTES);
        table.addFile("a", SnapshotFiles.describe(file, SnapshotMeta.getDefaultInstance()));
        DistantLeader leader = new DistantLeader();
        RemoteSnapshot snapshot = new RemoteSnapshot(leader, "remote://m1:1/7", System::nanoTime);
        assertThat(snapshot.files(table)).hasSize(1);
        for (int i = 0; i < chunks; i++) {
            assertThat(snapshot.read("a", (long) i * PeerMessages.MAX_CHUNK_BYTES)
                            .get())
                    .isEqualTo((byte) i);
            assertThat(leader.requestedChunks).hasSize(Math.min(chunks, i + 1 + 8));
        }
        assertThat(leader.requestedChunks).doesNotHaveDuplicates();
    }

    @Test
    void small_file_gets_a_new_id_in_each_snapshot() throws IOException {
        Path file = file("small", 10);
        assertThat(idOf("remote://m1:1/7", "a", file)).isNotEqualTo(idOf("remote://m1:1/8", "a", file));
    }

    @ParameterizedTest
    @ValueSource(strings = {"../vote", "a/../../vote", "/vote"})
    void path_traversal_is_rejected(String name) {
        assertThatThrownBy(() -> idOf("remote://m1:1/7", name, file("any", 1)))
                .hasMessageContaining("invalid snapshot file");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "remote://host:1/7", "remote://m1:1/9999999999999999999"})
    void malformed_uri_is_rejected(String uri) {
        assertThatThrownBy(() -> new RemoteSnapshot(Transport.none(), uri, System::nanoTime))
                .isInstanceOf(IllegalArgumentException.class);
    }
}
