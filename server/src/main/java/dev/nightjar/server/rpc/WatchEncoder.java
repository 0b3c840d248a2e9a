/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import dev.nightjar.core.mvcc.Change;
import dev.nightjar.core.watch.model.EventBatch;
import io.netty.buffer.ByteBuf;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * Writes WatchResponses in their wire form.
 *
 * <p>A response costs what it copies: {@link EventHead} and events go into a {@link ResponseBuffer} one after the
 * other, without objects in between. The KeyValue inside an event is stored in its wire form already.
 * Stateless; used on the loops.
 */
final class WatchEncoder {
    private static final int TAG_WATCH_ID = 0x10;
    private static final int TAG_CREATED = 0x18;
    private static final int TAG_CANCELED = 0x20;
    private static final int TAG_COMPACT_REVISION = 0x28;
    private static final int TAG_CANCEL_REASON = 0x32;
    private static final int TAG_EVENT = 0x5a;
    private static final int TAG_EVENT_TYPE = 0x08;
    private static final int TAG_EVENT_KV = 0x12;
    private static final int TAG_EVENT_PREVIOUS = 0x1a;
    private static final int TYPE_DELETE = 1;

    /** Most that a response without events takes, but for the reason of a refusal. */
    private static final int MAX_CONTROL_BYTES = Proto.PREFIX_BYTES
            + HeaderWriter.MAX_BYTES
            + 2 * (1 + Proto.MAX_VARINT_BYTES)
            + 2 * 2
            + 1
            + Proto.MAX_VARINT_BYTES;

    /** Beyond that a second copy costs more than encoding again. */
    private static final int MAX_SHARED_BYTES = 64 * 1024;

    private final HeaderWriter headers;

    WatchEncoder(HeaderWriter headers) {
        this.headers = headers;
    }

    /** Size of the header field of a response with this revision. */
    int headerBytes(long revision) {
        return headers.size(revision);
    }

    /** What a response without events says besides its header and id. */
    record Flags(boolean created, boolean canceled, long compactRevision, String reason) {
        static final Flags PROGRESS = new Flags(false, false, 0, "");
        static final Flags CREATED = new Flags(true, false, 0, "");
        static final Flags CANCELED = new Flags(false, true, 0, "");

        static Flags rejected(String reason) {
            return new Flags(true, true, 0, reason);
        }

        static Flags compacted(long revision) {
            return new Flags(false, true, revision, "");
        }
    }

    /** Adds a response without events. */
    void control(ResponseBuffer out, long watchId, long revision, Flags flags) {
        byte[] reason = flags.reason.getBytes(StandardCharsets.UTF_8);
        byte[] bytes = out.room(MAX_CONTROL_BYTES + reason.length);
        int end = headers.put(bytes, out.length() + Proto.PREFIX_BYTES, revision);
        end = Proto.putVarintField(bytes, end, TAG_WATCH_ID, watchId);
        end = Proto.putVarintField(bytes, end, TAG_CREATED, flags.created ? 1 : 0);
        end = Proto.putVarintField(bytes, end, TAG_CANCELED, flags.canceled ? 1 : 0);
        end = Proto.putVarintField(bytes, end, TAG_COMPACT_REVISION, flags.compactRevision);
        if (reason.length > 0) {
            end = Proto.putBytesField(bytes, end, TAG_CANCEL_REASON, reason);
        }
        Proto.putPrefix(bytes, out.length(), end);
        out.add(end);
    }

    /** What the responses with events of one stream begin with, as long as they tell this revision. */
    EventHead head(long revision) {
        return new EventHead(headers, revision);
    }

    /** @param head as {@link #head(long)} made it; most responses of a turn have the same */
    void events(ResponseBuffer out, long watchId, EventHead head, EventBatch batch, boolean fragment) {
        int eventBytes = Math.toIntExact(batch.encodedBytes());
        byte[] bytes = out.room(Math.addExact(EventHead.MAX_BYTES, eventBytes));
        int begin = head.put(bytes, out.length(), watchId, fragment, eventBytes);
        byte[] shared = batch.encoded();
        if (shared != null) {
            System.arraycopy(shared, 0, bytes, begin, eventBytes);
        } else {
            put(bytes, begin, batch);
            if (eventBytes <= MAX_SHARED_BYTES) {
                batch.keepEncoded(bytes, begin, begin + eventBytes);
            }
        }
        out.add(begin + eventBytes);
    }

    /** Writes the head of a response whose events follow in parts, so many bytes. */
    void head(ByteBuf out, long watchId, EventHead head, int eventBytes) {
        byte[] bytes = new byte[EventHead.MAX_BYTES];
        out.writeBytes(bytes, 0, head.put(bytes, 0, watchId, false, eventBytes));
    }

    /** Encodes events and nothing else. */
    byte[] part(EventBatch batch) {
        byte[] events = new byte[Math.toIntExact(batch.encodedBytes())];
        put(events, 0, batch);
        return events;
    }

    private static void put(byte[] out, int place, EventBatch batch) {
        int end = place;
        for (int i = 0; i < batch.size(); i++) {
            Change change = batch.change(i);
            byte[] previous = batch.previous(i);
            end = putBegin(out, end, change, previous);
            change.copyKeyValue(out, end);
            end += change.keyValueBytes();
            if (previous != null) {
                end = Proto.putBytesField(out, end, TAG_EVENT_PREVIOUS, previous);
            }
        }
    }

    /** Puts what stands before the KeyValue of an event, and returns the place behind it. */
    private static int putBegin(byte[] out, int place, Change change, byte @Nullable [] previous) {
        int keyValueBytes = change.keyValueBytes();
        int size = (change.delete() ? 2 : 0)
                + Proto.bytesFieldSize(keyValueBytes)
                + (previous == null ? 0 : Proto.bytesFieldSize(previous.length));
        out[place] = TAG_EVENT;
        int end = Proto.putVarint(out, place + 1, size);
        end = Proto.putVarintField(out, end, TAG_EVENT_TYPE, change.delete() ? TYPE_DELETE : 0);
        out[end] = TAG_EVENT_KV;
        return Proto.putVarint(out, end + 1, keyValueBytes);
    }
}
