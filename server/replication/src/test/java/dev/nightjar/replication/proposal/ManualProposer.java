/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Proposal;
import dev.nightjar.mvcc.RevisionTimes;
import dev.nightjar.replication.TestNodes;
import dev.nightjar.replication.proposal.ProposalBatch.State;
import dev.nightjar.state.apply.CommandCodec.EntryOrigin;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Result;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Turns puts into log entries that a test then applies by hand. */
public final class ManualProposer {
    private final PendingProposals proposals;
    private final ManualEventLoop eventLoop;
    private final List<ProposalBatcher> batchers = new ArrayList<>();
    private final List<ProposalBatch> batches = new ArrayList<>();

    public ManualProposer(PendingProposals proposals, ManualEventLoop eventLoop) {
        this.proposals = proposals;
        this.eventLoop = eventLoop;
    }

    /** Returns an entry with one put, whose result goes to the callback. */
    public ByteBuffer propose(byte[] put, Consumer<Result> callback) {
        // A new batcher has nothing in flight, so it sends the entry at once.
        ProposalBatcher batcher = new ProposalBatcher(
                proposals,
                batches::add,
                () -> 0,
                new ManualScheduler(),
                new FakeSpaceGuard(),
                Long.MAX_VALUE,
                Duration.ofSeconds(1));
        batchers.add(batcher);
        batcher.submit(PendingWrite.of(CommandType.PUT, put, eventLoop, callback));
        eventLoop.run();
        return encode(batches.getLast());
    }

    static ByteBuffer encode(ProposalBatch batch) {
        return PendingWrite.encodeEntry(batch.origin(), batch.writes());
    }

    static ClusterClock clock() {
        return new ClusterClock(
                new MemberId(1), InstantSource.system(), List::of, TestNodes.noNetwork(), RevisionTimes::new);
    }

    /** Returns an entry with one put that no write waits for. */
    public static ByteBuffer entry(byte[] put) {
        return PendingWrite.encodeEntry(
                EntryOrigin.NONE, List.of(PendingWrite.of(CommandType.PUT, put, Runnable::run, _ -> {})));
    }

    /** Marks the most recent entry as sent to a leader. */
    public void markSent() {
        assertThat(batches.getLast().transition(State.UNSENT, new State(State.Kind.SENT, 1)))
                .isTrue();
    }

    public int pendingWrites() {
        return batchers.stream().mapToInt(ProposalBatcher::pendingWrites).sum();
    }

    public List<ByteBuffer> pendingEntries() {
        return proposals.batches().stream().map(ManualProposer::encode).toList();
    }

    /** Returns the proposal of an entry that another member has forwarded. */
    public static Proposal forwarded(CompletableFuture<ByteBuffer> response) {
        return new ProposalRouter.ForwardedProposal(false, response);
    }

    public static byte[] body(PendingWrite write) {
        return write.body();
    }

    public static void finish(PendingWrite write, Result result) {
        write.finish(result);
    }
}
