/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.memory;

import dev.nightjar.wire.memory.ResourcePool.Need;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The heap for the current request of a call, from before it is received until it is processed, and the network buffer in
 * which it arrives. The whole request is reserved at once, so that partly received ones cannot block each other. Not
 * thread-safe; confined to the event loop.
 */
public final class RequestReservation extends Reservation {
    /** A request up to this size is covered by its call, and never waits. Every lease renewal is. */
    public static final int INLINE_BYTES = 512;

    /** G1 may round an array of this size up to twice as much. */
    private static final int HUMONGOUS_BYTES = 500 << 10;

    /** How long a request is assumed to be in use after its call was cancelled; exceeds the default request timeout. */
    private static final long PROCESSING_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** The receiver of a request. */
    public interface Receiver {
        /** Called when it is worth asking again. */
        void onRequestMemory();

        /** Fails the call with {@link ResourcePool#TOO_MANY_BYTES}, because the rest of the request does not arrive. */
        void onRequestEvicted();
    }

    private static final List<Resource> MEMORY = List.of(Resource.HEAP, Resource.OFF_HEAP);

    private @Nullable Part input;

    /** Stands in for a call that has ended, so that cancelling calls does not let a client open more. */
    private @Nullable Part endedCall;

    private @Nullable Receiver receiver;
    private @Nullable Future<?> releaseTimer;
    private volatile long progressNanos;
    private volatile boolean receiving;
    private long recentBytes;
    private int tasks;
    private boolean woken;
    private boolean retained;
    private boolean released;

    RequestReservation(ConnectionAccount account) {
        super(account, Resource.HEAP, Use.REQUESTS);
    }

    /** Returns the heap of an array. */
    public static long arrayBytes(long length) {
        return length < HUMONGOUS_BYTES ? length : 2 * length;
    }

    /** Replaces the reservation with one for the next request and returns true, or calls the receiver later. */
    public boolean tryReserve(long bytes, Receiver target) {
        receiver = target;
        if (retained) { // the handler still has an earlier one, so waiting might never end
            if (bytes > INLINE_BYTES && !account.tryResize(this, Math.max(amount, bytes))) {
                target.onRequestEvicted();
            }
            return true;
        }
        endReceiving();
        set(0);
        if (bytes <= INLINE_BYTES) {
            return true;
        }
        Priority priority = bytes <= CallAccount.SMALL_BYTES ? Priority.SMALL : Priority.LARGE;
        boolean first = woken;
        woken = false;
        for (Resource wanted : MEMORY) {
            Need need = new Need(account.client, wanted, use, priority);
            if ((!first && pool.hasWaiters(need))
                    || (bytes > pool.available(account, wanted, use, priority) && !pool.isAlone(wanted, use))) {
                account.waitingRequests.incrementAndGet();
                pool.enqueue(this, need, bytes, _ -> {
                    woken = true;
                    target.onRequestMemory();
                });
                return false;
            }
        }
        set(bytes);
        input = input == null ? new Part(Resource.OFF_HEAP, use) : input;
        input.set(Math.clamp(pool.free(Resource.OFF_HEAP) / 2, 1, bytes)); // less only if it is alone
        return true;
    }

    /** Returns the part of a network buffer that neither the reservation nor the call covers. */
    public long uncoveredBytes(long bufferBytes) {
        return Math.max(0, bufferBytes - 2 * INLINE_BYTES - (input == null || input.amount == 0 ? 0 : amount));
    }

    /** Records the arrival of a part of the reserved request, which stalls from now on unless more follow. */
    public void onReceived(long bytes) {
        account.onRequestData(bytes);
        recentBytes += bytes;
        if (!receiving || recentBytes >= CallAccount.MIN_CHUNK_BYTES) {
            recentBytes = 0;
            progressNanos = pool.nanoTime();
            account.onRequestProgress(progressNanos);
        }
        if (!receiving && input != null && input.amount > 0) {
            receiving = true;
            setEvictable(true);
            input.setEvictable(true);
        }
    }

    private void endReceiving() {
        if (input != null) {
            receiving = false;
            setEvictable(false);
            input.setEvictable(false);
            input.set(0);
        }
    }

    /**
     * Sets the size of a complete request that is being processed, or 0 if nothing of it is left. It is never evicted,
     * because failing its call would not undo a write. Shrinking always succeeds.
     *
     * @return false if there is no memory; the caller must then fail the call with {@link ResourcePool#TOO_MANY_BYTES}
     */
    public boolean tryRetain(long bytes) {
        endReceiving();
        retained = bytes > 0 || endedCall != null;
        return endedCall == null && account.tryResize(this, bytes <= INLINE_BYTES ? 0 : bytes);
    }

    /** Like {@link #tryRetain}, for the transport that delivers a message. It keeps the charge of an earlier one. */
    public boolean tryDeliver(long messageBytes) {
        account.markActive();
        return tryRetain(Math.max(retained ? amount : 1, arrayBytes(messageBytes)));
    }

    /** Counts the tasks of the call that are in a queue. Its request stays charged until they are done. */
    public void addTasks(int delta) {
        tasks += delta;
        if (tasks == 0 && released) {
            release();
        }
    }

    /** Keeps the request charged for as long as it can be in use, even if the call is finished before. */
    public void holdUntilProcessed() {
        addTasks(1);
        var _ = account.loop().schedule(() -> addTasks(-1), PROCESSING_NANOS, TimeUnit.NANOSECONDS);
    }

    /** Frees the memory, once the tasks of the call are done. */
    public void release() {
        released = tasks > 0;
        if (released) {
            linger();
            return;
        }
        if (releaseTimer != null) {
            releaseTimer.cancel(false);
            releaseTimer = null;
        }
        retained = false;
        stopWaiting();
        endReceiving();
        set(0);
        if (endedCall != null) {
            endedCall.set(0);
            endedCall = null;
        }
    }

    /**
     * Frees the memory of a call that was cancelled. A request that is being processed may still be in use, so it stays
     * charged until the handler {@linkplain #release has finished}, or must have.
     */
    public void releaseWhenProcessed() {
        if (!retained) {
            release();
        } else if (releaseTimer == null) {
            linger();
            releaseTimer = account.loop().schedule(this::release, PROCESSING_NANOS, TimeUnit.NANOSECONDS);
        }
    }

    private void linger() {
        if (endedCall == null) {
            receiver = null; // or the timer would retain the whole call
            stopWaiting();
            endReceiving();
            endedCall = new Part(Resource.HEAP, Use.CALLS);
            endedCall.set(ConnectionAccount.CALL_BYTES);
        }
    }

    @Override
    void onDequeued() {
        account.onRequestProgress(pool.nanoTime());
        account.waitingRequests.decrementAndGet();
    }

    @Override
    long stalledNanos(long nowNanos) {
        return receiving ? Math.min(nowNanos - progressNanos, account.nanosSinceBusy(nowNanos)) : 0;
    }

    @Override
    void evict() {
        if (receiver != null) {
            receiver.onRequestEvicted();
        }
    }

    /** Stalls and is evicted with the request. */
    private final class Part extends Reservation {
        Part(Resource resource, Use use) {
            super(RequestReservation.this.account, resource, use);
        }

        @Override
        long stalledNanos(long nowNanos) {
            return RequestReservation.this.stalledNanos(nowNanos);
        }

        @Override
        void evict() {
            RequestReservation.this.evict();
        }
    }
}
