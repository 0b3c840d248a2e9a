/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.lease;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.replication.WatchShards;
import dev.nightjar.watch.WatchSink;
import dev.nightjar.watch.WatchStream;
import dev.nightjar.watch.WatcherMemory;
import dev.nightjar.watch.model.EventBatch;
import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatchOptions;
import dev.nightjar.watch.stats.ClientInfo;
import dev.nightjar.wire.RawCall;
import io.grpc.Status;
import io.netty.channel.EventLoop;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** An internal watch for a lock or election call that waits for a key to change. Confined to the call's event loop. */
final class KeyWatch implements WatchSink {

    private final EventLoop eventLoop;
    private final BooleanSupplier writable;
    private final Predicate<Change> until;
    private final Runnable onDone;
    private final Consumer<Status> onError;
    private final ClientInfo client;
    private final WatchStream stream;
    private boolean closed;

    /**
     * @param writable whether more events are accepted; after it has returned false, {@link #onWritable} must be called
     * @param until receives each change and returns true to stop watching
     * @param onDone runs when {@code until} stops the watch or when the watch is lost, for example to compaction; the
     *     caller must then read the current state
     * @param onError ends the call if the watch is rejected
     */
    KeyWatch(
            WatchShards shards,
            RawCall call,
            String user,
            BooleanSupplier writable,
            Predicate<Change> until,
            Runnable onDone,
            Consumer<Status> onError) {
        this.eventLoop = call.eventLoop();
        this.client = new ClientInfo("", user, false, false); // listings recognize it by the empty address
        this.onError = onError;
        this.writable = writable;
        this.until = until;
        this.onDone = onDone;
        this.stream = shards.get(eventLoop).openStream(this, WatcherMemory.UNMETERED);
        call.memory().keepRequest(); // it covers the key
    }

    void start(RangeQuery range, long startRevision) {
        WatchOptions options = new WatchOptions(false, false, false, false, false);
        stream.create(new WatchCreate(range.key(), range.end(), startRevision, 0, options));
    }

    void onWritable() {
        stream.onWritable();
    }

    /** Stops the watch; no further callbacks run. */
    void close() {
        closed = true;
        stream.close();
    }

    /** Evaluates the condition in a separate event loop task, because a sink must not call back into its shard. */
    private void finishIf(BooleanSupplier condition) {
        eventLoop.execute(() -> {
            if (!closed && condition.getAsBoolean()) {
                close();
                onDone.run();
            }
        });
    }

    @Override
    public void events(long watchId, long headerRevision, EventBatch batch, boolean fragment) {
        for (int i = 0; i < batch.size(); i++) {
            Change change = batch.change(i);
            change.load(); // the change is used after this call has returned
            finishIf(() -> until.test(change));
        }
    }

    @Override
    public void chunk(EventBatch batch, boolean last) {
        events(0, 0, batch, !last);
    }

    @Override
    public void rejected(String reason, long revision) {
        eventLoop.execute(() -> abort(Status.UNAVAILABLE.withDescription(reason)));
    }

    private void abort(Status status) {
        if (!closed) {
            close();
            onError.accept(status);
        }
    }

    @Override
    public void compacted(long watchId, long compactRevision) {
        finishIf(() -> true);
    }

    @Override
    public void fail(Throwable cause) {
        finishIf(() -> true);
    }

    @Override
    public boolean allowsBatching() {
        return true;
    }

    @Override
    public boolean isWritable() {
        return writable.getAsBoolean();
    }

    @Override
    public boolean acceptsChunk() {
        return writable.getAsBoolean();
    }

    @Override
    public int headerBytes(long revision) {
        return 0;
    }

    @Override
    public void created(long watchId, long revision) {}

    @Override
    public void canceled(long watchId, long revision) {}

    @Override
    public void progress(long watchId, long revision) {}

    @Override
    public void beginChunked(long watchId, long headerRevision, boolean fragment, long eventBytes) {}

    @Override
    public void flush() {}

    @Override
    public ClientInfo client() {
        return client;
    }
}
