/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import dev.nightjar.core.mvcc.Change;
import dev.nightjar.core.watch.WatchSink;
import dev.nightjar.core.watch.WatchStream;
import dev.nightjar.core.watch.WatcherQuota;
import dev.nightjar.core.watch.model.EventBatch;
import dev.nightjar.core.watch.model.WatchCreate;
import dev.nightjar.core.watch.model.WatchOptions;
import dev.nightjar.server.node.Node;
import io.netty.channel.EventLoop;
import java.util.function.BooleanSupplier;

/** A watch of the server's own, for a call that waits for a key. Owned by the call's loop. */
final class KeyWatch implements WatchSink {

    /** What the watch leads to; each comes as a task of the loop. */
    interface Listener {
        void changed(KeyWatch watch, Change change);

        /** There will be no more: what has happened meanwhile has to be read. */
        void lost(KeyWatch watch);
    }

    private final EventLoop loop;
    private final BooleanSupplier room;
    private final Listener listener;
    private final WatchStream stream;
    private boolean closed;

    /** @param room whether more is welcome; once it was not, {@link #writable} is to tell when it is again */
    KeyWatch(Node node, EventLoop loop, BooleanSupplier room, Listener listener) {
        this.room = room;
        this.loop = loop;
        this.listener = listener;
        this.stream = node.shardOf(loop).openStream(this, new WatcherQuota(1));
    }

    /**
     * Begins to watch; on the loop.
     *
     * @param rangeEnd as the API has it
     */
    KeyWatch start(byte[] key, byte[] rangeEnd, long startRevision) {
        WatchOptions plain = new WatchOptions(false, false, false, false, false);
        stream.create(new WatchCreate(key, rangeEnd, startRevision, 0, plain));
        return this;
    }

    /** There is room again. */
    void writable() {
        stream.writable();
    }

    /** Nothing more comes. */
    void close() {
        closed = true;
        stream.close();
    }

    private void tell(Runnable event) {
        loop.execute(() -> {
            if (!closed) {
                event.run();
            }
        });
    }

    @Override
    public void events(long watchId, long headerRevision, EventBatch batch, boolean fragment) {
        for (int i = 0; i < batch.size(); i++) {
            Change change = batch.change(i);
            change.load(); // the listener runs after this call
            tell(() -> listener.changed(this, change));
        }
    }

    @Override
    public void part(EventBatch batch, boolean last) {
        events(0, 0, batch, !last);
    }

    @Override
    public void rejected(String reason, long revision) {
        tell(() -> listener.lost(this));
    }

    @Override
    public void compacted(long watchId, long compactRevision) {
        tell(() -> listener.lost(this));
    }

    @Override
    public void fail(Throwable cause) {
        tell(() -> listener.lost(this));
    }

    @Override
    public boolean isWritable() {
        return room.getAsBoolean();
    }

    @Override
    public boolean takesPart() {
        return room.getAsBoolean();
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
    public void beginLong(long watchId, long headerRevision, boolean fragment, long eventBytes) {}

    @Override
    public void flush() {}
}
