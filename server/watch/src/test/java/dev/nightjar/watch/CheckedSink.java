/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.watch.model.EventBatch;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A sink that checks every response against the API's guarantees: those of {@link CheckedWatch} per watch, and per
 * stream that responses are contiguous, respect backpressure, and never follow the end of a watch.
 */
class CheckedSink implements WatchSink {
    private final MemoryStore store;
    private final Map<Long, CheckedWatch> watches = new HashMap<>();
    private final Set<Long> ended = new HashSet<>();
    private final ArrayDeque<CheckedWatch> creating = new ArrayDeque<>();
    private int capacity = Transcript.UNLIMITED;
    private boolean mustSignalWritable;
    private @Nullable CheckedWatch inFragments;
    private @Nullable CheckedWatch chunkedWatch;
    private long chunkedHeader;
    private long chunkedBytes;
    private long chunkedRevision;
    private @Nullable AtomicLong meteredBytes;
    private int meters;
    private boolean unflushed;
    private boolean closed;

    /** The first violation. It is thrown inside the engine, which reports it back through {@link #fail}. */
    private @Nullable AssertionError violation;

    long delivered;
    long chunks;
    long cancels;
    long progressCount;

    /** How often the sink was not writable. */
    long backpressureCount;

    /** How often the sink asked for a chunked response to save memory. */
    long chunkPreferences;

    private boolean lowMemory;
    private boolean batching;
    private boolean staysSynced;

    /** The watches that were created above the published revision. */
    private final Set<CheckedWatch> createdSynced = new HashSet<>();

    /** The revision of the latest response to one of them. */
    private long streamRevision;

    CheckedSink(MemoryStore store) {
        this.store = store;
    }

    /** Returns the live watches by watch ID. */
    Map<Long, CheckedWatch> watches() {
        throwViolation();
        return watches;
    }

    /** Returns the IDs canceled by compaction that the client has not canceled yet. */
    Set<Long> ended() {
        return ended;
    }

    void creating(CheckedWatch watch) {
        creating.add(watch);
    }

    boolean capacity(int responses) {
        capacity = responses;
        boolean mustSignal = mustSignalWritable && capacity > 0;
        mustSignalWritable &= !mustSignal;
        return mustSignal;
    }

    /** @param staysSynced whether the send queue is so long that a synced watcher never falls behind */
    void setShape(boolean batching, boolean staysSynced) {
        this.batching = batching;
        this.staysSynced = staysSynced;
    }

    @Override
    public boolean allowsBatching() {
        return batching;
    }

    @Override
    public boolean throttlesRetries() {
        return !batching;
    }

    void toggleLowMemory() {
        lowMemory = !lowMemory;
    }

    @Override
    public boolean prefersChunks() {
        chunkPreferences += lowMemory ? 1 : 0;
        return lowMemory;
    }

    void endOfTask() {
        throwViolation();
        assertThat(unflushed).as("everything is flushed when a task ends").isFalse();
        assertThat(inFragments).as("no response is left unfinished").isNull();
    }

    /** Marks the stream closed; any later response is a violation. */
    void close() {
        closed = true;
    }

    /** Asserts that all published events were delivered. */
    void assertComplete() {
        watches.values().forEach(CheckedWatch::assertComplete);
    }

    @Override
    public boolean isWritable() {
        mustSignalWritable |= chunkedWatch != null;
        return acceptsChunk() && chunkedWatch == null;
    }

    @Override
    public boolean acceptsChunk() {
        mustSignalWritable |= capacity <= 0;
        backpressureCount += capacity <= 0 ? 1 : 0;
        return capacity > 0;
    }

    /** Meters every other chunked response. */
    @Override
    public @Nullable Consumer<EventBatch> newMeter() {
        AtomicLong bytes = meters++ % 2 == 0 ? new AtomicLong() : null;
        meteredBytes = bytes;
        return bytes == null ? null : batch -> bytes.addAndGet(batch.encodedBytes());
    }

    @Override
    public void beginChunked(long watchId, long headerRevision, boolean fragment, long eventBytes) {
        assertThat(isWritable()).isTrue();
        CheckedWatch watch = known(watchId);
        assertThat(fragment).isEqualTo(watch.request().options().fragment());
        if (!fragment && meteredBytes != null) {
            assertThat(meteredBytes).as("the meter has seen all events").hasValue(eventBytes);
        }
        chunkedWatch = watch;
        chunkedHeader = headerRevision;
        chunkedBytes = fragment ? -1 : eventBytes;
        chunkedRevision = 0;
    }

    /** A response is completed even if its watcher is canceled halfway. */
    @Override
    public void chunk(EventBatch batch, boolean last) {
        CheckedWatch watch = Objects.requireNonNull(chunkedWatch);
        assertThat(acceptsChunk()).isTrue();
        consumeCapacity();
        chunks++;
        if (chunkedRevision == 0) {
            watch.responseBegins(batch, chunkedHeader);
            chunkedRevision = batch.change(0).revision();
        }
        assertThat(batch.change(0).revision()).isGreaterThanOrEqualTo(chunkedRevision);
        if (chunkedBytes >= 0) {
            assertThat(batch.lastRevision())
                    .as("one message is about one revision")
                    .isEqualTo(chunkedRevision);
        }
        chunkedRevision = batch.lastRevision();
        checkEvents(watch, batch, chunkedHeader);
        if (chunkedBytes >= 0) {
            chunkedBytes -= batch.encodedBytes();
            assertThat(chunkedBytes).as("remaining bytes").isGreaterThanOrEqualTo(0);
            assertThat(chunkedBytes == 0).isEqualTo(last);
        }
        if (last) {
            chunkedWatch = null;
            watch.responseEnds();
        }
    }

    @Override
    public int headerBytes(long revision) {
        return 10;
    }

    @Override
    public void created(long watchId, long revision) {
        written();
        CheckedWatch watch = creating.remove();
        assertThat(watch.isValid()).isTrue();
        assertThat(revision).isEqualTo(store.publishedRevision());
        assertThat(watch.request().watchId()).isIn(0L, watchId);
        watch.created(watchId);
        if (watch.request().startRevision() == 0 || watch.request().startRevision() > revision) {
            createdSynced.add(watch);
        }
        assertThat(watches.put(watchId, watch)).isNull();
        ended.remove(watchId);
    }

    @Override
    public void rejected(String reason, long revision) {
        written();
        CheckedWatch watch = creating.remove();
        assertThat(!watch.isValid() || watches.containsKey(watch.request().watchId()))
                .as(reason)
                .isTrue();
    }

    @Override
    public void canceled(long watchId, long revision) {
        written();
        assertThat(watches.remove(watchId) != null || ended.remove(watchId)).isTrue();
        assertThat(revision).isEqualTo(store.publishedRevision());
    }

    @Override
    public void compacted(long watchId, long compactRevision) {
        written();
        cancels++;
        CheckedWatch watch = known(watchId);
        watches.remove(watchId);
        ended.add(watchId);
        assertThat(compactRevision).isEqualTo(store.compactedRevision());
        watch.compacted(compactRevision);
    }

    @Override
    public void progress(long watchId, long revision) {
        written();
        progressCount++;
        consumeCapacity();
        assertThat(chunkedWatch).as("a chunked response is contiguous").isNull();
        assertThat(revision).isLessThanOrEqualTo(store.publishedRevision());
        if (watchId == WatchStream.NO_WATCHER) {
            assertThat(watches).isNotEmpty();
            watches.values().forEach(watch -> watch.progress(revision));
        } else {
            known(watchId).progress(revision);
        }
    }

    @Override
    public void events(long watchId, long headerRevision, EventBatch batch, boolean fragment) {
        CheckedWatch watch = known(watchId);
        assertThat(chunkedWatch).as("a chunked response is contiguous").isNull();
        assertThat(fragment && !watch.request().options().fragment()).isFalse();
        if (inFragments == null) {
            consumeCapacity();
            watch.responseBegins(batch, headerRevision);
        } else {
            assertThat(inFragments).as("fragments are contiguous").isSameAs(watch);
            inFragments = null;
        }
        checkEvents(watch, batch, headerRevision);
        if (fragment) {
            inFragments = watch;
        } else {
            watch.responseEnds();
        }
    }

    private void consumeCapacity() {
        assertThat(capacity).as("at most one response beyond the capacity").isNotNegative();
        capacity -= capacity == Transcript.UNLIMITED ? 0 : 1;
    }

    private void checkEvents(CheckedWatch watch, EventBatch batch, long headerRevision) {
        written();
        assertThat(headerRevision).isBetween(batch.lastRevision(), store.publishedRevision());
        watch.events(batch, headerRevision);
        if (staysSynced && createdSynced.contains(watch)) {
            assertThat(batch.change(0).revision())
                    .as("one response per revision")
                    .isEqualTo(headerRevision);
            assertThat(headerRevision).as("a stream is in revision order").isGreaterThanOrEqualTo(streamRevision);
            streamRevision = headerRevision;
        }
        delivered += batch.size();
    }

    @Override
    public void flush() {
        assertThat(inFragments).as("fragments are contiguous").isNull();
        unflushed = false;
    }

    @Override
    public void fail(Throwable cause) {
        violation = cause instanceof AssertionError error ? error : new AssertionError("stream failed", cause);
    }

    private void throwViolation() {
        if (violation != null) {
            throw violation;
        }
    }

    private CheckedWatch known(long watchId) {
        CheckedWatch watch = watches.get(watchId);
        if (watch == null) {
            throw new AssertionError("there is no watcher " + watchId);
        }
        return watch;
    }

    private void written() {
        assertThat(closed).as("a closed stream is silent").isFalse();
        assertThat(inFragments).as("fragments are contiguous").isNull();
        unflushed = true;
    }
}
