/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.ErrorResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteResponse;
import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.RecordingStateMachine;
import dev.nightjar.consensus.Transport;
import dev.nightjar.consensus.jraft.rpc.PeerIds;
import dev.nightjar.consensus.jraft.rpc.PeerMessages;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class JraftNodeTest {
    private static final MemberId SELF = new MemberId(1);
    private static final MemberId SILENT = new MemberId(2);
    private static final MemberId NEW = new MemberId(3);

    /** Exposes the receiver and fails all sends, so that no leader is elected. */
    private static final class InboundOnlyTransport implements Transport {
        private final CompletableFuture<Receiver> receiver = new CompletableFuture<>();

        @Override
        public void start(Receiver newReceiver) {
            receiver.complete(newReceiver);
        }

        @Override
        public CompletableFuture<ByteBuffer> send(
                MemberId target, Channel channel, ByteBuffer request, Duration timeout) {
            return Transport.none().send(target, channel, request, timeout);
        }

        @Override
        public void close() {}
    }

    private static boolean isGranted(InboundOnlyTransport transport, MemberId candidate) throws Exception {
        RequestVoteRequest request = RequestVoteRequest.newBuilder()
                .setGroupId("g")
                .setServerId(PeerIds.peerOf(candidate).toString())
                .setPeerId(PeerIds.peerOf(SELF).toString())
                .setTerm(100)
                .setLastLogIndex(100)
                .setLastLogTerm(100)
                .setPreVote(true)
                .build();
        ByteBuffer response = transport
                .receiver
                .join()
                .receive(candidate, Transport.Channel.CONTROL, PeerMessages.encode(request))
                .get(60, TimeUnit.SECONDS);
        return ((RequestVoteResponse) PeerMessages.decode(response)).getGranted();
    }

    @Test
    void prevote_is_granted_to_a_candidate_outside_the_configuration(@TempDir Path directory) throws Exception {
        assertGrantsPreVotes(directory, List.of(SELF, SILENT));
    }

    @Test
    void member_without_a_configuration_grants_prevotes(@TempDir Path directory) throws Exception {
        assertGrantsPreVotes(directory, List.of());
    }

    private static void assertGrantsPreVotes(Path directory, List<MemberId> voters) throws Exception {
        ConsensusConfig config =
                ConsensusConfig.of(SELF, voters, directory.resolve("wal"), directory.resolve("snap"), System::nanoTime);
        InboundOnlyTransport transport = new InboundOnlyTransport();
        try (Consensus _ = JraftConsensus.start(config, new RecordingStateMachine(), transport)) {
            assertThat(isGranted(transport, SILENT)).isTrue();
            assertThat(isGranted(transport, NEW)).isTrue();
        }
    }

    private static Message receive(InboundOnlyTransport transport, Message request) throws Exception {
        return PeerMessages.decode(transport
                .receiver
                .join()
                .receive(SILENT, Transport.Channel.LOG, PeerMessages.encode(request))
                .get(60, TimeUnit.SECONDS));
    }

    /** Returns a request with a committed command that follows the given index, which is in the same term. */
    private static AppendEntriesRequest appendAfter(long index, long term) {
        return AppendEntriesRequest.newBuilder()
                .setGroupId("g")
                .setServerId(PeerIds.peerOf(SILENT).toString())
                .setPeerId(PeerIds.peerOf(SELF).toString())
                .setTerm(term)
                .setPrevLogIndex(index)
                .setPrevLogTerm(term)
                .setCommittedIndex(index + 1)
                .addEntries(EntryMeta.newBuilder()
                        .setTerm(term)
                        .setType(EntryType.ENTRY_TYPE_DATA)
                        .setDataLen(1))
                .setData(ByteString.copyFromUtf8("x"))
                .build();
    }

    /** Starts a follower with a snapshot at index 1 and term 1. */
    private static Consensus startFollower(Path directory, RecordingStateMachine machine, Transport transport)
            throws Exception {
        ConsensusConfig config = ConsensusConfig.of(
                SELF, List.of(SELF, SILENT), directory.resolve("wal"), directory.resolve("snap"), System::nanoTime);
        RaftFiles.bootstrap(
                config,
                RaftFiles.Origin.FIRST,
                0,
                snapshot -> machine.saveSnapshot(snapshot).join());
        return JraftConsensus.start(config, machine, transport);
    }

    @Test
    void follower_accepts_entries_and_snapshots_that_precede_its_own_snapshot(@TempDir Path directory)
            throws Exception {
        InboundOnlyTransport transport = new InboundOnlyTransport();
        RecordingStateMachine machine = new RecordingStateMachine();
        try (Consensus follower = startFollower(directory, machine, transport)) {
            for (int index = 1; index <= 3; index++) {
                var _ = receive(transport, appendAfter(index, 1));
                machine.awaitCommands(index);
                follower.snapshot().get(60, TimeUnit.SECONDS);
            }
            AppendEntriesRequest append = appendAfter(1, 1);
            InstallSnapshotRequest install = InstallSnapshotRequest.newBuilder()
                    .setGroupId("g")
                    .setServerId(append.getServerId())
                    .setPeerId(append.getPeerId())
                    .setTerm(1)
                    .setMeta(SnapshotMeta.newBuilder().setLastIncludedIndex(2).setLastIncludedTerm(1))
                    .setUri("remote://" + append.getServerId() + "/1")
                    .build();

            assertThat(receive(transport, append))
                    .matches(response -> response instanceof AppendEntriesResponse result && result.getSuccess());
            assertThat(receive(transport, install))
                    .matches(response -> response instanceof InstallSnapshotResponse result && result.getSuccess());
        }
    }

    @Test
    void follower_stops_if_a_request_conflicts_with_its_applied_state(@TempDir Path directory) throws Exception {
        InboundOnlyTransport transport = new InboundOnlyTransport();
        RecordingStateMachine machine = new RecordingStateMachine() {
            @Override
            public Applied lastApplied() {
                return new Applied(1, 1);
            }
        };
        try (Consensus _ = startFollower(directory, machine, transport)) {
            assertThat(receive(transport, appendAfter(1, 2))).isInstanceOf(ErrorResponse.class);
            machine.awaitFailure();
            assertThat(machine.failure()).hasMessageContaining("different histories");
        }
    }
}
