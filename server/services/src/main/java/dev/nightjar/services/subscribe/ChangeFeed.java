/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.ChangeHistory;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.replication.WatchShards;
import dev.nightjar.services.watch.WatchServer;
import dev.nightjar.watch.WatchShard;
import dev.nightjar.watch.WatchSink;
import dev.nightjar.watch.WatchStream;
import dev.nightjar.watch.WatcherMemory;
import dev.nightjar.watch.model.EventBatch;
import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatchOptions;
import dev.nightjar.watch.stats.ClientInfo;
import dev.nightjar.wire.RawCall;
import org.jspecify.annotations.Nullable;

/**
 * The watcher of a subscription, on a watch stream of its own. It starts paused: while the snapshot is sent, the engine
 * treats it as a slow watcher and only remembers its position. Confined to the call's event loop.
 */
final class ChangeFeed implements WatchSink, WatcherMemory {
    private static final long WATCH_ID = 1;

    private final RawCall call;
    private final String user;
    private final ResponseSender responses;
    private final SubscribeOptions options;
    private final SubscriptionControl control;
    private final StoreReader store;
    private final WatchShard shard;
    private final WatchStream stream;
    private final ChangeAssembler assembler;
    private boolean paused = true;
    private boolean closed;

    /** The revision at which the current chunked response ends, or 0 if there is none. */
    private long chunkedRevision;

    private @Nullable CatchUp catchUp;

    private record CatchUp(ChangeHistory history, Runnable onSynced) {}

    ChangeFeed(
            RawCall call,
            String user,
            ResponseSender responses,
            SubscribeOptions options,
            StoreReader store,
            WatchShards shards,
            SubscriptionControl control) {
        this.call = call;
        this.user = user;
        this.responses = responses;
        this.options = options;
        this.control = control;
        this.store = store;
        assembler = new ChangeAssembler(call, responses, options.format());
        shard = shards.get(call.eventLoop());
        stream = shard.openStream(this, this);
    }

    /** Creates the watcher for the changes after a revision. The subscription restarts if they have been compacted. */
    void watchAfter(long revision) {
        // Progress notifications become the bookmarks that precede a compaction. Fragments have no size limit per
        // revision.
        WatchOptions flags = new WatchOptions(true, false, false, options.prevKv(), true);
        stream.create(new WatchCreate(options.keys(), revision + 1, WATCH_ID, flags));
    }

    /** Starts to send changes. */
    void resume() {
        paused = false;
        onWritable();
    }

    /** Continues to send changes. While paused, this only tells the engine that the client has not stalled. */
    void onWritable() {
        stream.onWritable();
    }

    /**
     * Lets the watcher read from a pinned history until {@link #endCatchUp}, and runs {@code onSynced} when it no
     * longer needs to.
     */
    void catchUpFrom(ChangeHistory history, Runnable onSynced) {
        if (isSynced()) {
            onSynced.run();
        } else {
            catchUp = new CatchUp(history, onSynced);
            shard.addPinnedHistory(history);
        }
    }

    void endCatchUp() {
        if (catchUp != null) {
            shard.removePinnedHistory(catchUp.history());
            catchUp = null;
        }
    }

    /** Thread-safe. */
    Retention retention() {
        return stream.retention();
    }

    boolean isSynced() {
        return stream.isSynced();
    }

    /** Returns the number of published revisions that the watcher has yet to pass. */
    long lag() {
        return store.publishedRevision() - stream.deliveredRevision(WATCH_ID);
    }

    /** Sends the watcher's position, unless the client has yet to read earlier responses. */
    void sendBookmark() {
        if (isWritable() && call.queuedBytes() == 0) {
            progress(WATCH_ID, stream.deliveredRevision(WATCH_ID));
        }
    }

    void close() {
        closed = true;
        stream.close();
        assembler.discard();
    }

    @Override
    public boolean tryAddQueued(long bytes, boolean optional) {
        return call.memory().tryAddCache(bytes, optional);
    }

    @Override
    public boolean allowsBatching() {
        return true;
    }

    @Override
    public boolean isWritable() {
        return !closed && !paused && chunkedRevision == 0 && call.isWritable();
    }

    @Override
    public boolean prefersChunks() {
        return call.memory().isLow();
    }

    /** The client chooses the interval of its bookmarks. */
    @Override
    public boolean wantsPeriodicProgress() {
        return false;
    }

    @Override
    public int headerBytes(long revision) {
        return 0;
    }

    @Override
    public void created(long watchId, long revision) {}

    @Override
    public void rejected(String reason, long revision) {
        throw new IllegalStateException("the watcher of a valid subscription was rejected: " + reason);
    }

    @Override
    public void canceled(long watchId, long revision) {
        throw new IllegalStateException("a subscription never cancels its watcher");
    }

    @Override
    public void compacted(long watchId, long compactRevision) {
        control.restart(true);
    }

    @Override
    public void progress(long watchId, long revision) {
        if (!closed && control.checkPermission()) {
            responses.bookmark(Math.max(revision, responses.resumeRevision()));
        }
    }

    @Override
    public void events(long watchId, long headerRevision, EventBatch batch, boolean fragment) {
        send(batch, fragment ? 0 : headerRevision);
    }

    @Override
    public void beginChunked(long watchId, long headerRevision, boolean fragment, long eventBytes) {
        chunkedRevision = headerRevision;
    }

    @Override
    public boolean acceptsChunk() {
        return call.isWritable();
    }

    @Override
    public boolean hasMemoryForChunk() {
        return assembler.hasMemory();
    }

    @Override
    public void chunk(EventBatch batch, boolean last) {
        send(batch, last ? chunkedRevision : 0);
        if (last) {
            chunkedRevision = 0;
        }
    }

    private void send(EventBatch batch, long resumeRevision) {
        if (closed || !control.checkPermission()) {
            return;
        }
        if (options.prevKv() && lacksPrevKv(batch)) {
            control.restart(true);
        } else {
            assembler.add(batch, resumeRevision);
        }
    }

    /**
     * Like etcd, the engine omits a previous value that compaction has removed. That affects only changes up to the
     * compacted revision.
     */
    private boolean lacksPrevKv(EventBatch batch) {
        long compacted = store.compactedRevision();
        for (int i = 0; i < batch.size() && batch.change(i).revision() <= compacted; i++) {
            Change change = batch.change(i);
            if (batch.prevKv(i) == null
                    && (change.isDelete()
                            || EventFormat.parse(change.keyValue()).getVersion() > 1)) {
                return true;
            }
        }
        return false;
    }

    /** The call flushes by itself. This ends a task that wrote responses, so the watcher may have become synced. */
    @Override
    public void flush() {
        if (catchUp != null && isSynced()) {
            catchUp.onSynced().run();
        }
    }

    @Override
    public long queuedBytes() {
        return call.queuedBytes();
    }

    @Override
    public ClientInfo client() {
        return new ClientInfo(WatchServer.clientAddress(call), user, true, options.keysOnly());
    }

    @Override
    public void fail(Throwable cause) {
        control.abort(cause);
    }
}
