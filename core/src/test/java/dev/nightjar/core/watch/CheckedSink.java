/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.core.watch.model.EventBatch;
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
 * A sink that holds every response against the promises of the API: for each watch those of {@link CheckedWatch}, for
 * the stream that responses come whole, only while there is room, and never for a watch that has ended.
 */
class CheckedSink implements WatchSink {
    private final MemoryStore store;
    private final Map<Long, CheckedWatch> watches = new HashMap<>();
    private final Set<Long> ended = new HashSet<>();
    private final ArrayDeque<CheckedWatch> creating = new ArrayDeque<>();
    private int room = Transcript.UNLIMITED;
    private boolean owesWritable;
    private @Nullable CheckedWatch inFragments;
    private @Nullable CheckedWatch inLong;
    private long longHeader;
    private long longBytes;
    private long longRevision;
    private @Nullable AtomicLong meteredBytes;
    private int meters;
    private boolean unflushed;
    private boolean closed;

    /** What is wrong: told to the stream by an exception, which the stream ends with. */
    private @Nullable AssertionError found;

    long delivered;
    long longParts;
    long cancels;
    long bookmarks;

    /** How often there was no room. */
    long refusals;

    /** How often a long response was to come in parts because memory was short. */
    long savings;

    private boolean savesMemory;

    CheckedSink(MemoryStore store) {
        this.store = store;
    }

    /** By the ids that the server knows them by. */
    Map<Long, CheckedWatch> watches() {
        throwFound();
        return watches;
    }

    /** Ids that ended by compaction and were not yet canceled by the client. */
    Set<Long> ended() {
        return ended;
    }

    void creating(CheckedWatch watch) {
        creating.add(watch);
    }

    boolean room(int responses) {
        room = responses;
        boolean owed = owesWritable && room > 0;
        owesWritable &= !owed;
        return owed;
    }

    /** From now on wants long responses in parts, or no longer. */
    void memoryTurns() {
        savesMemory = !savesMemory;
    }

    @Override
    public boolean prefersParts() {
        savings += savesMemory ? 1 : 0;
        return savesMemory;
    }

    void endOfTask() {
        throwFound();
        assertThat(unflushed).as("everything is flushed when a task ends").isFalse();
        assertThat(inFragments).as("no response is left unfinished").isNull();
    }

    /** The stream is closed: from now on there is to be silence. */
    void close() {
        closed = true;
    }

    /** Everything that is published was delivered to everyone. */
    void assertComplete() {
        watches.values().forEach(CheckedWatch::assertComplete);
    }

    @Override
    public boolean isWritable() {
        owesWritable |= inLong != null;
        return takesPart() && inLong == null;
    }

    @Override
    public boolean takesPart() {
        owesWritable |= room <= 0;
        refusals += room <= 0 ? 1 : 0;
        return room > 0;
    }

    /** Every other long response is metered. */
    @Override
    public @Nullable Consumer<EventBatch> newMeter() {
        AtomicLong bytes = meters++ % 2 == 0 ? new AtomicLong() : null;
        meteredBytes = bytes;
        return bytes == null ? null : batch -> bytes.addAndGet(batch.encodedBytes());
    }

    @Override
    public void beginLong(long watchId, long headerRevision, boolean fragment, long eventBytes) {
        assertThat(isWritable()).isTrue();
        CheckedWatch watch = known(watchId);
        assertThat(fragment).isEqualTo(watch.request().options().fragment());
        if (!fragment && meteredBytes != null) {
            assertThat(meteredBytes).as("the meter has seen all events").hasValue(eventBytes);
        }
        inLong = watch;
        longHeader = headerRevision;
        longBytes = fragment ? -1 : eventBytes;
        longRevision = 0;
    }

    /** A watcher that is canceled in the middle gets the rest before it hears of that. */
    @Override
    public void part(EventBatch batch, boolean last) {
        CheckedWatch watch = Objects.requireNonNull(inLong);
        takeRoom();
        longParts++;
        if (longRevision == 0) {
            watch.responseBegins(batch, longHeader);
            longRevision = batch.change(0).revision();
        }
        assertThat(batch.change(0).revision()).isGreaterThanOrEqualTo(longRevision);
        if (longBytes >= 0) {
            assertThat(batch.lastRevision())
                    .as("one message is about one revision")
                    .isEqualTo(longRevision);
        }
        longRevision = batch.lastRevision();
        take(watch, batch, longHeader);
        if (longBytes >= 0) {
            longBytes -= batch.encodedBytes();
            assertThat(longBytes).as("what is still to come").isGreaterThanOrEqualTo(0);
            assertThat(longBytes == 0).isEqualTo(last);
        }
        if (last) {
            inLong = null;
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
        bookmarks++;
        takeRoom();
        assertThat(inLong).as("a long response is contiguous").isNull();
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
        assertThat(inLong).as("a long response is contiguous").isNull();
        assertThat(fragment && !watch.request().options().fragment()).isFalse();
        if (inFragments == null) {
            takeRoom();
            watch.responseBegins(batch, headerRevision);
        } else {
            assertThat(inFragments).as("parts are contiguous").isSameAs(watch);
            inFragments = null;
        }
        take(watch, batch, headerRevision);
        if (fragment) {
            inFragments = watch;
        } else {
            watch.responseEnds();
        }
    }

    private void takeRoom() {
        assertThat(room).as("events and progress only while writable").isPositive();
        room -= room == Transcript.UNLIMITED ? 0 : 1;
    }

    private void take(CheckedWatch watch, EventBatch batch, long headerRevision) {
        written();
        assertThat(headerRevision).isBetween(batch.lastRevision(), store.publishedRevision());
        watch.events(batch, headerRevision);
        delivered += batch.size();
    }

    @Override
    public void flush() {
        assertThat(inFragments).as("parts are contiguous").isNull();
        unflushed = false;
    }

    @Override
    public void fail(Throwable cause) {
        found = cause instanceof AssertionError error ? error : new AssertionError("stream failed", cause);
    }

    private void throwFound() {
        if (found != null) {
            throw found;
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
        assertThat(inFragments).as("parts are contiguous").isNull();
        unflushed = true;
    }
}
