/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Lets the apply thread wait until this member's own log has an entry on the disk. An entry counts as soon as a
 * majority has it, which on a member with a slow disk may be sooner. If such an entry was applied, and then the power
 * failed, the state machine could have kept what the log has lost. The term matters too: the disk may still hold a
 * deposed leader's entry at that index.
 */
final class DurableIndex {
    /** How soon a failure is noticed. */
    private static final long LOOK_MILLIS = 100;

    private volatile LongSupplier lastIndex = () -> Long.MAX_VALUE;

    private volatile LongSupplier lastTerm = () -> Long.MAX_VALUE;

    /** Sets, before the engine starts, how far the log is durable. */
    void open(LongSupplier newLastIndex, LongSupplier newLastTerm) {
        lastTerm = newLastTerm;
        lastIndex = newLastIndex;
    }

    /** The log has grown. Log thread. */
    synchronized void onAppend() {
        notifyAll();
    }

    /**
     * Waits until an entry is durable here. Apply thread.
     *
     * @throws IllegalStateException if that will never be, as the log has failed
     */
    void await(long index, long term, BooleanSupplier failed) {
        if (!isMissing(index, term)) {
            return;
        }
        boolean interrupted = false;
        synchronized (this) {
            while (isMissing(index, term)) {
                if (failed.getAsBoolean()) {
                    throw new IllegalStateException("entry " + index + " did not get into the log");
                }
                try {
                    wait(LOOK_MILLIS);
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    private boolean isMissing(long index, long term) {
        return lastTerm.getAsLong() < term || lastIndex.getAsLong() < index;
    }
}
