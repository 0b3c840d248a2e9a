/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteResponse;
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
}
