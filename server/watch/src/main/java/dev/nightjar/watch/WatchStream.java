/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.mvcc.range.KeySelector;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatcherState;
import dev.nightjar.watch.source.WatchHistory;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The requests of one client stream; etcd's {@code watchStream}. Responses go to the stream's {@link WatchSink}.
 *
 * <p>All methods must be called on the shard's event loop, in the order in which the requests arrived. The caller
 * checks permissions and memory, and applies backpressure by limiting the requests while the sink is not writable. After
 * {@link #close}, all methods do nothing.
 */
public final class WatchStream {
    /** The ID in a response that rejects a watcher, or that reports progress for all watchers. */
    static final long NO_WATCHER = -1;

    private final StreamState stream;
    private final WatchSink sink;
    private final WatcherStateMachine watchers;
    private final StreamRegistry streams;
    private final EventNotifier notifier;
    private final ProgressNotifier progress;
    private final WatchHistory history;
    private final Consumer<StreamState> writabilityListener;
    private long nextId;

    WatchStream(
            StreamState stream,
            WatcherStateMachine watchers,
            StreamRegistry streams,
            EventNotifier notifier,
            ProgressNotifier progress,
            WatchHistory history,
            Consumer<StreamState> writabilityListener) {
        this.stream = stream;
        this.watchers = watchers;
        this.streams = streams;
        this.notifier = notifier;
        this.progress = progress;
        this.history = history;
        this.writabilityListener = writabilityListener;
        sink = stream.sink();
    }

    /** Creates a watcher. Sends one {@code created} response, which may reject it. */
    public void create(WatchCreate request) {
        notifier.expedite(stream);
        if (isClosed()) {
            return;
        }
        // Activate before reading the revisions, so that no later write or compaction is missed.
        if (watchers.activate()) {
            notifier.skipToPublished();
        }
        long compacted = history.compactedRevision();
        long published = history.publishedRevision();
        String error = validate(request);
        if (error == null) {
            accept(request, compacted, published);
        } else {
            sink.rejected(error, published);
        }
        watchers.deactivateIfEmpty();
        sink.endRequest();
    }

    /** Sends the response to a create request that the caller has rejected. */
    public void reject(String reason) {
        if (!isClosed()) {
            sink.rejected(reason, history.publishedRevision());
            sink.endRequest();
        }
    }

    /** Cancels a watcher. As in etcd, an unknown ID gets no response. */
    public void cancel(long watchId) {
        notifier.expedite(stream);
        if (isClosed()) {
            return;
        }
        Watcher watcher = stream.watchers().get(watchId);
        if (watcher != null) {
            watchers.cancel(watcher);
        } else if (!stream.removeCompactedId(watchId)) {
            return;
        }
        sink.canceled(watchId, history.publishedRevision());
        sink.endRequest();
    }

    /**
     * Requests a progress notification. If all watchers are synced, one response covers them all; otherwise each synced
     * watcher gets its own. The responses wait until the sink is writable.
     */
    public void requestProgress() {
        if (!isClosed() && stream.hasWatchers()) {
            progress.request(stream, history.publishedRevision());
        }
    }

    /**
     * Returns the revision up to which a watcher's events have been passed to the sink, or 0 if there is no such
     * watcher. Unlike a progress notification, this also covers a watcher that is lagging. Only for a sink that {@linkplain
     * WatchSink#allowsBatching allows batching}, and so has no send queue.
     */
    public long deliveredRevision(long watchId) {
        Watcher watcher = stream.watchers().get(watchId);
        if (watcher == null) {
            return 0;
        }
        boolean atCursor = watcher.state() == WatcherState.SYNCED && !stream.hasPending();
        return Math.max(watcher.nextRevision() - 1, atCursor ? notifier.cursor() : 0);
    }

    /** Returns the IDs of the watchers with such keys, in time proportional to the stream's size. A sink may call this. */
    public List<Long> findWatchers(Predicate<KeySelector> keys) {
        List<Long> found = new ArrayList<>();
        stream.watchers().forEach(watcher -> {
            if (keys.test(watcher.range().keys())) {
                found.add(watcher.id);
            }
        });
        return found;
    }

    /** Returns what this stream keeps from being reclaimed. Thread-safe. */
    public Retention retention() {
        return stream.retention();
    }

    public boolean isEmpty() {
        return !stream.hasWatchers();
    }

    /** Returns whether all watchers of the stream are synced. */
    public boolean isSynced() {
        return stream.isSynced();
    }

    /** Signals that the client accepts data again. Restarts the stall timer even if the sink stays unwritable. */
    public void onWritable() {
        writabilityListener.accept(stream);
    }

    /** Closes the stream and all its watchers without sending anything. */
    public void close() {
        streams.close(stream);
    }

    boolean isClosed() {
        return stream.isClosed();
    }

    /** Returns the error message for the client, or null if the request is valid. */
    private @Nullable String validate(WatchCreate request) {
        if (request.startRevision() < 0) {
            return "etcdserver: mvcc: required revision has been compacted";
        }
        if (request.keys().size() == 0) {
            return "mvcc: watcher range is empty";
        }
        if (request.watchId() == NO_WATCHER) {
            return "mvcc: watch ID -1 is reserved";
        }
        if (request.watchId() != 0 && stream.watchers().get(request.watchId()) != null) {
            return "mvcc: duplicate watch ID provided on the WatchStream";
        }
        return null;
    }

    private void accept(WatchCreate request, long compacted, long published) {
        long id = request.watchId() == 0 ? allocateId() : request.watchId();
        stream.removeCompactedId(id);
        sink.created(id, published);
        if (isClosed()) {
            return;
        }
        long start = request.startRevision();
        Watcher watcher =
                new Watcher(stream, id, request.keys(), request.options(), start == 0 ? published + 1 : start);
        if (start > 0 && (start < compacted || (compacted > 0 && history.isFromOtherRestore(start)))) {
            watchers.registerCompacted(watcher);
        } else {
            watcher.setFutureStart(start > notifier.cursor());
            if (start == compacted) {
                watcher.markStartsAtCompaction();
            }
            watchers.register(watcher);
            progress.onCreated(watcher);
        }
    }

    private long allocateId() {
        while (stream.isIdInUse(nextId)) {
            nextId++;
        }
        return nextId++;
    }
}
