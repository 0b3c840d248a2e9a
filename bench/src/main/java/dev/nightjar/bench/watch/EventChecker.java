/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.watch;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.load.Check;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Checks that each watcher receives the acknowledged writes of its range exactly once and in order, with 24 bytes of
 * state per watcher. Order is checked on arrival. Completeness and content are checked by {@link #verify}, because an
 * event can arrive before its write is acknowledged. Thread-safe.
 */
final class EventChecker {
    private static final Comparator<ByteString> KEY_ORDER = ByteString.unsignedLexicographicalComparator();

    private final WriteTracker writes;
    private long[] revisions = {};
    private long[] counts = {};
    private long[] checksums = {};

    EventChecker(WriteTracker writes) {
        this.writes = writes;
    }

    /** Adds watchers with consecutive numbers, and returns the first number. */
    synchronized int addWatchers(int count) {
        int first = counts.length;
        revisions = Arrays.copyOf(revisions, first + count);
        counts = Arrays.copyOf(counts, first + count);
        checksums = Arrays.copyOf(checksums, first + count);
        return first;
    }

    /** Records one response. The events of a revision must be in one response, in the order of their keys. */
    synchronized void received(int watcher, List<Event> events) {
        KeyValue previous = null;
        for (Event event : events) {
            KeyValue kv = event.getKv();
            boolean continuesTxn = previous != null
                    && kv.getModRevision() == previous.getModRevision()
                    && KEY_ORDER.compare(previous.getKey(), kv.getKey()) < 0;
            if (kv.getModRevision() <= revisions[watcher] && !continuesTxn) {
                throw new Check.FailedException(
                        "watcher %d received a duplicate or reordered event: revision %d after %d"
                                .formatted(watcher, kv.getModRevision(), revisions[watcher]));
            }
            revisions[watcher] = kv.getModRevision();
            counts[watcher]++;
            checksums[watcher] += WriteTracker.checksum(event);
            previous = kv;
        }
    }

    /** Returns the number of events that all watchers together must receive for the writes acknowledged so far. */
    synchronized long expectedEvents() {
        return IntStream.range(0, counts.length).mapToLong(writes::count).sum();
    }

    /** Returns the revision of the last event of the watcher that is furthest behind. */
    synchronized long minRevision() {
        return Arrays.stream(revisions).min().orElse(0);
    }

    /** Compares the events of each watcher with the acknowledged writes. Neither may be in flight. */
    synchronized void verify() {
        for (int watcher = 0; watcher < counts.length; watcher++) {
            if (counts[watcher] != writes.count(watcher)) {
                throw new Check.FailedException("watcher %d received %d events for %d writes"
                        .formatted(watcher, counts[watcher], writes.count(watcher)));
            }
            if (checksums[watcher] != writes.checksum(watcher)) {
                throw new Check.FailedException("watcher " + watcher + " received events that differ from the writes");
            }
        }
    }
}
