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
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FairVoterTest {
    private static final MemberId SELF = new MemberId(1);
    private static final MemberId SILENT = new MemberId(2);
    private static final MemberId NEW = new MemberId(3);

    /** Nobody else can be reached, so there is no leader. */
    private static final class DoorOnly implements Transport {
        private final CompletableFuture<Receiver> receiver = new CompletableFuture<>();

        @Override
        public void start(Receiver newReceiver) {
            receiver.complete(newReceiver);
        }

        @Override
        public CompletableFuture<ByteBuffer> send(MemberId target, Lane lane, ByteBuffer request, Duration timeout) {
            return Transport.none().send(target, lane, request, timeout);
        }

        @Override
        public void close() {}
    }

    private static boolean isGranted(DoorOnly door, MemberId candidate) throws Exception {
        RequestVoteRequest question = RequestVoteRequest.newBuilder()
                .setGroupId("g")
                .setServerId(PeerIds.peerOf(candidate).toString())
                .setPeerId(PeerIds.peerOf(SELF).toString())
                .setTerm(100)
                .setLastLogIndex(100)
                .setLastLogTerm(100)
                .setPreVote(true)
                .build();
        ByteBuffer answer = door.receiver
                .join()
                .receive(candidate, Transport.Lane.CONTROL, PeerMessages.encode(question))
                .get(60, TimeUnit.SECONDS);
        return ((RequestVoteResponse) PeerMessages.decode(answer)).getGranted();
    }

    @Test
    void without_a_leader_a_voter_that_is_not_known_yet_may_be_elected(@TempDir Path directory) throws Exception {
        assertElects(directory, List.of(SELF, SILENT));
    }

    @Test
    void a_new_member_that_knows_nobody_yet_helps_to_elect_a_leader(@TempDir Path directory) throws Exception {
        assertElects(directory, List.of());
    }

    private static void assertElects(Path directory, List<MemberId> voters) throws Exception {
        ConsensusConfig config =
                ConsensusConfig.of(SELF, voters, directory.resolve("wal"), directory.resolve("snap"), System::nanoTime);
        DoorOnly door = new DoorOnly();
        try (Consensus _ = JraftConsensus.start(config, new RecordingStateMachine(), door)) {
            assertThat(isGranted(door, SILENT)).isTrue();
            assertThat(isGranted(door, NEW)).isTrue();
        }
    }
}
