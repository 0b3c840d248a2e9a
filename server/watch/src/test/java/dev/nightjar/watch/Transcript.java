/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.watch.model.EventBatch;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A sink that records each response as a line of text, and accepts as many as the test allows. */
final class Transcript implements WatchSink {
    static final int UNLIMITED = Integer.MAX_VALUE;

    private final String name;
    private final Consumer<String> lines;
    private int capacity = UNLIMITED;
    private boolean mustSignalWritable;
    private int unflushed;
    private @Nullable RuntimeException failure;
    private Runnable duringEvents = () -> {};
    private final List<String> deferred = new ArrayList<>();
    private boolean inChunked;
    private boolean prefersChunks;
    private boolean batching;
    private boolean throttled;
    private boolean fragments;
    private String chunkPrefix = "";

    Transcript(String name, Consumer<String> lines) {
        this.name = name;
        this.lines = lines;
    }

    /** Allows this many more responses. Returns whether the caller must signal writability to the stream. */
    boolean capacity(int responses) {
        capacity = responses;
        boolean mustSignal = mustSignalWritable && capacity > 0;
        if (mustSignal) {
            mustSignalWritable = false;
        }
        return mustSignal;
    }

    /** Runs an action inside every response with events. */
    void onEvents(Runnable action) {
        duringEvents = action;
    }

    void failWith(RuntimeException cause) {
        failure = cause;
    }

    /** Returns the number of responses written since the last flush. */
    int unflushed() {
        return unflushed;
    }

    void allowBatching() {
        batching = true;
    }

    @Override
    public boolean allowsBatching() {
        return batching;
    }

    void throttleRetries() {
        throttled = true;
    }

    @Override
    public boolean throttlesRetries() {
        return throttled;
    }

    void preferChunks(boolean preferred) {
        prefersChunks = preferred;
    }

    @Override
    public boolean prefersChunks() {
        return prefersChunks;
    }

    @Override
    public boolean isWritable() {
        mustSignalWritable |= inChunked;
        return acceptsChunk() && !inChunked;
    }

    @Override
    public boolean acceptsChunk() {
        mustSignalWritable |= capacity <= 0;
        return capacity > 0;
    }

    @Override
    public void beginChunked(long watchId, long headerRevision, boolean fragment, long eventBytes) {
        inChunked = true;
        fragments = fragment;
        chunkPrefix = watchId + " @" + headerRevision + (fragment ? "" : " (" + eventBytes + ")");
    }

    @Override
    public void chunk(EventBatch batch, boolean last) {
        written();
        String text = chunkPrefix + text(batch) + (last ? "" : fragments ? " ..." : " +");
        inChunked = false;
        line(text);
        inChunked = !last;
        chunkPrefix = fragments ? chunkPrefix : "   ";
        if (last) {
            deferred.forEach(this::line);
            deferred.clear();
        }
    }

    @Override
    public int headerBytes(long revision) {
        return 0;
    }

    @Override
    public void created(long watchId, long revision) {
        line(watchId + " created @" + revision);
    }

    @Override
    public void rejected(String reason, long revision) {
        line("-1 created canceled @" + revision + " \"" + reason + "\"");
    }

    @Override
    public void canceled(long watchId, long revision) {
        line(watchId + " canceled @" + revision);
    }

    @Override
    public void compacted(long watchId, long compactRevision) {
        line(watchId + " canceled @0 compact_revision " + compactRevision);
    }

    @Override
    public void progress(long watchId, long revision) {
        consumeCapacity();
        line(watchId + " progress @" + revision);
    }

    @Override
    public void events(long watchId, long headerRevision, EventBatch batch, boolean fragment) {
        written();
        line(watchId + " @" + headerRevision + text(batch) + (fragment ? " ..." : ""));
    }

    private void written() {
        if (failure != null) {
            throw failure;
        }
        consumeCapacity();
        duringEvents.run();
    }

    private void consumeCapacity() {
        if (capacity != UNLIMITED) {
            capacity--;
        }
    }

    private static String text(EventBatch batch) {
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < batch.size(); i++) {
            Change change = batch.change(i);
            text.append(i == 0 ? " " : "; ").append(change.isDelete() ? "DELETE " : "PUT ");
            text.append(StoredValue.decode(change.keyValue()));
            byte[] previous = batch.prevKv(i);
            if (previous != null) {
                text.append(" was ").append(StoredValue.decode(previous));
            }
        }
        return text.toString();
    }

    @Override
    public void flush() {
        unflushed = 0;
    }

    @Override
    public void fail(Throwable cause) {
        inChunked = false;
        line("failed: " + cause.getMessage());
        flush();
    }

    private void line(String text) {
        if (inChunked) {
            deferred.add(text);
            return;
        }
        unflushed++;
        lines.accept(name + " " + text);
    }
}
