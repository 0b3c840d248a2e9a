/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.inprocess;

import dev.nightjar.wire.memory.CallAccount;
import io.grpc.Status;
import java.util.ArrayDeque;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * The client side of an in-process call: a bounded queue of response messages, followed by a status. The call is
 * unwritable while the queue is full or paused. Thread-safe.
 */
public final class InProcessResponses {
    /** The handler may exceed this by what it writes after one check of writability. */
    private static final int MAX_QUEUED_BYTES = 32 << 10;

    private final Runnable onCapacity;
    private final Runnable onCancel;

    private final ArrayDeque<byte[]> messages = new ArrayDeque<>(2);
    private long queuedBytes;
    private boolean paused;
    private boolean producerBlocked;
    private boolean notifyOnPoll;
    private @Nullable Status status;
    private volatile Runnable onChange = () -> {};

    /** Both callbacks may run on any thread. */
    InProcessResponses(Runnable onCapacity, Runnable onCancel) {
        this.onCapacity = onCapacity;
        this.onCancel = onCancel;
    }

    /** Sets the listener for new messages and the status. It runs on an event loop and must not block. */
    public void onChange(Runnable listener) {
        onChange = listener;
    }

    /** Removes and returns the next message, or returns null if none is queued. */
    public byte @Nullable [] poll() {
        byte[] message;
        boolean notify;
        synchronized (this) {
            message = messages.poll();
            queuedBytes -= message == null ? 0 : message.length;
            notify = notifyOnPoll;
            notifyOnPoll = false;
        }
        if (notify) {
            onCapacity.run();
        } else {
            wakeProducer();
        }
        return message;
    }

    /** Waits for the next message and removes it. Returns null if the call ends without one. */
    public byte @Nullable [] take(long timeoutNanos) throws InterruptedException, TimeoutException {
        long deadline = System.nanoTime() + timeoutNanos;
        synchronized (this) {
            while (messages.isEmpty() && status == null) {
                long remaining = deadline - System.nanoTime();
                if (remaining <= 0) {
                    throw new TimeoutException();
                }
                TimeUnit.NANOSECONDS.timedWait(this, remaining);
            }
        }
        return poll();
    }

    /** Returns the status of the call, or null while it is open. Messages may still be queued. */
    public synchronized @Nullable Status status() {
        return status;
    }

    /** Makes the call unwritable (true) or lifts that restriction (false). */
    public void setPaused(boolean value) {
        synchronized (this) {
            paused = value;
        }
        wakeProducer();
    }

    /** Discards the queued messages, and cancels the call if it is open. */
    public void cancel() {
        boolean open;
        synchronized (this) {
            discard();
            open = status == null;
            status = open ? Status.CANCELLED : status;
        }
        if (open) {
            onCancel.run();
        }
    }

    synchronized void discard() {
        messages.clear();
        queuedBytes = 0;
    }

    private void wakeProducer() {
        synchronized (this) {
            if (!producerBlocked || isFull()) {
                return;
            }
            producerBlocked = false;
        }
        onCapacity.run();
    }

    private boolean isFull() {
        return paused || queuedBytes >= MAX_QUEUED_BYTES;
    }

    /** If this returns false, {@code onCapacity} runs once capacity is available again. */
    synchronized boolean hasCapacity() {
        producerBlocked |= isFull();
        return !isFull();
    }

    synchronized long queuedBytes() {
        return queuedBytes;
    }

    /** Like {@link #queuedBytes}; if they count against the pool, {@code onCapacity} runs after the next poll. */
    synchronized long queuedBytesOrNotify() {
        notifyOnPoll = queuedBytes > CallAccount.EXEMPT_BYTES;
        return queuedBytes;
    }

    void add(byte[] message) {
        synchronized (this) {
            if (status != null) {
                return;
            }
            messages.add(message);
            queuedBytes += message.length;
            notifyAll();
        }
        onChange.run();
    }

    void end(Status result) {
        synchronized (this) {
            if (status != null) {
                return;
            }
            status = result;
            notifyAll();
        }
        onChange.run();
    }
}
