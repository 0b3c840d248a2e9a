/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.CommandCodec;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/**
 * Turns single writes into log entries.
 *
 * <p>Writes queue up until the {@link ProposalPipeline} admits the next entry, and leave together: the busier the
 * server, the fuller its entries. Writes that fill an entry by themselves have a queue of their own, which takes turns
 * with the other one: what is small does not wait behind all of them.
 *
 * <p>Any thread may submit; the caller forms the next entry if the batcher is idle. The queue is bounded: a write that
 * finds it full is refused with {@link ApiError#TOO_MANY_REQUESTS}.
 */
public final class ProposalBatcher {
    /** Writes of one entry: beyond that the gain per write is gone. */
    static final int MAX_BATCH_WRITES = 200;

    /** Bytes of one entry, unless a single write is larger: about what one disk write takes without slowing down. */
    static final int MAX_BATCH_BYTES = 64 * 1024;

    /** Bytes of the largest write: far above any sensible request, and what the log takes as one entry. */
    static final int MAX_WRITE_BYTES = ConsensusConfig.Limits.DEFAULT.maxEntryBytes() - CommandCodec.ENTRY_HEADER_BYTES;

    /** Writes waiting or in flight, as many as etcd lets its log run ahead of its state. */
    static final int MAX_PENDING = 5000;

    private final OwnEntries entries;
    private final Consumer<ProposalBatch> router;
    private final LongSupplier nanoClock;
    private final Predicate<PendingWrite> noSpaceFor;
    private final long maxPendingBytes;
    private final ProposalPipeline pipeline;
    private final Queue<PendingWrite> small = new ConcurrentLinkedQueue<>();
    private final Queue<PendingWrite> large = new ConcurrentLinkedQueue<>();
    private final AtomicInteger pending = new AtomicInteger();
    private final AtomicLong pendingBytes = new AtomicLong();
    private final AtomicInteger queued = new AtomicInteger();
    private final AtomicLong queuedBytes = new AtomicLong();

    /** Held by the one thread that takes from the queue, until the entry that it forms is on its way. */
    private final AtomicBoolean taking = new AtomicBoolean();

    /** Whose turn it is; with {@link #taking} only. */
    private boolean largeIsNext;

    private volatile boolean closed;

    /**
     * @param entries those that have not ended
     * @param router brings them into the log, see {@link ProposalRouter}
     * @param noSpaceFor whether a write has to be refused as the disk is full, also if it was taken before
     * @param maxPendingBytes beyond which only a write that finds nothing waiting is taken
     */
    public ProposalBatcher(
            OwnEntries entries,
            Consumer<ProposalBatch> router,
            LongSupplier nanoClock,
            Predicate<PendingWrite> noSpaceFor,
            long maxPendingBytes,
            ProposalPipeline pipeline) {
        this.entries = entries;
        this.router = router;
        this.nanoClock = nanoClock;
        this.noSpaceFor = noSpaceFor;
        this.maxPendingBytes = maxPendingBytes;
        this.pipeline = pipeline;
    }

    /**
     * Takes a write; on its loop. Its outcome, also a refusal, comes through {@link PendingWrite#finish}. The entry is
     * formed at the end of the loop's turn, so that all writes read in one turn share it.
     */
    public void submit(PendingWrite write) {
        if (closed) {
            write.fail(ApiError.STOPPED);
            return;
        }
        if (write.entryBytes() > MAX_WRITE_BYTES) {
            write.fail(ApiError.REQUEST_TOO_LARGE);
            return;
        }
        int bytes = write.entryBytes();
        long bytesBefore = pendingBytes.getAndAdd(bytes);
        boolean tooManyBytes = bytesBefore > 0 && bytesBefore + bytes > maxPendingBytes;
        if (pending.incrementAndGet() > MAX_PENDING || tooManyBytes) {
            left(1, bytes);
            write.fail(ApiError.TOO_MANY_REQUESTS);
            return;
        }
        write.submitted(nanoClock.getAsLong());
        (bytes < MAX_BATCH_BYTES ? small : large).add(write);
        long queuedBytesBefore = queuedBytes.getAndAdd(bytes);
        int queuedBefore = queued.getAndIncrement();
        boolean fillsEntry = !isFullEntry(queuedBefore, queuedBytesBefore)
                && isFullEntry(queuedBefore + 1, queuedBytesBefore + bytes);
        if (queuedBefore == 0 || fillsEntry) {
            write.loop().execute(this::form);
        }
    }

    private void left(int writes, long bytes) {
        pending.addAndGet(-writes);
        pendingBytes.addAndGet(-bytes);
    }

    private void leftQueue(int writes, long bytes) {
        queued.addAndGet(-writes);
        queuedBytes.addAndGet(-bytes);
    }

    /** Writes waiting for their result. */
    public int pending() {
        return pending.get();
    }

    /** An entry is applied or given up. */
    void ended(ProposalBatch batch) {
        entries.remove(batch);
        left(batch.writes().size(), batch.bytes());
        released(batch);
    }

    /** What becomes of an entry cannot be known for now: the next one need not wait for it. */
    void released(ProposalBatch batch) {
        if (batch.leaveFlight()) {
            pipeline.completed(batch.bytes(), nanoClock.getAsLong() - batch.proposedNanos());
            form();
        }
    }

    /** Refuses the writes that wait in the queue for longer than the limit. */
    void expire(long limitNanos) {
        long now = nanoClock.getAsLong();
        withQueue(() -> refuseQueued(ApiError.TIMEOUT, write -> now - write.submittedNanos() > limitNanos));
        form();
    }

    /** Refuses further writes and those still queued. */
    void close() {
        closed = true;
        form();
    }

    /** Does what the queue is due: forms entries, or empties it after the end. */
    private void form() {
        while (queued.get() > 0 && (closed || mayPropose())) {
            if (!withQueue(closed ? () -> refuseQueued(ApiError.STOPPED, write -> true) : this::proposeNext)) {
                // Whoever has the queue looks again when it is done.
                return;
            }
        }
    }

    /**
     * Runs a task that takes from the queue, unless another thread is at it: false then. After true the caller has to
     * {@link #form}, for what the others left to it.
     */
    private boolean withQueue(Runnable task) {
        if (!taking.compareAndSet(false, true)) {
            return false;
        }
        try {
            task.run();
        } finally {
            taking.set(false);
        }
        return true;
    }

    private boolean mayPropose() {
        return pipeline.admits(isFullEntry(queued.get(), queuedBytes.get()), nanoClock.getAsLong(), this::form);
    }

    private static boolean isFullEntry(int writes, long bytes) {
        return writes >= MAX_BATCH_WRITES || bytes >= MAX_BATCH_BYTES;
    }

    /** Takes the oldest writes out of the queue for as long as they meet the condition. */
    private void refuseQueued(ApiError error, Predicate<PendingWrite> condition) {
        refuseQueued(small, error, condition);
        refuseQueued(large, error, condition);
    }

    private void refuseQueued(Queue<PendingWrite> queue, ApiError error, Predicate<PendingWrite> condition) {
        for (PendingWrite next = queue.peek(); next != null && condition.test(next); next = queue.peek()) {
            PendingWrite refused = queue.remove();
            leftQueue(1, refused.entryBytes());
            left(1, refused.entryBytes());
            refused.loop().execute(() -> refused.fail(error));
        }
    }

    private void proposeNext() {
        boolean isLarge = small.isEmpty() || (largeIsNext && !large.isEmpty());
        largeIsNext = !isLarge;
        Queue<PendingWrite> queue = isLarge ? large : small;
        List<PendingWrite> writes = new ArrayList<>();
        int bytes = 0;
        while (writes.size() < MAX_BATCH_WRITES) {
            PendingWrite next = queue.peek();
            if (next == null) {
                break;
            }
            if (noSpaceFor.test(next)) {
                refuseQueued(ApiError.NO_SPACE, noSpaceFor);
                continue;
            }
            int more = next.entryBytes();
            if (!writes.isEmpty() && CommandCodec.ENTRY_HEADER_BYTES + bytes + more > MAX_BATCH_BYTES) {
                break;
            }
            writes.add(queue.remove());
            bytes += more;
        }
        if (writes.isEmpty()) {
            return;
        }
        leftQueue(writes.size(), bytes);
        ProposalBatch batch = new ProposalBatch(this, entries.next(), writes, nanoClock.getAsLong());
        pipeline.sent(bytes, batch.proposedNanos());
        entries.add(batch);
        router.accept(batch);
    }
}
