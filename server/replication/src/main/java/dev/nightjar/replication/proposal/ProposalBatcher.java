/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.consensus.CongestionWindow;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.replication.proposal.Proposer.SpaceGuard;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandCodec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/**
 * Queues writes and combines them into log entries. Thread-safe; a thread that submits a write or completes an entry
 * forms the next entry.
 *
 * <p>An entry is sent at once if it is full or nothing is in flight. Otherwise it lingers until about two milliseconds
 * after the previous one. With nearby peers the previous entry usually commits first, so batches grow with the load;
 * with distant peers a write never waits a round trip for an earlier one. A {@link CongestionWindow} limits the bytes
 * in flight, and with them the time that an urgent entry spends behind data writes in the log.
 *
 * <p>Writes that fill an entry by themselves have a separate queue. The two queues alternate, so small writes do not
 * wait behind a backlog of large ones. The queues need no limit, because a write stays charged to its call.
 */
final class ProposalBatcher implements ProposalBatch.Listener {
    static final int MAX_BATCH_WRITES = 200;

    /** A larger write gets an entry of its own. */
    static final int MAX_BATCH_BYTES = 64 * 1024;

    static final int MAX_WRITE_BYTES = ConsensusConfig.Limits.DEFAULT.maxEntryBytes() - CommandCodec.ENTRY_HEADER_BYTES;

    /** A quarter of what a leader accepts from all members together. */
    private static final int MAX_ENTRIES_IN_FLIGHT = 256;

    private static final long LINGER_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

    /** Added per entry in flight, so that the number of small entries grows with the square root of the latency. */
    private static final long LINGER_NANOS_PER_ENTRY = LINGER_NANOS / 16;

    private final PendingProposals proposals;
    private final Consumer<ProposalBatch> router;
    private final LongSupplier nanoTime;
    private final ScheduledExecutorService timer;
    private final SpaceGuard spaceGuard;

    private final Queue<PendingWrite> smallWrites = new ConcurrentLinkedQueue<>();
    private final Queue<PendingWrite> largeWrites = new ConcurrentLinkedQueue<>();
    private final AtomicInteger queuedWrites = new AtomicInteger();
    private final AtomicLong queuedBytes = new AtomicLong();
    private final AtomicInteger pendingWrites = new AtomicInteger();
    private final AtomicBoolean lingerTimerSet = new AtomicBoolean();
    private volatile boolean closed;

    /** A try-lock for removing writes from the queues. It also guards {@link #preferLarge}. */
    private final AtomicBoolean draining = new AtomicBoolean();

    private boolean preferLarge;

    @GuardedBy("window")
    private final CongestionWindow window;

    @GuardedBy("window")
    private int entriesInFlight;

    @GuardedBy("window")
    private long lastSentNanos;

    /** @param maxBytesInFlight a single write may exceed it */
    ProposalBatcher(
            PendingProposals proposals,
            Consumer<ProposalBatch> router,
            LongSupplier nanoTime,
            ScheduledExecutorService timer,
            SpaceGuard spaceGuard,
            long maxBytesInFlight,
            Duration electionTimeout) {
        this.proposals = proposals;
        this.router = router;
        this.nanoTime = nanoTime;
        this.timer = timer;
        this.spaceGuard = spaceGuard;
        this.window = new CongestionWindow(maxBytesInFlight, electionTimeout);
    }

    /** Queues a write. The entry is formed in a later task, so writes read in one event loop iteration share it. */
    void submit(PendingWrite write) {
        if (closed) {
            write.fail(ApiError.STOPPED);
            return;
        }
        int bytes = write.encodedBytes();
        if (bytes > MAX_WRITE_BYTES) {
            write.fail(ApiError.REQUEST_TOO_LARGE);
            return;
        }
        pendingWrites.incrementAndGet();
        write.markSubmitted(nanoTime.getAsLong());
        (bytes < MAX_BATCH_BYTES ? smallWrites : largeWrites).add(write);
        long queuedBytesBefore = queuedBytes.getAndAdd(bytes);
        int queuedBefore = queuedWrites.getAndIncrement();
        boolean fillsEntry = !isFullEntry(queuedBefore, queuedBytesBefore)
                && isFullEntry(queuedBefore + 1, queuedBytesBefore + bytes);
        if (queuedBefore == 0 || fillsEntry) {
            write.eventLoop().execute(this::drain);
        }
    }

    int pendingWrites() {
        return pendingWrites.get();
    }

    /** Fails the writes that have been queued for longer than the timeout. */
    void expire(long timeoutNanos) {
        long nowNanos = nanoTime.getAsLong();
        tryExclusively(() -> rejectQueued(ApiError.TIMEOUT, write -> nowNanos - write.submittedNanos() > timeoutNanos));
        drain();
    }

    /** Fails queued and future writes. */
    void close() {
        closed = true;
        drain();
    }

    @Override
    public void onLeftWindow(ProposalBatch batch) {
        long latencyNanos = nanoTime.getAsLong() - batch.proposedNanos();
        synchronized (window) {
            entriesInFlight--;
            window.onAcknowledged(batch.bytes(), latencyNanos);
        }
        drain();
    }

    @Override
    public void onReleased(ProposalBatch batch) {
        proposals.remove(batch);
        pendingWrites.addAndGet(-batch.writes().size());
    }

    private void drain() {
        while (queuedWrites.get() > 0 && (closed || isReadyToSend())) {
            if (!tryExclusively(closed ? () -> rejectQueued(ApiError.STOPPED, _ -> true) : this::proposeNext)) {
                return; // the lock holder checks the queues again after unlocking
            }
        }
    }

    /**
     * Runs a task that removes writes from the queues, unless another thread is doing so. After a successful call the
     * caller must {@link #drain} on behalf of the threads that were turned away.
     */
    private boolean tryExclusively(Runnable task) {
        if (!draining.compareAndSet(false, true)) {
            return false;
        }
        try {
            task.run();
        } finally {
            draining.set(false);
        }
        return true;
    }

    /** Returns whether the next entry may be sent now. Sets a timer if only the linger time prevents that. */
    private boolean isReadyToSend() {
        boolean full = isFullEntry(queuedWrites.get(), queuedBytes.get());
        long nowNanos = nanoTime.getAsLong();
        long remainingNanos;
        synchronized (window) {
            if (entriesInFlight >= MAX_ENTRIES_IN_FLIGHT
                    || window.isFull()
                    || window.bytesInFlight() >= spaceGuard.maxBytesInFlight()) {
                return false;
            }
            remainingNanos = LINGER_NANOS + entriesInFlight * LINGER_NANOS_PER_ENTRY - (nowNanos - lastSentNanos);
            if (entriesInFlight == 0 || full || remainingNanos <= 0) {
                return true;
            }
        }
        if (lingerTimerSet.compareAndSet(false, true)) {
            try {
                var _ = timer.schedule(this::onLingerElapsed, remainingNanos, TimeUnit.NANOSECONDS);
            } catch (RejectedExecutionException e) {
                lingerTimerSet.set(false); // the member is stopping, and close() fails the queued writes
            }
        }
        return false;
    }

    private void onLingerElapsed() {
        lingerTimerSet.set(false);
        drain();
    }

    private static boolean isFullEntry(int writes, long bytes) {
        return writes >= MAX_BATCH_WRITES || bytes >= MAX_BATCH_BYTES;
    }

    private void proposeNext() {
        boolean takeLarge = smallWrites.isEmpty() || (preferLarge && !largeWrites.isEmpty());
        preferLarge = !takeLarge;
        Queue<PendingWrite> queue = takeLarge ? largeWrites : smallWrites;
        List<PendingWrite> writes = new ArrayList<>();
        int bytes = 0;
        while (writes.size() < MAX_BATCH_WRITES) {
            PendingWrite next = queue.peek();
            if (next == null) {
                break;
            }
            if (spaceGuard.shouldReject(next)) {
                rejectQueued(ApiError.NO_SPACE, spaceGuard::shouldReject);
                continue;
            }
            int nextBytes = next.encodedBytes();
            if (!writes.isEmpty() && CommandCodec.ENTRY_HEADER_BYTES + bytes + nextBytes > MAX_BATCH_BYTES) {
                break;
            }
            writes.add(queue.remove());
            bytes += nextBytes;
        }
        if (writes.isEmpty()) {
            return;
        }
        subtractQueued(writes.size(), bytes);
        ProposalBatch batch = new ProposalBatch(this, proposals.nextOrigin(), writes, bytes, nanoTime.getAsLong());
        synchronized (window) {
            entriesInFlight++;
            lastSentNanos = batch.proposedNanos();
            window.onSent(bytes);
        }
        proposals.add(batch);
        router.accept(batch);
    }

    /** Fails writes from the head of each queue for as long as they match the condition. */
    private void rejectQueued(ApiError error, Predicate<PendingWrite> condition) {
        for (Queue<PendingWrite> queue : List.of(smallWrites, largeWrites)) {
            for (PendingWrite next = queue.peek(); next != null && condition.test(next); next = queue.peek()) {
                PendingWrite write = queue.remove();
                subtractQueued(1, write.encodedBytes());
                pendingWrites.decrementAndGet();
                write.eventLoop().execute(() -> write.fail(error));
            }
        }
    }

    private void subtractQueued(int writes, long bytes) {
        queuedWrites.addAndGet(-writes);
        queuedBytes.addAndGet(-bytes);
    }
}
