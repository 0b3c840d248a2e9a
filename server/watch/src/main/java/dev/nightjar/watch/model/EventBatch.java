/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.model;

import com.google.protobuf.CodedOutputStream;
import dev.nightjar.mvcc.changes.Change;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The events of one response, in revision order. Watchers with the same range and filters share a batch, and with it
 * the encoded bytes. Confined to one event loop; a sink must not retain it.
 */
public final class EventBatch {
    private static final int TAG_BYTES = 1;

    /** Encoded size of {@code fragment = true} or of {@code type = DELETE}. */
    private static final int FLAG_BYTES = 2;

    private final Change[] changes;
    private final byte @Nullable [] @Nullable [] prevKv;
    private final int from;
    private final int to;
    private byte @Nullable [] encoded;
    private @Nullable Map<Format, byte[]> otherEncodings;
    private boolean encodedBefore;
    private long encodedBytes = -1;

    /**
     * Wraps the non-empty index range {@code [from, to)} of the arrays without copying.
     *
     * @param prevKv the encoded previous key-value of each change; null if not requested
     */
    public EventBatch(Change[] changes, byte @Nullable [] @Nullable [] prevKv, int from, int to) {
        if (from >= to) {
            throw new IllegalArgumentException("a batch has at least one event");
        }
        this.changes = changes;
        this.prevKv = prevKv;
        this.from = from;
        this.to = to;
    }

    public int size() {
        return to - from;
    }

    public Change change(int index) {
        return changes[from + Objects.checkIndex(index, size())];
    }

    /** Returns the encoded {@code prev_kv} of an event, or null if it was not requested or does not exist. */
    public byte @Nullable [] prevKv(int index) {
        return prevKv == null ? null : prevKv[from + Objects.checkIndex(index, size())];
    }

    public long lastRevision() {
        return changes[to - 1].revision();
    }

    /** Returns the size of the events in an encoded {@code WatchResponse}. */
    public long encodedBytes() {
        if (encodedBytes < 0) {
            long bytes = 0;
            for (int i = 0; i < size(); i++) {
                bytes += eventBytes(i);
            }
            encodedBytes = bytes;
        }
        return encodedBytes;
    }

    /** Returns the bytes cached by {@link #cacheEncoded}, or null. */
    public byte @Nullable [] encoded() {
        return encoded;
    }

    /**
     * Offers the encoded events for reuse. They are copied on the second call, as most batches have only one watcher.
     */
    public void cacheEncoded(byte[] source, int begin, int end) {
        if (encodedBefore) {
            encoded = Arrays.copyOfRange(source, begin, end);
        }
        encodedBefore = true;
    }

    /**
     * Returns the events in another format than etcd's. They are encoded once for all watchers, and must not be
     * modified.
     */
    public byte[] encodedAs(Format format) {
        if (otherEncodings == null) {
            otherEncodings = HashMap.newHashMap(1);
        }
        return otherEncodings.computeIfAbsent(format, key -> key.encode(this));
    }

    /** A wire format of events. Equal formats produce equal bytes. */
    public interface Format {
        byte[] encode(EventBatch batch);
    }

    /** Returns a view of the events in {@code [fromIndex, toIndex)}. */
    public EventBatch slice(int fromIndex, int toIndex) {
        return new EventBatch(changes, prevKv, from + fromIndex, from + toIndex);
    }

    /**
     * Splits the batch so that each response stays below {@code limitBytes}, unless a single event exceeds it.
     *
     * @param baseBytes size of a response without events; see {@link #baseBytes}
     */
    public List<EventBatch> fragments(long baseBytes, long limitBytes) {
        if (size() < 2 || baseBytes + encodedBytes() < limitBytes) {
            return List.of(this);
        }
        long emptyBytes = baseBytes + FLAG_BYTES;
        List<EventBatch> fragments = new ArrayList<>();
        int start = 0;
        long bytes = emptyBytes;
        for (int i = 0; i < size(); i++) {
            long eventBytes = eventBytes(i);
            if (i > start && bytes + eventBytes >= limitBytes) {
                fragments.add(slice(start, i));
                start = i;
                bytes = emptyBytes;
            }
            bytes += eventBytes;
        }
        fragments.add(slice(start, size()));
        return List.copyOf(fragments);
    }

    /** Returns the encoded size of a response without its events and fragment flag. */
    public static long baseBytes(int headerBytes, long watchId) {
        return (long) headerBytes + (watchId == 0 ? 0 : TAG_BYTES + CodedOutputStream.computeInt64SizeNoTag(watchId));
    }

    /**
     * Returns the encoded size of one event, including its tag and length.
     *
     * @param previousBytes length of the encoded previous key-value, or -1 for none
     */
    public static long eventBytes(boolean delete, int keyValueBytes, int previousBytes) {
        return fieldBytes((delete ? FLAG_BYTES : 0)
                + fieldBytes(keyValueBytes)
                + (previousBytes < 0 ? 0 : fieldBytes(previousBytes)));
    }

    private long eventBytes(int index) {
        Change change = change(index);
        byte[] prevKv = prevKv(index);
        return eventBytes(change.isDelete(), change.keyValueBytes(), prevKv == null ? -1 : prevKv.length);
    }

    private static long fieldBytes(long contentBytes) {
        return TAG_BYTES + CodedOutputStream.computeUInt64SizeNoTag(contentBytes) + contentBytes;
    }
}
