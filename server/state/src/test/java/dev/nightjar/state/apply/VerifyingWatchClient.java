/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.state.apply.SnapshotWatchTest.Event;
import dev.nightjar.watch.WatchSink;
import dev.nightjar.watch.WatchStream;
import dev.nightjar.watch.model.EventBatch;
import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatchOptions;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** A watch client that verifies the responses it receives against the leader's history. */
final class VerifyingWatchClient implements WatchSink {
    private final List<Event> history;
    private final MvccStore store;
    private final Map<Long, Watch> watches = new TreeMap<>();
    private final Queue<Watch> creating = new ArrayDeque<>();
    private @Nullable WatchStream stream;
    private int credits = Integer.MAX_VALUE;
    private int cancels;
    private @Nullable Throwable failure;

    private static final class Watch {
        private final String key;
        private final boolean previous;

        /** The first revision that responses have not covered yet. */
        private long next;

        /** The last revision at which the watch was known to be synced. */
        private long synced;

        Watch(String key, long next, boolean previous) {
            this.key = key;
            this.next = next;
            this.previous = previous;
        }

        boolean matches(Event event) {
            return event.revision() >= next && (key.isEmpty() || event.key().equals(key));
        }
    }

    /** @param store the store of the watched member */
    VerifyingWatchClient(List<Event> history, MvccStore store) {
        this.history = history;
        this.store = store;
    }

    void open(WatchStream opened) {
        stream = opened;
    }

    private WatchStream stream() {
        return Objects.requireNonNull(stream);
    }

    /** Watches one key, or all keys if it is empty. */
    void watch(String key, long start, WatchOptions options) {
        creating.add(new Watch(key, start == 0 ? store.publishedRevision() + 1 : start, options.prevKv()));
        byte[] first = key.isEmpty() ? new byte[1] : key.getBytes(StandardCharsets.UTF_8);
        stream().create(new WatchCreate(first, new byte[key.isEmpty() ? 1 : 0], start, 0, options));
    }

    /** Accepts the given number of further responses. */
    void read(int responses) {
        credits = responses;
        if (credits > 0) {
            stream().onWritable();
        }
    }

    /** Call when no tasks are pending: a client that is reading must have received all published events. */
    void markSynced() {
        if (credits > 0) {
            assertComplete();
            watches.values().forEach(watch -> watch.synced = store.publishedRevision());
        }
    }

    void assertComplete() {
        assertNoFailure();
        long published = store.publishedRevision();
        for (Watch watch : watches.values()) {
            assertThat(history).noneMatch(event -> event.revision() <= published && watch.matches(event));
        }
    }

    void assertNoFailure() {
        if (failure != null) {
            throw new AssertionError("the stream has failed", failure);
        }
    }

    /** Returns the number of watches canceled by compaction. */
    int cancels() {
        return cancels;
    }

    private Watch watchById(long id) {
        return Objects.requireNonNull(watches.get(id), "unknown watch ID");
    }

    @Override
    public boolean isWritable() {
        return credits > 0;
    }

    @Override
    public int headerBytes(long revision) {
        return 0;
    }

    @Override
    public void created(long watchId, long revision) {
        assertThat(revision).isEqualTo(store.publishedRevision());
        assertThat(watches.put(watchId, creating.remove())).isNull();
    }

    @Override
    public void rejected(String reason, long revision) {
        throw new AssertionError(reason);
    }

    @Override
    public void canceled(long watchId, long revision) {
        throw new AssertionError("unexpected cancellation of watch " + watchId);
    }

    @Override
    public void compacted(long watchId, long compactRevision) {
        Watch watch = watchById(watchId);
        assertThat(compactRevision).isEqualTo(store.compactedRevision());
        assertThat(Math.max(watch.next, watch.synced + 1)).isLessThan(compactRevision);
        watches.remove(watchId);
        cancels++;
    }

    @Override
    public void progress(long watchId, long revision) {
        assertThat(revision).isLessThanOrEqualTo(store.publishedRevision());
        watches.forEach((id, watch) -> {
            if (watchId < 0 || id == watchId) {
                assertThat(history).noneMatch(event -> event.revision() <= revision && watch.matches(event));
                watch.next = Math.max(watch.next, revision + 1);
            }
        });
    }

    @Override
    public void events(long watchId, long headerRevision, EventBatch batch, boolean fragment) {
        assertThat(credits).as("at most one response beyond the credits").isNotNegative();
        credits -= credits == Integer.MAX_VALUE ? 0 : 1;
        assertThat(headerRevision).isBetween(batch.lastRevision(), store.publishedRevision());
        Watch watch = watchById(watchId);
        for (int i = 0; i < batch.size(); i++) {
            Event expected = history.stream().filter(watch::matches).findFirst().orElseThrow();
            Event event = Event.of(batch.change(i), batch.prevKv(i));
            // The previous value of an event at or below the compacted revision may be gone.
            boolean prevKvCompacted = event.revision() <= store.compactedRevision()
                    && event.previous().isEmpty();
            assertThat(event).isEqualTo(watch.previous && !prevKvCompacted ? expected : expected.withoutPrevious());
            watch.next = event.revision() + 1;
        }
    }

    @Override
    public void beginChunked(long watchId, long headerRevision, boolean fragment, long eventBytes) {
        throw new AssertionError("unexpected chunked response");
    }

    @Override
    public boolean acceptsChunk() {
        throw new AssertionError("unexpected chunked response");
    }

    @Override
    public void chunk(EventBatch batch, boolean last) {
        throw new AssertionError("unexpected chunked response");
    }

    @Override
    public void flush() {}

    @Override
    public void fail(Throwable cause) {
        failure = cause; // an exception thrown here would be swallowed
    }
}
