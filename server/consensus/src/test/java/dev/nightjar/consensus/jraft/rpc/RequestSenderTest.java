/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.rpc.InvokeCallback;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.google.protobuf.Message;
import dev.nightjar.base.SerialExecutor;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.ForwardingFileSystem;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.junit.jupiter.api.Test;

final class RequestSenderTest {
    private static final MemberId FOLLOWER = new MemberId(2);

    /** The pending responses, oldest first. */
    private final Queue<CompletableFuture<ByteBuffer>> pendingResponses = new ArrayDeque<>();

    /** Tasks submitted to the executor that have not run yet. */
    private final Queue<Runnable> queuedTasks = new ArrayDeque<>();

    private final Queue<Runnable> loopTasks = new ArrayDeque<>();
    private final List<String> results = new ArrayList<>();
    private final SerialExecutor executor = new SerialExecutor(queuedTasks::add, 10);
    private final List<MemberId> learners = new ArrayList<>();
    private long nowNanos;
    private long snapshotIndex = 5;
    private long freeBytes = Long.MAX_VALUE;
    private final FileSystem disk = new ForwardingFileSystem(FileSystem.real()) {
        @Override
        public long usableBytes(Path directory) {
            return freeBytes;
        }
    };
    private final RequestSender sender = new RequestSender(
            new ConsensusConfig(
                    new MemberId(1),
                    List.of(),
                    Path.of("wal"),
                    Path.of("snap"),
                    ConsensusConfig.Timing.DEFAULT,
                    ConsensusConfig.Limits.DEFAULT,
                    true,
                    new ConsensusConfig.Environment(() -> nowNanos, LogObserver.NONE, disk)),
            new Network(),
            queuedTasks::add,
            loopTasks::add,
            () -> results.add("acknowledged"),
            _ -> true,
            () -> false,
            () -> learners,
            () -> snapshotIndex);

    private void send(Message request) {
        sender.invoke(FOLLOWER, request, new Callback(), 1000);
    }

    private void respond(boolean success) {
        pendingResponses
                .remove()
                .complete(PeerMessages.encode(AppendEntriesResponse.newBuilder()
                        .setTerm(1)
                        .setSuccess(success)
                        .build()));
    }

    @Test
    void responses_of_a_current_follower_are_handled_on_the_replication_loop_and_reported_once() {
        for (int i = 0; i < 2; i++) {
            send(append().toBuilder().setCommittedIndex(0).build());
            respond(true);
        }
        assertThat(results).isEmpty();

        while (!loopTasks.isEmpty()) {
            loopTasks.remove().run();
        }

        assertThat(results).containsExactly("true", "true", "acknowledged");
        assertThat(queuedTasks).isEmpty();
    }

    @Test
    void follower_that_has_fallen_behind_since_the_request_is_handled_by_a_worker() {
        send(append().toBuilder().setCommittedIndex(0).build());
        sender.invoke(
                new MemberId(9), append().toBuilder().setPrevLogIndex(1000).build(), new Callback(), 1000);

        respond(true);

        assertThat(loopTasks).isEmpty();
        assertThat(queuedTasks).hasSize(1);
    }

    @Test
    void heartbeat_response_does_not_wait_for_the_replication_loop() {
        send(append().toBuilder().setCommittedIndex(0).build());
        send(append().toBuilder()
                .clearEntries()
                .clearData()
                .setCommittedIndex(0)
                .build());
        respond(false);
        respond(true);

        queuedTasks.remove().run();

        assertThat(results).containsExactly("true");
    }

    @Test
    void response_of_a_lagging_follower_is_handled_by_a_worker() {
        send(append());
        respond(true);
        assertThat(results).isEmpty();
        queuedTasks.remove().run();
        assertThat(results).containsExactly("true");
    }

    @Test
    void stale_rejection_does_not_abort_a_snapshot_transfer() {
        send(append());
        send(installSnapshot());
        respond(false);
        queuedTasks.remove().run();
        assertThat(results).containsExactly("a snapshot transfer is in progress");
    }

    @Test
    void stalled_snapshot_transfer_fails_only_for_a_learner() {
        send(installSnapshot());
        heartbeatAfter(Duration.ofMinutes(2));
        assertThat(results).as("a voter").isEmpty();

        learners.add(FOLLOWER);
        sender.onSnapshotRead(FOLLOWER);
        heartbeatAfter(Duration.ofSeconds(59));
        assertThat(results).as("a learner that reads").isEmpty();
        assertThat(sender.progress().isAdvancing(FOLLOWER)).isTrue();

        heartbeatAfter(Duration.ofSeconds(2));
        assertThat(results).singleElement().asString().contains("the snapshot transfer has stalled");
        assertThat(sender.progress().isAdvancing(FOLLOWER)).isFalse();
    }

    @Test
    void transfer_of_an_outdated_snapshot_to_a_learner_fails_when_the_disk_is_nearly_full() {
        learners.add(FOLLOWER);
        send(installSnapshot());

        freeBytes = 0;
        heartbeatAfter(Duration.ZERO);
        assertThat(results).as("the latest snapshot").isEmpty();

        snapshotIndex++;
        freeBytes = RequestSender.MIN_FREE_BYTES;
        heartbeatAfter(Duration.ZERO);
        assertThat(results).as("enough space").isEmpty();

        freeBytes--;
        heartbeatAfter(Duration.ZERO);
        assertThat(results).singleElement().asString().contains("the disk is almost full");
    }

    @Test
    void follower_advances_only_while_it_acknowledges_new_entries() {
        send(append());
        respond(true);
        queuedTasks.remove().run();
        assertThat(sender.progress().isAdvancing(FOLLOWER)).isTrue();
        nowNanos += Duration.ofMinutes(2).toNanos();
        send(append());
        respond(true);
        queuedTasks.remove().run();
        assertThat(sender.progress().isAdvancing(FOLLOWER)).isFalse();
    }

    private void heartbeatAfter(Duration delay) {
        nowNanos += delay.toNanos();
        send(append().toBuilder().clearEntries().build());
        while (!queuedTasks.isEmpty()) {
            queuedTasks.remove().run();
        }
    }

    private static InstallSnapshotRequest installSnapshot() {
        return InstallSnapshotRequest.newBuilder()
                .setGroupId("group")
                .setServerId("leader")
                .setPeerId("follower")
                .setTerm(1)
                .setMeta(SnapshotMeta.newBuilder().setLastIncludedIndex(5).setLastIncludedTerm(1))
                .setUri("uri")
                .build();
    }

    private static AppendEntriesRequest append() {
        return AppendEntriesRequest.newBuilder()
                .setGroupId("group")
                .setServerId("leader")
                .setPeerId("follower")
                .setTerm(1)
                .setPrevLogIndex(1)
                .setPrevLogTerm(1)
                .setCommittedIndex(1000)
                .addEntries(EntryMeta.newBuilder().setTerm(1).setType(EntryType.ENTRY_TYPE_DATA))
                .build();
    }

    private final class Callback implements InvokeCallback {
        @Override
        public void complete(Object result, Throwable error) {
            results.add(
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
        public CompletableFuture<ByteBuffer> send(
                MemberId target, Channel channel, ByteBuffer request, Duration timeout) {
            CompletableFuture<ByteBuffer> response = new CompletableFuture<>();
            pendingResponses.add(response);
            return response;
        }

        @Override
        public void close() {}
    }
}
