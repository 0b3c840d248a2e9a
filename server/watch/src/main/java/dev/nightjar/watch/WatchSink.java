/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.watch.model.EventBatch;
import dev.nightjar.watch.stats.ClientInfo;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The transport of one watch stream. Called on the shard's event loop, in the order in which the client must see the
 * responses.
 *
 * <p>The sink encodes each response immediately and retains no arguments, except changes that it has
 * {@linkplain dev.nightjar.mvcc.changes.Change#load loaded}. During a call it may invoke {@link WatchStream#close()},
 * {@link WatchStream#onWritable()} and {@link WatchStream#findWatchers} on its own stream, but nothing else in the engine.
 */
public interface WatchSink {

    /**
     * Returns whether the stream accepts another response. After returning false, the sink must call
     * {@link WatchStream#onWritable()} when that changes. A stream with several watchers may still get one more response.
     */
    boolean isWritable();

    /**
     * Returns whether a synced watcher may get several revisions in one response. Such a stream has no send queue, and no
     * order across its watchers. The result must not change.
     */
    default boolean allowsBatching() {
        return false;
    }

    /**
     * Returns whether the client relies on etcd's delays to limit its retries. If so, a cancellation by compaction and a
     * repeated catch-up wait for up to 100 ms.
     */
    default boolean throttlesRetries() {
        return false;
    }

    /** Returns whether memory is short, so that any response larger than one chunk should be chunked. */
    default boolean prefersChunks() {
        return false;
    }

    /**
     * Returns whether {@code progress_notify} watchers are notified periodically. If not, they are notified only before
     * a compaction.
     */
    default boolean wantsPeriodicProgress() {
        return true;
    }

    /** Returns the encoded size of the response header for a revision. */
    int headerBytes(long revision);

    void created(long watchId, long revision);

    /** Rejects a create request: {@code created} and {@code canceled} are both set, and the watch ID is -1. */
    void rejected(String reason, long revision);

    /** Acknowledges a cancel request. */
    void canceled(long watchId, long revision);

    /** Cancels a watcher whose next revision is compacted. */
    void compacted(long watchId, long compactRevision);

    /** Sends a progress notification; a {@code watchId} of -1 covers all watchers of the stream. */
    void progress(long watchId, long revision);

    /**
     * Sends events to one watcher. The fragments of a response are sent without other calls between them.
     *
     * @param headerRevision the watcher has all its events up to this revision; the same in all fragments
     * @param batch whole revisions, unless the response is fragmented
     * @param fragment whether more fragments follow
     */
    void events(long watchId, long headerRevision, EventBatch batch, boolean fragment);

    /**
     * Returns a consumer that measures the next unfragmented chunked response in the sink's own encoding, such as JSON,
     * or null if the protobuf size is sufficient. It receives all events on a history reader before
     * {@link #beginChunked}. If a response is abandoned before it starts, a new meter replaces this one.
     */
    default @Nullable Consumer<EventBatch> newMeter() {
        return null;
    }

    /**
     * Starts a chunked response. Until its last chunk, {@link #isWritable} returns false and the sink queues all other
     * responses.
     *
     * @param fragment whether each chunk is a separate message
     * @param eventBytes the encoded size of all events if they form one message
     */
    void beginChunked(long watchId, long headerRevision, boolean fragment, long eventBytes);

    /**
     * Returns whether the stream accepts the next chunk. A result of false has the same contract as in
     * {@link #isWritable}.
     */
    boolean acceptsChunk();

    /** Returns whether there is memory to read another chunk, with the same contract as {@link #acceptsChunk}. */
    default boolean hasMemoryForChunk() {
        return true;
    }

    /** Sends the next chunk of the current response. */
    void chunk(EventBatch batch, boolean last);

    /** Flushes the responses written so far. */
    void flush();

    /** Called after the response to a create or cancel request. A sink may flush later in the same task instead. */
    default void endRequest() {
        flush();
    }

    /** Returns the bytes written but not yet read by the client, for stats. */
    default long queuedBytes() {
        return 0;
    }

    /** Describes the client, for stats. */
    default ClientInfo client() {
        return ClientInfo.INTERNAL;
    }

    /** Ends the call with an error, because history could not be read or this sink threw. The stream is already closed. */
    void fail(Throwable cause);
}
