/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.peer.PeerChannel;
import dev.nightjar.peer.PeerException;
import dev.nightjar.peer.PeerNetwork;
import dev.nightjar.replication.testing.TestStore;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandCodec;
import dev.nightjar.state.apply.CommandCodec.EntryOrigin;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.state.lease.LeaseTable;
import dev.nightjar.state.lease.Lessor;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs three members on a {@link LogModel} and a lossy network. */
final class ProposalRouterTest {
    /** A PutRequest of three bytes, with the key "k". */
    private static final byte[] PUT = {0x0a, 1, 'k'};

    private static final int SEEDS = 1000;
    private static final int STEPS = 400;
    private static final Duration TIMEOUT = Duration.ofSeconds(7);
    private static final Result DONE = new Result.Put(2, null);

    private static final int COUNT_OFFSET = 1 + 2 * Long.BYTES;

    @AutoClose
    private final MvccStore store;

    private final List<Runnable> deferred = new ArrayList<>();
    private final List<Member> members = new ArrayList<>();
    private Random random = new Random(0);

    private int lossPercent;

    private long nowNanos;
    private final List<PeerChannel> channels = new ArrayList<>();

    ProposalRouterTest(@TempDir Path directory) throws IOException {
        store = TestStore.open(directory);
    }

    /** One member, from its batcher to its applied entries. */
    private final class Member implements PeerNetwork {
        final LogModel.Member log;
        final ManualEventLoop loop = new ManualEventLoop();
        final PendingProposals proposals;
        final ProposalRouter router;
        final ProposalBatcher batcher;
        final List<EntryOrigin> applied = new ArrayList<>();
        final List<Result> outcomes = new ArrayList<>();
        long connectedSince = 1;

        Member(LogModel.Member log) {
            this.log = log;
            proposals = new PendingProposals(log.id(), 0, new ResponseBudget(0));
            router = new ProposalRouter(
                    proposals,
                    log,
                    new LeaderAppender(log, new Lessor(store, new LeaseTable()), ManualProposer.clock(), deferred::add),
                    this,
                    () -> nowNanos,
                    TIMEOUT);
            batcher = new ProposalBatcher(
                    proposals,
                    router::propose,
                    () -> nowNanos,
                    new ManualScheduler(),
                    new FakeSpaceGuard(),
                    Long.MAX_VALUE,
                    TIMEOUT);
        }

        void write() {
            write(CommandType.PUT);
        }

        void write(CommandType type) {
            batcher.submit(PendingWrite.of(type, type == CommandType.PUT ? PUT : new byte[0], loop, outcomes::add));
            loop.run();
        }

        void apply() {
            log.apply((command, proposal) -> {
                applied.add(CommandCodec.originOf(command));
                Consumer<Result> results = proposals.claim(command, proposal);
                if (results != null) {
                    int commands = command.getInt(command.position() + COUNT_OFFSET);
                    Collections.nCopies(commands, DONE).forEach(results);
                    proposals.dispatchResults();
                    proposals.releaseClaimed();
                }
            });
        }

        @Override
        public CompletableFuture<ByteBuffer> send(
                MemberId target, PeerChannel channel, ByteBuffer request, Duration timeout) {
            CompletableFuture<ByteBuffer> response = new CompletableFuture<>();
            deferred.add(() -> {
                channels.add(channel);
                if (isLost()) {
                    fail(response, random.nextBoolean() ? PeerException.Reason.UNREACHABLE : PeerException.Reason.LOST);
                    return;
                }
                var _ = members.get((int) target.value() - 1)
                        .router
                        .onForwarded(log.id(), request, channel == PeerChannel.URGENT)
                        .thenAccept(bytes -> deferred.add(() -> {
                            if (isLost()) {
                                fail(response, PeerException.Reason.LOST);
                            } else {
                                response.complete(bytes);
                            }
                        }));
            });
            return response;
        }

        @Override
        public void serve(PeerChannel channel, PeerHandler handler) {}

        @Override
        public long connectedSinceNanos(MemberId member) {
            return connectedSince;
        }

        @Override
        public void close() {}
    }

    private boolean isLost() {
        return random.nextInt(100) < lossPercent;
    }

    private static void fail(CompletableFuture<ByteBuffer> response, PeerException.Reason reason) {
        response.completeExceptionally(new PeerException(reason, "on purpose", null));
    }

    private void reset(long seed) {
        random = new Random(seed);
        deferred.clear();
        members.clear();
        LogModel log = new LogModel(deferred::add);
        for (int i = 0; i < LogModel.SIZE; i++) {
            members.add(new Member(log.member(i)));
        }
    }

    private Member randomMember() {
        return members.get(random.nextInt(members.size()));
    }

    /** Runs one deferred message or callback, chosen at random. */
    private void deliverOne() {
        if (!deferred.isEmpty()) {
            deferred.remove(random.nextInt(deferred.size())).run();
        }
    }

    private void step() {
        switch (random.nextInt(40)) {
            case 0 -> randomMember().log.campaign(randomMember().log);
            case 1, 2, 3, 4, 5 -> {
                nowNanos += Duration.ofMillis(random.nextInt(5)).toNanos(); // so that entries are pipelined
                randomMember().write(random.nextBoolean() ? CommandType.PUT : CommandType.ALARM);
            }
            case 6, 7, 8, 9 -> randomMember().router.retryPending();
            case 10, 11, 12, 13, 14, 15, 16, 17, 18, 19 -> deliverOne();
            case 20, 21, 22, 23, 24, 25, 26, 27, 28, 29 ->
                randomMember().log.replicate(randomMember().log, random.nextInt(4));
            default -> randomMember().apply();
        }
    }

    /** Runs the cluster under one leader and without losses until it is idle. */
    private void settle(Member leader) {
        lossPercent = 0;
        for (int i = 0; i < 40; i++) {
            while (!deferred.isEmpty()) {
                deliverOne();
            }
            for (Member member : members) {
                leader.log.replicate(member.log, Integer.MAX_VALUE);
            }
            for (Member member : members) {
                for (int j = 0; j < STEPS; j++) {
                    member.apply();
                }
                member.router.retryPending();
                member.loop.run();
            }
        }
    }

    private Member elect() {
        for (Member candidate : members) {
            for (Member voter : members) {
                candidate.log.campaign(voter.log);
                candidate.log.replicate(voter.log, Integer.MAX_VALUE);
                candidate.apply();
            }
            while (candidate.log.status().appliedIndex()
                    < candidate.log.status().committedIndex()) {
                candidate.apply();
            }
            if (candidate.log.status().isLeader()) {
                return candidate;
            }
        }
        throw new AssertionError("no member can be elected");
    }

    @Test
    @Tag("full")
    void every_write_is_applied_exactly_once_despite_elections_and_message_loss() {
        for (long seed = 0; seed < SEEDS; seed++) {
            reset(seed);
            lossPercent = random.nextInt(30);
            for (int i = 0; i < STEPS; i++) {
                step();
            }
            settle(elect());
            List<EntryOrigin> applied = members.getFirst().applied;
            assertThat(applied).as("seed %d", seed).hasSameSizeAs(new HashSet<>(applied));
            for (Member member : members) {
                assertThat(member.applied).as("seed %d", seed).isEqualTo(applied);
                assertThat(member.outcomes).as("seed %d", seed).allMatch(DONE::equals);
                assertThat(member.batcher.pendingWrites()).as("seed %d", seed).isZero();
                assertThat(member.proposals.batches()).as("seed %d", seed).isEmpty();
            }
        }
    }

    private static Result failed(ApiError error) {
        return new Result.Failed(error);
    }

    private void expire(Member member) {
        nowNanos += TIMEOUT.toNanos() + 1;
        member.router.expire();
        member.loop.run();
    }

    @Test
    void write_waits_for_a_leader_until_it_times_out() {
        reset(1);
        Member member = members.getFirst();
        member.write();
        expire(member);
        assertThat(member.outcomes).containsExactly(failed(ApiError.TIMEOUT));
        member.write();
        settle(elect());
        assertThat(member.outcomes).containsExactly(failed(ApiError.TIMEOUT), DONE);
    }

    @Test
    void write_in_doubt_times_out_as_connection_lost_and_blocks_no_others() {
        reset(1);
        Member leader = elect();
        settle(leader);
        Member member = members.get(leader == members.getFirst() ? 1 : 0);
        lossPercent = 100;
        random = new Random() {
            @Override
            public boolean nextBoolean() {
                return false; // LOST rather than UNREACHABLE
            }
        };
        member.write();
        while (!deferred.isEmpty()) {
            deliverOne();
        }
        settle(leader);
        assertThat(member.outcomes).as("it is not resent").isEmpty();
        member.write();
        settle(leader);
        assertThat(member.outcomes).containsExactly(DONE);
        member.connectedSince = nowNanos + 1;
        expire(member);
        assertThat(member.outcomes).containsExactly(DONE, failed(ApiError.TIMEOUT_CONNECTION_LOST));
        assertThat(member.batcher.pendingWrites()).isZero();
    }

    @Test
    void urgent_entry_uses_the_urgent_channel() {
        reset(1);
        Member leader = elect();
        settle(leader);
        Member member = members.get(leader == members.getFirst() ? 1 : 0);
        member.write(CommandType.ALARM);
        settle(leader);
        assertThat(channels).containsExactly(PeerChannel.URGENT);
        assertThat(member.outcomes).containsExactly(DONE);
    }

    @Test
    void close_fails_pending_and_future_writes() {
        reset(1);
        Member member = members.getFirst();
        member.write();
        member.router.close();
        member.write();
        member.loop.run();
        assertThat(member.outcomes).containsExactly(failed(ApiError.STOPPED), failed(ApiError.STOPPED));
    }

    /** Returns an entry of member 2 with one put. */
    private static ByteBuffer entry() {
        ByteBuffer entry =
                ByteBuffer.allocate(CommandCodec.ENTRY_HEADER_BYTES + CommandCodec.encodedSize(Caller.ANONYMOUS, PUT));
        CommandCodec.writeEntryHeader(entry, new EntryOrigin(2, 1), 1);
        CommandCodec.writeCommand(entry, CommandType.PUT, Caller.ANONYMOUS, PUT);
        return entry.flip();
    }

    private CompletableFuture<ByteBuffer> forward(long from, ByteBuffer entry) {
        return members.getFirst().router.onForwarded(new MemberId(from), ProposalRouter.encodeRequest(1, entry), false);
    }

    @Test
    void forwarded_entry_of_a_third_member_is_rejected() {
        reset(1);
        assertThat(forward(2, entry())).isNotCompletedExceptionally();
        assertThat(forward(3, entry())).isCompletedExceptionally();
    }

    @Test
    void malformed_forwarded_entry_is_rejected() {
        reset(1);
        int type = CommandCodec.ENTRY_HEADER_BYTES;
        assertThat(forward(2, entry().put(type, (byte) 127)))
                .as("unknown command type")
                .isCompletedExceptionally();
        assertThat(forward(2, entry().putInt(type + 1, 4)))
                .as("a body too long")
                .isCompletedExceptionally();
        assertThat(forward(2, entry().putInt(type + 1, 2)))
                .as("a body too short")
                .isCompletedExceptionally();
        assertThat(forward(2, entry().putInt(COUNT_OFFSET, 2)))
                .as("a command missing")
                .isCompletedExceptionally();
        assertThat(forward(2, entry().limit(type))).as("truncated").isCompletedExceptionally();
    }
}
