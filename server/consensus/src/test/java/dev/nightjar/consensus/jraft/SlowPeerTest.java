/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteResponse;
import com.google.protobuf.Message;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.RecordingStateMachine;
import dev.nightjar.consensus.Transport;
import dev.nightjar.consensus.jraft.rpc.BarrierRpc;
import dev.nightjar.consensus.jraft.rpc.PeerIds;
import dev.nightjar.consensus.jraft.rpc.PeerMessages;
import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.ForwardingFileSystem;
import dev.nightjar.fs.testing.FaultyFileSystem;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** One real member among two scripted peers that respond late. */
@Timeout(180)
class SlowPeerTest {
    private static final MemberId SELF = new MemberId(2);
    private static final MemberId PEER = new MemberId(1);
    private static final MemberId OTHER = new MemberId(0xabcdef0123456789L);
    private static final Duration ELECTION = Duration.ofMillis(400);
    private static final Duration STABLE_ELECTION = Duration.ofSeconds(4);
    private static final Duration NEVER = Duration.ofMinutes(10);

    @TempDir
    Path directory;

    private final RecordingStateMachine machine = new RecordingStateMachine();
    private final BlockingQueue<Message> sent = new LinkedBlockingQueue<>();
    private FaultyFileSystem voteFiles = new FaultyFileSystem();
    private volatile Transport.@Nullable Receiver receiver;

    /** Returns a future that completes when the peer agrees to a request. */
    private volatile Function<Message, CompletableFuture<?>> script = _ -> new CompletableFuture<>();

    @Test
    void vote_takes_one_sync_and_survives_power_loss() throws Exception {
        try (Consensus _ = start(NEVER, voteFiles)) {
            assertThat(requestVote(PEER, 5, false)).isTrue();
            int steps = voteFiles.steps();
            assertThat(requestVote(OTHER, 6, false)).isTrue();
            assertThat(voteFiles.steps() - steps).as("one write and one sync").isEqualTo(2);
            assertThat(heartbeat(OTHER, 6)).isTrue();
            voteFiles = voteFiles.crashLosingWrites(false);
        }
        try (Consensus _ = start(NEVER, voteFiles)) {
            assertThat(requestVote(PEER, 6, false)).isFalse();
            assertThat(requestVote(OTHER, 6, false)).isTrue();
        }
    }

    @Test
    void term_of_an_accepted_leader_survives_power_loss() throws Exception {
        try (Consensus _ = start(NEVER, voteFiles)) {
            assertThat(heartbeat(PEER, 7)).isTrue();
            voteFiles = voteFiles.crashLosingWrites(false);
        }
        try (Consensus _ = start(NEVER, voteFiles)) {
            assertThat(heartbeat(OTHER, 6)).isFalse();
            assertThat(requestVote(OTHER, 7, false)).as("no vote was cast").isTrue();
        }
    }

    @Test
    @Tag("full")
    void member_is_elected_and_commits_although_responses_take_several_election_timeouts() throws Exception {
        script = _ -> after(ELECTION.multipliedBy(5).dividedBy(2));
        try (Consensus consensus = start(ELECTION, voteFiles)) {
            machine.awaitLeading();
            var write = RecordingStateMachine.propose(consensus, "command").applied();
            assertThat(consensus.readBarrier(NEVER).get()).isPositive();
            assertThat(write.get()).isPositive();
            assertThat(requestVote(PEER, 100, true))
                    .as("PreVote granted by the leader")
                    .isFalse();
        }
    }

    @Test
    void member_is_elected_although_its_vote_write_outlasts_the_election_timeout() throws Exception {
        script = _ -> after(Duration.ofMillis(50));
        FileSystem slow = new ForwardingFileSystem(voteFiles) {
            @Override
            public FileHandle open(Path path, OpenMode mode) throws IOException {
                var _ = after(ELECTION.multipliedBy(3)).join();
                return delegate.open(path, mode);
            }
        };
        try (Consensus _ = start(ELECTION, slow)) {
            machine.awaitLeading();
        }
    }

    @Test
    void heartbeat_is_retransmitted_while_its_response_is_overdue() throws Exception {
        script = request -> after(request instanceof RequestVoteRequest ? Duration.ZERO : NEVER);
        try (Consensus _ = start(STABLE_ELECTION, voteFiles)) {
            List<Message> requests = new ArrayList<>();
            do {
                requests.add(sent.take());
            } while (!(requests.getLast() instanceof AppendEntriesRequest)
                    || Collections.frequency(requests, requests.getLast()) < 3);
        }
    }

    @Test
    @Tag("full")
    void prevote_that_is_granted_after_a_leader_has_appeared_starts_no_election() throws Exception {
        CompletableFuture<Boolean> grant = new CompletableFuture<>();
        try (Consensus _ = start(STABLE_ELECTION, voteFiles)) {
            assertThat(heartbeat(PEER, 7)).isTrue();
            script = _ -> grant;
            var _ = awaitVoteRequest(PEER, 8);
            assertThat(heartbeat(PEER, 7)).isTrue();
            script = _ -> new CompletableFuture<>();
            sent.clear();

            grant.complete(true);

            assertThat(((RequestVoteRequest) sent.take()).getPreVote())
                    .as("the next request is a PreVote")
                    .isTrue();
        }
    }

    @Test
    @Tag("full")
    void member_lets_a_lower_id_go_first_when_their_prevotes_cross_but_not_forever() throws Exception {
        assertThat(preVotesUntilElection(PEER)).isGreaterThan(1);
    }

    @Test
    @Tag("full")
    void member_does_not_wait_for_a_higher_id_when_their_prevotes_cross() throws Exception {
        assertThat(preVotesUntilElection(OTHER)).isOne();
    }

    /** Returns how many PreVotes the member sends to a rival whose own PreVote always arrives before its grant. */
    private int preVotesUntilElection(MemberId rival) throws Exception {
        try (Consensus _ = start(STABLE_ELECTION, voteFiles)) {
            assertThat(heartbeat(rival, 7)).isTrue();
            int preVotes = 0;
            while (true) {
                CompletableFuture<Boolean> grant = new CompletableFuture<>();
                script = _ -> grant;
                if (!awaitVoteRequest(rival, 8).getPreVote()) {
                    return preVotes;
                }
                preVotes++;
                assertThat(requestVote(rival, 8, true)).isTrue();
                grant.complete(true);
            }
        }
    }

    private RequestVoteRequest awaitVoteRequest(MemberId voter, long term) throws InterruptedException {
        while (true) {
            if (sent.take() instanceof RequestVoteRequest vote
                    && vote.getTerm() == term
                    && vote.getPeerId().equals(PeerIds.peerOf(voter).toString())) {
                return vote;
            }
        }
    }

    private static CompletableFuture<?> after(Duration delay) {
        return new CompletableFuture<>().completeOnTimeout(true, delay.toNanos(), TimeUnit.NANOSECONDS);
    }

    private Consensus start(Duration electionTimeout, FileSystem vote) throws IOException {
        ConsensusConfig config = new ConsensusConfig(
                SELF,
                List.of(SELF, PEER, OTHER),
                directory.resolve("wal"),
                directory.resolve("snap"),
                new ConsensusConfig.Timing(electionTimeout, Duration.ofMillis(40)),
                ConsensusConfig.Limits.DEFAULT,
                true,
                new ConsensusConfig.Environment(System::nanoTime, LogObserver.NONE, FileSystem.real()));
        return JraftConsensus.start(MemberDisks.mount(config, new FaultyFileSystem(), vote), machine, new Peers());
    }

    private boolean requestVote(MemberId candidate, long term, boolean preVote) throws Exception {
        var request = RequestVoteRequest.newBuilder()
                .setGroupId("g")
                .setServerId(PeerIds.peerOf(candidate).toString())
                .setPeerId(PeerIds.peerOf(SELF).toString())
                .setTerm(term)
                .setLastLogIndex(100)
                .setLastLogTerm(term)
                .setPreVote(preVote);
        return ((RequestVoteResponse) call(candidate, request.build())).getGranted();
    }

    private boolean heartbeat(MemberId leader, long term) throws Exception {
        var request = AppendEntriesRequest.newBuilder()
                .setGroupId("g")
                .setServerId(PeerIds.peerOf(leader).toString())
                .setPeerId(PeerIds.peerOf(SELF).toString())
                .setTerm(term)
                .setPrevLogIndex(0)
                .setPrevLogTerm(0)
                .setCommittedIndex(0);
        return ((AppendEntriesResponse) call(leader, request.build())).getSuccess();
    }

    private Message call(MemberId from, Message request) throws Exception {
        return PeerMessages.decode(Objects.requireNonNull(receiver)
                .receive(from, Transport.Channel.CONTROL, PeerMessages.encode(request))
                .get());
    }

    private final class Peers implements Transport {
        @Override
        public void start(Receiver newReceiver) {
            receiver = newReceiver;
        }

        @Override
        public CompletableFuture<ByteBuffer> send(
                MemberId target, Channel channel, ByteBuffer bytes, Duration timeout) {
            if (BarrierRpc.isMessage(bytes)) {
                // Delayed like a heartbeat. A voter with the same term responds with the bytes of the request.
                return script.apply(AppendEntriesRequest.getDefaultInstance())
                        .thenApply(_ -> bytes)
                        .orTimeout(timeout.toNanos(), TimeUnit.NANOSECONDS);
            }
            try {
                Message request = PeerMessages.decode(bytes);
                CompletableFuture<?> agreed = script.apply(request);
                sent.add(request);
                return agreed.thenApply(_ -> PeerMessages.encode(agreement(request)))
                        .orTimeout(timeout.toNanos(), TimeUnit.NANOSECONDS);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        private static Message agreement(Message request) {
            return switch (request) {
                case RequestVoteRequest vote ->
                    RequestVoteResponse.newBuilder()
                            .setTerm(vote.getTerm() - (vote.getPreVote() ? 1 : 0))
                            .setGranted(true)
                            .build();
                case AppendEntriesRequest append ->
                    AppendEntriesResponse.newBuilder()
                            .setTerm(append.getTerm())
                            .setSuccess(true)
                            .build();
                default -> throw new IllegalArgumentException("not scripted: " + request);
            };
        }

        @Override
        public void close() {}
    }
}
