/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.KeyValue;
import dev.nightjar.services.ProtoEncoding;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.watch.model.EventBatch;
import java.io.ByteArrayOutputStream;

/** Encodes events as elements of {@code Changes.events}. Stored key-values are already in wire format. */
record EventFormat(boolean keysOnly, boolean times, boolean authors) implements EventBatch.Format {

    private static final int TAG_EVENT = 0x0a;
    private static final int TAG_TYPE = 0x08;
    private static final int TAG_KV = 0x12;
    private static final int TAG_PREV_KV = 0x1a;
    private static final int TYPE_FIELD_BYTES = 2;
    private static final byte[] NO_STAMP = {};

    /** An upper bound for the tags, lengths and numbers around one key. */
    private static final int MAX_METADATA_BYTES = 64;

    /** An upper bound for the time and the author of an event. */
    private static final int MAX_STAMP_BYTES = 270;

    /** Returns an upper bound for the length of {@link #encode(EventBatch)}, without reading any value. */
    long maxEncodedBytes(EventBatch batch) {
        long stampBytes = times || authors ? (long) batch.size() * MAX_STAMP_BYTES : 0;
        if (!keysOnly) {
            return batch.encodedBytes() + stampBytes;
        }
        long bytes = 0;
        for (int i = 0; i < batch.size(); i++) {
            long keyValues = batch.prevKv(i) == null ? 1 : 2;
            bytes += keyValues * (batch.change(i).key().length + MAX_METADATA_BYTES);
        }
        return Math.min(bytes, batch.encodedBytes()) + stampBytes;
    }

    @Override
    public byte[] encode(EventBatch batch) {
        ByteArrayOutputStream events = new ByteArrayOutputStream();
        for (int i = 0; i < batch.size(); i++) {
            events.writeBytes(encode(batch, i));
        }
        return events.toByteArray();
    }

    /** Encodes one event, including its tag and length. */
    byte[] encode(EventBatch batch, int index) {
        boolean delete = batch.change(index).isDelete();
        byte[] kv = project(batch.change(index).keyValue());
        byte[] storedPrevious = batch.prevKv(index);
        byte[] previous = storedPrevious == null ? null : project(storedPrevious);
        byte[] stamp = times || authors ? encodeStamp(batch.change(index).stamp()) : NO_STAMP;
        int length = stamp.length
                + (delete ? TYPE_FIELD_BYTES : 0)
                + ProtoEncoding.bytesFieldSize(kv.length)
                + (previous == null ? 0 : ProtoEncoding.bytesFieldSize(previous.length));
        byte[] event = new byte[ProtoEncoding.bytesFieldSize(length)];
        int end = ProtoEncoding.putVarintField(event, 0, TAG_EVENT, length);
        end = ProtoEncoding.putVarintField(
                event, end, TAG_TYPE, delete ? Event.Type.DELETE_VALUE : Event.Type.PUT_VALUE);
        end = ProtoEncoding.putBytesField(event, end, TAG_KV, kv);
        if (previous != null) {
            ProtoEncoding.putBytesField(event, end, TAG_PREV_KV, previous);
        }
        System.arraycopy(stamp, 0, event, event.length - stamp.length, stamp.length);
        return event;
    }

    private byte[] encodeStamp(Stamp stamp) {
        Event.Builder fields = Event.newBuilder().setTimeMs(times ? stamp.millis() : 0);
        if (authors && stamp.author().isKnown()) {
            fields.setAuthor(stamp.author().toMessage());
        }
        return fields.build().toByteArray();
    }

    private byte[] project(byte[] keyValue) {
        return keysOnly ? parse(keyValue).toBuilder().clearValue().build().toByteArray() : keyValue;
    }

    /** Parses a stored key-value. */
    static KeyValue parse(byte[] keyValue) {
        try {
            return ProtoParser.parse(KeyValue.parser(), keyValue);
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException("malformed key-value in the store", e);
        }
    }
}
