/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Writes events and progress to one stream, and sends them on together; owned by the loop of its shard. Answers to
 * requests go out at once, from {@link WatchStream} itself. A sink that throws costs its own stream, and nobody else's.
 *
 * <p>Clients such as etcd's grpc-proxy and APISIX resume after the header revision of an event response, so it never
 * covers an event that the watcher has yet to get. It is the revision of the last event, except that the last response
 * of a catch-up pass has the revision up to which the pass has read: like etcd's, that is usually the current one.
 */
final class StreamWriter {
    private final WatchShard shard;
    private final WatchStream stream;
    private final WatchSink sink;

    /** Something was written that is to be sent on. */
    private boolean dirty;

    StreamWriter(WatchShard shard, WatchStream stream, WatchSink sink) {
        this.shard = shard;
        this.stream = stream;
        this.sink = sink;
    }

    /** Writes all that was found for one synced watcher. */
    Delivery deliver(Watcher watcher, Matches matches) {
        Delivery delivery;
        do {
            delivery = deliverNext(watcher, matches, 0);
        } while (delivery == Delivery.MORE);
        return delivery;
    }

    /**
     * Writes the next response of what was found for one watcher.
     *
     * @param scannedRevision the last revision that a catch-up pass has read, 0 for a synced watcher
     */
    Delivery deliverNext(Watcher watcher, Matches matches, long scannedRevision) {
        try {
            return write(watcher, matches, scannedRevision);
        } catch (RuntimeException | Error e) {
            stream.fail(e);
            return Delivery.ALL;
        }
    }

    private Delivery write(Watcher watcher, Matches matches, long scannedRevision) {
        int options = watcher.options();
        int index = matches.firstWanted(matches.firstAtOrAbove(watcher.nextRevision()), options);
        if (index < matches.size()) {
            if (!sink.isWritable()) {
                watcher.moveTo(matches.revision(index));
                return Delivery.FULL;
            }
            EventBatch batch = matches.batch(index, options, watcher.bareRevision(), shard.batchSource());
            if (batch == null) {
                watcher.moveTo(matches.revision(index));
                return Delivery.LONG;
            }
            if (isForParts(batch) || (scannedRevision != 0 && isForFragments(watcher, batch))) {
                watcher.moveTo(matches.revision(index));
                return Delivery.LONG;
            }
            // Catch-up may have waited since it read: a compaction may have moved what the batch looked for.
            if (scannedRevision != 0 && shard.states().lacksPrevious(watcher, matches.revision(index))) {
                return Delivery.BEHIND;
            }
            long last = batch.lastRevision();
            boolean hasMore = matches.firstWanted(matches.firstAtOrAbove(last + 1), options) < matches.size();
            boolean isComplete = !hasMore && matches.cutRevision() == 0;
            send(watcher, batch, isComplete ? Math.max(last, scannedRevision) : last);
            watcher.toldBelow(last + 1);
            if (hasMore) {
                return Delivery.MORE;
            }
        }
        long cut = matches.cutRevision();
        if (cut == 0) {
            return Delivery.ALL;
        }
        boolean isLong = matches.isLong() && watcher.nextRevision() <= cut;
        watcher.moveTo(cut);
        return isLong ? Delivery.LONG : Delivery.BEHIND;
    }

    /** Whether a response would take too much of the memory that clients have left who do not read. */
    private boolean isForParts(EventBatch batch) {
        return batch.encodedBytes() > shard.limits().revision().partBytes() && sink.prefersParts();
    }

    /** Whether what a watcher lacks is so large that it should come in parts, together with what follows. */
    private boolean isForFragments(Watcher watcher, EventBatch batch) {
        return watcher.has(Watcher.FRAGMENT)
                && batch.encodedBytes() > shard.limits().revision().partBytes();
    }

    private void send(Watcher watcher, EventBatch batch, long header) {
        if (watcher.has(Watcher.FRAGMENT)) {
            long base = ResponseSize.base(sink.headerBytes(header), watcher.id);
            List<EventBatch> parts =
                    Fragments.split(batch, base, shard.limits().stream().fragmentBytes());
            for (int i = 0; i < parts.size(); i++) {
                sink.events(watcher.id, header, parts.get(i), i < parts.size() - 1);
            }
        } else {
            sink.events(watcher.id, header, batch, false);
        }
        watcher.gotEvents();
        shard.observer().eventsSent(batch.size());
        markDirty();
    }

    /** See {@link WatchSink#newMeter}. */
    @Nullable
    Consumer<EventBatch> newMeter() {
        return sink.newMeter();
    }

    /** Whether the sink takes the next part of a long response; if not, it will say when it does. */
    boolean takes(LongResponse response) {
        return (response.hasBegun() || sink.isWritable()) && sink.takesPart();
    }

    /** Writes a part of a long response; returns false if the sink does not take it now, or broke. */
    boolean write(LongResponse response) {
        if (!takes(response)) {
            return false;
        }
        guarded(() -> writePart(response));
        return !stream.isClosed();
    }

    private void writePart(LongResponse response) {
        Watcher watcher = response.watcher();
        if (!response.hasBegun()) {
            boolean fragment = watcher.has(Watcher.FRAGMENT);
            sink.beginLong(watcher.id, response.lastRevision(), fragment, response.eventBytes());
        }
        EventBatch part = response.takePart();
        sink.part(part, response.isDone());
        watcher.gotEvents();
        shard.observer().eventsSent(part.size());
        markDirty();
    }

    /** Tells a watcher that it has everything up to a revision. */
    void progress(Watcher watcher, long revision) {
        guarded(() -> sink.progress(watcher.id, revision));
        watcher.toldBelow(revision + 1);
        markDirty();
    }

    /** Tells all watchers the same at once. */
    void progress(long revision) {
        guarded(() -> sink.progress(WatchStream.NO_WATCHER, revision));
        markDirty();
    }

    /** Tells a watcher that it was overtaken by compaction. */
    void compacted(Watcher watcher, long compacted) {
        guarded(() -> sink.compacted(watcher.id, compacted));
        markDirty();
    }

    /** Sends on what was written since the last time. */
    void flush() {
        if (dirty) {
            dirty = false;
            guarded(sink::flush);
        }
    }

    private void guarded(Runnable work) {
        if (stream.isClosed()) {
            return;
        }
        try {
            work.run();
        } catch (RuntimeException | Error e) {
            stream.fail(e);
        }
    }

    private void markDirty() {
        if (!dirty) {
            dirty = true;
            shard.toFlush(this);
        }
    }
}
