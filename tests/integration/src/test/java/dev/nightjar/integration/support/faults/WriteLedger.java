/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import dev.nightjar.integration.support.check.History;
import dev.nightjar.integration.support.check.Operation;
import dev.nightjar.integration.support.check.WireText;
import dev.nightjar.proto.mvccpb.Event;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;

/**
 * The clients' record of their writes. A write is either acknowledged at a revision or indeterminate: it got no
 * response, and may have been applied at most once. Thread-safe.
 */
public final class WriteLedger {
    private final TreeMap<Long, List<Operation>> acknowledged = new TreeMap<>();
    private final List<List<Operation>> indeterminate = new ArrayList<>();
    private final List<String> violations = new ArrayList<>();
    private long acknowledgedCount;

    public synchronized void recordAcknowledged(long revision, List<Operation> operations) {
        acknowledgedCount++;
        notifyAll();
        List<Operation> other = acknowledged.putIfAbsent(revision, operations);
        if (other != null) {
            violations.add("revision %d acknowledged for %s and for %s".formatted(revision, other, operations));
        }
    }

    synchronized void recordIndeterminate(List<Operation> operations) {
        indeterminate.add(operations);
    }

    public synchronized long acknowledgedCount() {
        return acknowledgedCount;
    }

    /** Waits for {@code count} more acknowledgements, and fails if they do not arrive within {@code timeout}. */
    public synchronized void awaitAcknowledgements(int count, Duration timeout) {
        long target = acknowledgedCount + count;
        long deadlineNanos = System.nanoTime() + timeout.toNanos();
        while (acknowledgedCount < target) {
            long remainingNanos = deadlineNanos - System.nanoTime();
            if (remainingNanos <= 0) {
                throw new AssertionError("timed out after %s with %d of %d writes acknowledged"
                        .formatted(timeout, count - (target - acknowledgedCount), count));
            }
            try {
                TimeUnit.NANOSECONDS.timedWait(this, remainingNanos);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new AssertionError("interrupted while waiting for acknowledgements", e);
            }
        }
    }

    /**
     * Extends {@code history} up to {@code revision}. Each revision takes the write acknowledged at it, or else an
     * indeterminate write that produces the events observed at it. Fails if there is no such write, or if a write was
     * acknowledged beyond {@code revision} and is therefore lost.
     */
    public synchronized void applyTo(History history, long revision, LongFunction<List<Event>> observed) {
        for (long next = history.revision() + 1; next <= revision; next++) {
            List<Operation> operations = acknowledged.remove(next);
            if (operations == null) {
                operations = takeIndeterminate(history, next, observed.apply(next));
            }
            history.apply(next, operations);
        }
        if (!acknowledged.isEmpty()) {
            violations.add("acknowledged writes lost beyond store revision %d: %s".formatted(revision, acknowledged));
        }
        if (!violations.isEmpty()) {
            throw new AssertionError(String.join("\n", violations));
        }
    }

    private List<Operation> takeIndeterminate(History history, long revision, List<Event> observed) {
        for (Iterator<List<Operation>> candidates = indeterminate.iterator(); candidates.hasNext(); ) {
            List<Operation> operations = candidates.next();
            if (!observed.isEmpty()
                    && withoutPrevKv(history.preview(operations)).equals(withoutPrevKv(observed))) {
                candidates.remove();
                return operations;
            }
        }
        throw new AssertionError("revision " + revision + " matches no write: "
                + observed.stream().map(WireText::of).toList());
    }

    private static List<Event> withoutPrevKv(List<Event> events) {
        return events.stream()
                .map(event -> event.toBuilder().clearPrevKv().build())
                .toList();
    }
}
