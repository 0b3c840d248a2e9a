/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Lets work that must not be lost, such as reporting a failure, outlast a full heap. Thread-safe. */
public final class Heap {
    /** Enough to log a failure and to load the classes of a shutdown. */
    private static final int PROBE_BYTES = 2 << 20;

    /** A failed allocation costs a full collection, so attempts must be rare. */
    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** After this time the shortage is unlikely to pass, and the work has to manage with what is left. */
    private static final long MAX_WAIT_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** Only the message distinguishes the heap from direct memory and native threads. */
    private static final String[] MESSAGES = {"Java heap space", "GC overhead"};

    /** Keeps the compiler from removing the probe's allocation. */
    @SuppressWarnings("UnusedVariable")
    private static volatile byte @Nullable [] probe;

    private Heap() {}

    /** Loads and links this class, which would fail once the heap is full. */
    static void preload() {
        var unused = isExhausted(new OutOfMemoryError(MESSAGES[0]));
        LockSupport.parkNanos(0);
    }

    /** Returns whether a failure means that the heap was full. Allocates nothing. */
    public static boolean isExhausted(Throwable failure) {
        String message = failure instanceof OutOfMemoryError ? failure.getMessage() : null;
        for (String prefix : MESSAGES) {
            if (message != null && message.startsWith(prefix)) {
                return true;
            }
        }
        return false;
    }

    /**
     * If a failure means that the heap was full, waits up to ten seconds for free space and returns true. Trying again
     * at once would do harm: a class whose initializer runs out of memory is unusable from then on.
     */
    public static boolean awaitSpaceAfter(Throwable failure) {
        if (!isExhausted(failure)) {
            return false;
        }
        long startNanos = System.nanoTime();
        LockSupport.parkNanos(RETRY_NANOS);
        awaitSpace(startNanos);
        return true;
    }

    /** Synchronized, so that only one of many waiting threads causes collections. */
    private static synchronized void awaitSpace(long startNanos) {
        while (System.nanoTime() - startNanos < MAX_WAIT_NANOS) {
            try {
                probe = new byte[PROBE_BYTES];
                probe = null;
                return;
            } catch (OutOfMemoryError e) {
                LockSupport.parkNanos(RETRY_NANOS);
            }
        }
    }

    /**
     * Runs an idempotent action until it does not fail for lack of heap. Create the action in advance, because
     * evaluating a lambda expression allocates.
     */
    public static <T> void retry(Consumer<T> action, T argument) {
        while (true) {
            try {
                action.accept(argument);
                return;
            } catch (OutOfMemoryError e) {
                if (!awaitSpaceAfter(e)) {
                    throw e;
                }
            }
        }
    }
}
