/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.watch;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.services.ProtoEncoding;
import dev.nightjar.watch.model.EventBatch;
import io.netty.buffer.ByteBuf;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Encodes WatchResponses without intermediate objects. Stored key-values are already in wire format, so a response with
 * events is assembled in a {@link ResponseBuffer} by copying. Thread-safe.
 *
 * <pre>
 *   flag, length | header field | watch id, fragment | events
 *   &lt;----------------- head -----------------------&gt;
 * </pre>
 */
final class WatchEncoder {
    /** Maximum size of what precedes the events of a response. */
    static final int MAX_HEAD_BYTES =
            ProtoEncoding.PREFIX_BYTES + HeaderWriter.MAX_BYTES + 1 + ProtoEncoding.MAX_VARINT_BYTES + 2;

    private static final int TAG_WATCH_ID = 0x10;
    private static final int TAG_CREATED = 0x18;
    private static final int TAG_CANCELED = 0x20;
    private static final int TAG_COMPACT_REVISION = 0x28;
    private static final int TAG_CANCEL_REASON = 0x32;
    private static final int TAG_FRAGMENT = 0x38;
    private static final int TAG_EVENT = 0x5a;
    private static final int TAG_EVENT_TYPE = 0x08;
    private static final int TAG_EVENT_KV = 0x12;
    private static final int TAG_EVENT_PREV_KV = 0x1a;
    private static final int TYPE_DELETE = 1;

    /** Maximum size of a response without events, excluding the cancel reason. */
    private static final int MAX_CONTROL_BYTES = ProtoEncoding.PREFIX_BYTES
            + HeaderWriter.MAX_BYTES
            + 2 * (1 + ProtoEncoding.MAX_VARINT_BYTES)
            + 2 * 2
            + 1
            + ProtoEncoding.MAX_VARINT_BYTES;

    /** Larger batches are not cached for other watchers, because the extra copy costs more than encoding them again. */
    private static final int MAX_CACHED_BYTES = 64 * 1024;

    private final HeaderWriter headers;

    WatchEncoder(HeaderWriter headers) {
        this.headers = headers;
    }

    /** Returns the size of the header field for a revision. */
    int headerBytes(long revision) {
        return headers.size(revision);
    }

    /** The fields of a response without events, other than header and watch ID. */
    record Flags(boolean created, boolean canceled, long compactRevision, String reason) {
        static final Flags PROGRESS = new Flags(false, false, 0, "");
        static final Flags CREATED = new Flags(true, false, 0, "");
        static final Flags CANCELED = new Flags(false, true, 0, "");

        static Flags rejected(String reason) {
            return new Flags(true, true, 0, reason);
        }

        static Flags revoked(String reason) {
            return new Flags(false, true, 0, reason);
        }

        static Flags compacted(long revision) {
            return new Flags(false, true, revision, "");
        }
    }

    /** Appends a response without events. */
    void writeControl(ResponseBuffer out, long watchId, long revision, Flags flags) {
        byte[] reason = flags.reason.getBytes(StandardCharsets.UTF_8);
        byte[] bytes = out.ensureWritable(MAX_CONTROL_BYTES + reason.length);
        int end = out.putHeader(headers, revision);
        end = ProtoEncoding.putVarintField(bytes, end, TAG_WATCH_ID, watchId);
        end = ProtoEncoding.putVarintField(bytes, end, TAG_CREATED, flags.created ? 1 : 0);
        end = ProtoEncoding.putVarintField(bytes, end, TAG_CANCELED, flags.canceled ? 1 : 0);
        end = ProtoEncoding.putVarintField(bytes, end, TAG_COMPACT_REVISION, flags.compactRevision);
        if (reason.length > 0) {
            end = ProtoEncoding.putBytesField(bytes, end, TAG_CANCEL_REASON, reason);
        }
        ProtoEncoding.setPrefix(bytes, out.length(), end);
        out.add(end);
    }

    /** Appends a response with events. */
    void writeEvents(ResponseBuffer out, long watchId, long revision, EventBatch batch, boolean fragment) {
        int eventBytes = Math.toIntExact(batch.encodedBytes());
        byte[] bytes = out.ensureWritable(Math.addExact(MAX_HEAD_BYTES, eventBytes));
        int begin = endHead(bytes, out.length(), out.putHeader(headers, revision), watchId, fragment, eventBytes);
        byte[] cached = batch.encoded();
        if (cached != null) {
            System.arraycopy(cached, 0, bytes, begin, eventBytes);
        } else {
            put(bytes, begin, batch);
            if (eventBytes <= MAX_CACHED_BYTES) {
                batch.cacheEncoded(bytes, begin, begin + eventBytes);
            }
        }
        out.add(begin + eventBytes);
    }

    /** Writes the head of a response whose events, of the given total size, follow in chunks. */
    void writeHead(ByteBuf out, long watchId, long revision, int eventBytes) {
        byte[] bytes = new byte[MAX_HEAD_BYTES];
        int headerEnd = headers.put(bytes, ProtoEncoding.PREFIX_BYTES, revision);
        out.writeBytes(bytes, 0, endHead(bytes, 0, headerEnd, watchId, false, eventBytes));
    }

    /** Completes the head that begins at {@code start} and has its header field, and returns the next offset. */
    private static int endHead(byte[] out, int start, int headerEnd, long watchId, boolean fragment, int eventBytes) {
        int end = ProtoEncoding.putVarintField(out, headerEnd, TAG_WATCH_ID, watchId);
        end = ProtoEncoding.putVarintField(out, end, TAG_FRAGMENT, fragment ? 1 : 0);
        ProtoEncoding.setPrefix(out, start, end + eventBytes);
        return end;
    }

    /** Returns only the encoded events. */
    byte[] encodeEvents(EventBatch batch) {
        byte[] events = new byte[Math.toIntExact(batch.encodedBytes())];
        put(events, 0, batch);
        return events;
    }

    private static void put(byte[] out, int offset, EventBatch batch) {
        int end = offset;
        for (int i = 0; i < batch.size(); i++) {
            Change change = batch.change(i);
            byte[] previous = batch.prevKv(i);
            end = putEventHead(out, end, change, previous);
            change.copyKeyValue(out, end);
            end += change.keyValueBytes();
            if (previous != null) {
                end = ProtoEncoding.putBytesField(out, end, TAG_EVENT_PREV_KV, previous);
            }
        }
    }

    /** Writes the fields that precede the KeyValue of an event, and returns the next offset. */
    private static int putEventHead(byte[] out, int offset, Change change, byte @Nullable [] previous) {
        int keyValueBytes = change.keyValueBytes();
        int size = (change.isDelete() ? 2 : 0)
                + ProtoEncoding.bytesFieldSize(keyValueBytes)
                + (previous == null ? 0 : ProtoEncoding.bytesFieldSize(previous.length));
        out[offset] = TAG_EVENT;
        int end = ProtoEncoding.putVarint(out, offset + 1, size);
        end = ProtoEncoding.putVarintField(out, end, TAG_EVENT_TYPE, change.isDelete() ? TYPE_DELETE : 0);
        out[end] = TAG_EVENT_KV;
        return ProtoEncoding.putVarint(out, end + 1, keyValueBytes);
    }

    /**
     * Collects the responses of one stream in a dispatch round. Appending to an array is cheaper than to a
     * {@link ByteBuf}, which then receives them all in one copy. Not thread-safe.
     */
    static final class ResponseBuffer {
        /** Larger arrays are not pooled. This is enough for one catch-up batch. */
        private static final int MAX_POOLED_BYTES = 256 * 1024;

        private static final int INITIAL_BYTES = 1024;

        private byte[] bytes = new byte[INITIAL_BYTES];
        private int length;
        private int messages;

        // The last header field that was encoded into the array. It is valid while the buffer has messages.
        private long headerRevision;
        private int headerOffset;
        private int headerBytes;

        /** Returns the array, grown to have the given free space after {@link #length}. */
        byte[] ensureWritable(int minWritableBytes) {
            if (bytes.length - length < minWritableBytes) {
                bytes = Arrays.copyOf(bytes, Math.max(2 * bytes.length, Math.addExact(length, minWritableBytes)));
            }
            return bytes;
        }

        /**
         * Writes the header field of the next message, and returns the next offset. The responses of one revision have the
         * same header, so it is encoded for the first and copied for the others.
         */
        private int putHeader(HeaderWriter headers, long revision) {
            int offset = length + ProtoEncoding.PREFIX_BYTES;
            if (messages > 0 && revision == headerRevision) {
                System.arraycopy(bytes, headerOffset, bytes, offset, headerBytes);
            } else {
                headerRevision = revision;
                headerOffset = offset;
                headerBytes = headers.put(bytes, offset, revision) - offset;
            }
            return offset + headerBytes;
        }

        int length() {
            return length;
        }

        /** Records that a framed message was written up to the given offset. */
        void add(int end) {
            length = end;
            messages++;
        }

        int messages() {
            return messages;
        }

        void copyTo(ByteBuf out) {
            out.writeBytes(bytes, 0, length);
        }

        /** The buffers of one event loop. One is usually enough, because its streams write one after the other. */
        static final class Pool {
            private static final int MAX_POOLED = 16;

            private final ArrayDeque<ResponseBuffer> free = new ArrayDeque<>();

            ResponseBuffer acquire() {
                ResponseBuffer last = free.pollLast();
                return last == null ? new ResponseBuffer() : last;
            }

            void release(ResponseBuffer buffer) {
                if (free.size() < MAX_POOLED && buffer.bytes.length <= MAX_POOLED_BYTES) {
                    buffer.length = 0;
                    buffer.messages = 0;
                    free.add(buffer);
                }
            }
        }
    }
}
