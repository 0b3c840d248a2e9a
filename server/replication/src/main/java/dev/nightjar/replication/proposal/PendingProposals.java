/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Proposal;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.replication.proposal.LeaderAppender.LeaderProposal;
import dev.nightjar.replication.proposal.LeaderAppender.LeaseProposal;
import dev.nightjar.replication.proposal.ProposalBatch.State;
import dev.nightjar.replication.proposal.ProposalRouter.ForwardedProposal;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandCodec;
import dev.nightjar.state.apply.CommandCodec.EntryOrigin;
import dev.nightjar.state.apply.Result;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Matches applied entries with the writes that wait for them, like etcd's {@code wait.Wait}. An entry of this member is
 * recognized by the {@link EntryOrigin} in its header, whichever leader appended it.
 *
 * <p>The public methods are confined to the apply thread; the others are thread-safe.
 */
public final class PendingProposals {
    private final long memberId;
    private final AtomicLong lastNumber;
    private final ResponseBudget responseBudget;
    private final ConcurrentHashMap<Long, ProposalBatch> batches = new ConcurrentHashMap<>();

    private final List<ProposalBatch> claimed = new ArrayList<>();
    private final List<Runnable> leaseEntries = new ArrayList<>();
    private IdentityHashMap<Executor, List<Completion>> completions = new IdentityHashMap<>();

    private record Completion(PendingWrite write, Result result) {}

    /**
     * @param lastNumber where entry numbers start; must be random, because entries of an earlier run may still be
     *     applied
     * @param responseBudget the budget that results are charged to until they have been delivered
     */
    public PendingProposals(MemberId self, long lastNumber, ResponseBudget responseBudget) {
        this.memberId = self.value();
        this.lastNumber = new AtomicLong(lastNumber);
        this.responseBudget = responseBudget;
    }

    EntryOrigin nextOrigin() {
        return new EntryOrigin(memberId, lastNumber.incrementAndGet());
    }

    void add(ProposalBatch batch) {
        batches.put(batch.origin().number(), batch);
    }

    void remove(ProposalBatch batch) {
        batches.remove(batch.origin().number());
    }

    Collection<ProposalBatch> batches() {
        return batches.values();
    }

    /**
     * Claims a committed entry that is about to be applied, and acknowledges it if another member forwarded it.
     *
     * @return the receiver of the results of the entry's commands, in order, or null if no write waits for them
     */
    public @Nullable Consumer<Result> claim(ByteBuffer entry, @Nullable Proposal proposal) {
        if (proposal instanceof LeaseProposal(Proposal delegate, Runnable endAppend)) {
            leaseEntries.add(endAppend);
            return claim(entry, delegate);
        }
        if (proposal instanceof LeaderProposal(List<PendingWrite> writes)) {
            return collector(writes);
        }
        if (proposal instanceof ForwardedProposal forwarded) {
            forwarded.onCommitted();
        }
        EntryOrigin origin = CommandCodec.originOf(entry);
        ProposalBatch batch = origin.member() == memberId ? batches.get(origin.number()) : null;
        if (batch == null || !batch.terminate(State.APPLIED)) {
            return null;
        }
        claimed.add(batch);
        return collector(batch.writes());
    }

    private Consumer<Result> collector(List<PendingWrite> writes) {
        Iterator<PendingWrite> remaining = writes.iterator();
        long applyStartNanos = System.nanoTime();
        return result -> {
            PendingWrite write = remaining.next();
            write.markApplied(applyStartNanos);
            addResult(write, result);
        };
    }

    void addResult(PendingWrite write, Result result) {
        completions.computeIfAbsent(write.eventLoop(), _ -> new ArrayList<>()).add(new Completion(write, result));
    }

    /** Delivers the collected results with one task per event loop. Called after the store has committed them. */
    public void dispatchResults() {
        leaseEntries.forEach(Runnable::run);
        leaseEntries.clear();
        if (completions.isEmpty()) {
            return;
        }
        completions.forEach((eventLoop, results) -> eventLoop.execute(() -> {
            for (Completion completion : results) {
                completion.write.finish(completion.result);
                responseBudget.release(completion.result.reservedBytes());
            }
        }));
        completions = new IdentityHashMap<>();
    }

    /** Releases the queue capacity of the claimed entries, which may propose the next ones. */
    public void releaseClaimed() {
        claimed.forEach(ProposalBatch::release);
        claimed.clear();
    }

    /** Fails the writes of the claimed entries with {@link ApiError#STOPPED}, after applying has failed. */
    public void failClaimed() {
        claimed.forEach(batch -> batch.fail(ApiError.STOPPED));
        releaseClaimed();
    }

    /** Abandons every entry that has been sent: the snapshot may include it, so resending could apply it twice. */
    public void onSnapshotInstalled() {
        for (ProposalBatch batch : batches.values()) {
            for (State state = batch.state(); state.isPossiblyInLog(); state = batch.state()) {
                batch.abandon(state, ApiError.TIMEOUT_LEADER_FAILED);
            }
        }
    }
}
