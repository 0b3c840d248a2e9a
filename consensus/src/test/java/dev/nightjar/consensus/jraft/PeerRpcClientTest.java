/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.rpc.InvokeCallback;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.google.protobuf.Message;
import dev.nightjar.common.SerialExecutor;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class PeerRpcClientTest {
    private static final MemberId FOLLOWER = new MemberId(2);

    @TempDir
    Path directory;

    /** What has not been answered yet, in order. */
    private final Queue<CompletableFuture<ByteBuffer>> unanswered = new ArrayDeque<>();

    /** Tasks that wait for a thread of the engine's. */
    private final Queue<Runnable> waiting = new ArrayDeque<>();

    private final List<String> told = new ArrayList<>();
    private final SerialExecutor executor = new SerialExecutor(waiting::add, 10);
    private final PeerRpcClient client = new PeerRpcClient();

    @BeforeEach
    void init() {
        ConsensusConfig config = ConsensusConfig.of(
                new MemberId(1), List.of(), directory.resolve("wal"), directory.resolve("snap"), System::nanoTime);
        assertThat(client.init(new MemberOptions(config, new Network(), new CommitNews((_, _) -> {}, () -> {}))))
                .isTrue();
    }

    private void send(Message request) {
        client.invokeAsync(PeerIds.peerOf(FOLLOWER).getEndpoint(), request, null, new Callback(), 1000);
    }

    private void answer(boolean success) {
        unanswered
                .remove()
                .complete(PeerMessages.encode(AppendEntriesResponse.newBuilder()
                        .setTerm(1)
                        .setSuccess(success)
                        .build()));
    }

    @Test
    void the_engine_takes_the_answer_of_a_follower_that_keeps_up_at_once() {
        send(append());
        answer(true);
        assertThat(told).containsExactly("true");
    }

    @Test
    void what_may_take_long_is_done_on_another_thread() {
        send(append());
        send(append());
        answer(true);
        assertThat(told).as("one that is behind").isEmpty();
        waiting.remove().run();
        assertThat(told).containsExactly("true");
        answer(false);
        assertThat(told).as("a refusal").hasSize(1);
        waiting.remove().run();
        assertThat(told).containsExactly("true", "false");
    }

    @Test
    void a_refusal_does_not_end_a_snapshot_that_has_begun_since() {
        send(append());
        send(InstallSnapshotRequest.newBuilder()
                .setGroupId("group")
                .setServerId("leader")
                .setPeerId("follower")
                .setTerm(1)
                .setMeta(SnapshotMeta.newBuilder().setLastIncludedIndex(5).setLastIncludedTerm(1))
                .setUri("uri")
                .build());
        answer(false);
        waiting.remove().run();
        assertThat(told).containsExactly("a snapshot is under way");
    }

    private static AppendEntriesRequest append() {
        return AppendEntriesRequest.newBuilder()
                .setGroupId("group")
                .setServerId("leader")
                .setPeerId("follower")
                .setTerm(1)
                .setPrevLogIndex(1)
                .setPrevLogTerm(1)
                .setCommittedIndex(1)
                .addEntries(EntryMeta.newBuilder().setTerm(1).setType(EntryType.ENTRY_TYPE_DATA))
                .build();
    }

    private final class Callback implements InvokeCallback {
        @Override
        public void complete(Object result, Throwable error) {
            told.add(
                    result instanceof AppendEntriesResponse response
                            ? String.valueOf(response.getSuccess())
                            : error.getMessage());
        }

        @Override
        public Executor executor() {
            return executor;
        }
    }

    private final class Network implements Transport {
        @Override
        public void start(Receiver receiver) {}

        @Override
        public CompletableFuture<ByteBuffer> send(MemberId target, Lane lane, ByteBuffer request, Duration timeout) {
            CompletableFuture<ByteBuffer> answer = new CompletableFuture<>();
            unanswered.add(answer);
            return answer;
        }

        @Override
        public void close() {}
    }
}
