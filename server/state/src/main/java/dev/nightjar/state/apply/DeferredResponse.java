/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.MessageLite;
import com.google.protobuf.WireFormat;
import dev.nightjar.mvcc.ReadView;
import dev.nightjar.mvcc.ReadView.ChangedKeys;
import dev.nightjar.mvcc.read.ChunkedRead;
import dev.nightjar.mvcc.read.RangeCursor;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.ResponseOp;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A response that is too large to be built on the apply thread. It consists of a skeleton message without the large
 * parts, the reads that supply them, and a view that protects their revisions from compaction.
 *
 * <p>Not thread-safe. The owner must either close it or {@linkplain #measure measure} it.
 */
public final class DeferredResponse implements AutoCloseable {

    static final byte TAG_RANGE_KVS = 0x12;
    static final byte TAG_PUT_PREV_KV = 0x12;
    static final byte TAG_DELETE_PREV_KVS = 0x1a;

    /** A key that was put (empty {@code end}) or a range that was deleted. */
    record Write(byte[] key, byte[] end) {}

    /**
     * Key-values that are read when the response is sent.
     *
     * @param operation index of the operation that they belong to, in execution order
     * @param query has a fixed revision: the one requested, or else the one before the command
     * @param writes the command's writes, in order
     * @param visibleWrites how many of them precede this operation
     * @param tag the tag of the field that each key-value is encoded as
     * @param totals whether {@code more} and {@code count} follow the key-values
     */
    record Read(int operation, RangeQuery query, List<Write> writes, int visibleWrites, byte tag, boolean totals) {

        /** Returns the keys to read in their state after the command, or null if there are none. */
        @Nullable
        ChangedKeys changedKeys() {
            if (visibleWrites == 0) {
                return null;
            }
            ChangedKeys changed = new ChangedKeys();
            writes.subList(0, visibleWrites).forEach(write -> changed.add(write.key, write.end));
            return changed.intersects(query) ? changed : null;
        }
    }

    /** A section of the encoded response. */
    private sealed interface Part {
        long size();
    }

    private record Encoded(byte[] bytes) implements Part {
        @Override
        public long size() {
            return bytes.length;
        }
    }

    private record Measured(Read read, long size) implements Part {}

    private final ReadView view;
    private final MessageLite skeleton;
    private final List<Read> reads;

    /**
     * @param view pins the lowest revision that is read; ownership is transferred
     * @param skeleton the response without its outer header and without the deferred key-values
     * @param reads in execution order; exactly one unless the skeleton is a {@link TxnResponse}
     */
    DeferredResponse(ReadView view, MessageLite skeleton, List<Read> reads) {
        this.view = view;
        this.skeleton = skeleton;
        this.reads = reads;
    }

    /**
     * Computes the size of the response and returns a reader for everything after its outer header. The reader takes
     * over the view. Call this only after the command's revision has been published.
     *
     * @throws ReadTooLargeException if the budget has no memory for sorting; the call can be retried
     */
    public ChunkedRead measure(ResponseBudget budget) {
        Layout layout = new Layout(budget);
        Content content = skeleton instanceof TxnResponse txn ? layout.of(txn) : layout.of(skeleton, reads.getFirst());
        return new Reader(List.copyOf(content.parts), content.size, budget);
    }

    @Override
    public void close() {
        view.close();
    }

    /** The parts of one message. */
    private static final class Content {
        private final Deque<Part> parts = new ArrayDeque<>();
        private long size;

        Content(MessageLite message) {
            add(new Encoded(message.toByteArray()));
        }

        void add(Part part) {
            parts.addLast(part);
            size += part.size();
        }

        /** Prepends the tag and length that make this message a field of another one. */
        Content asField(int fieldNumber) {
            byte[] head = new byte
                    [CodedOutputStream.computeTagSize(fieldNumber) + CodedOutputStream.computeUInt64SizeNoTag(size)];
            try {
                CodedOutputStream out = CodedOutputStream.newInstance(head);
                out.writeTag(fieldNumber, WireFormat.WIRETYPE_LENGTH_DELIMITED);
                out.writeUInt64NoTag(size);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            parts.addFirst(new Encoded(head));
            size += head.length;
            return this;
        }
    }

    /** Measures messages from the innermost outwards, because each one is preceded by its length. */
    private final class Layout {
        private final ResponseBudget budget;
        private int nextOperation;
        private int nextRead;

        Layout(ResponseBudget budget) {
            this.budget = budget;
        }

        Content of(TxnResponse txn) {
            Content content = new Content(txn.toBuilder().clearResponses().build());
            for (ResponseOp op : txn.getResponsesList()) {
                of(op).asField(TxnResponse.RESPONSES_FIELD_NUMBER).parts.forEach(content::add);
            }
            return content;
        }

        private Content of(ResponseOp op) {
            int operation = nextOperation++;
            int fieldNumber = op.getResponseCase().getNumber();
            if (op.hasResponseTxn()) {
                return of(op.getResponseTxn()).asField(fieldNumber);
            }
            if (nextRead == reads.size() || reads.get(nextRead).operation != operation) {
                return new Content(op);
            }
            MessageLite message = switch (op.getResponseCase()) {
                case RESPONSE_RANGE -> op.getResponseRange();
                case RESPONSE_PUT -> op.getResponsePut();
                case RESPONSE_DELETE_RANGE -> op.getResponseDeleteRange();
                case RESPONSE_TXN, RESPONSE_NOT_SET -> throw new IllegalStateException("deferred read has no response");
            };
            return of(message, reads.get(nextRead++)).asField(fieldNumber);
        }

        Content of(MessageLite message, Read read) {
            Content content = new Content(message);
            try (RangeCursor cursor = view.cursor(read.query, read.changedKeys(), budget)) {
                if (cursor.bytes() > 0) {
                    content.add(new Measured(read, cursor.bytes()));
                }
                if (read.totals) {
                    RangeResponse.Builder totals = RangeResponse.newBuilder();
                    totals.setMore(cursor.more()).setCount(cursor.count());
                    content.add(new Encoded(totals.build().toByteArray()));
                }
            }
            return content;
        }
    }

    /**
     * Copies the parts in order. Each read is repeated when it is reached, so at most one cursor is open. It yields the
     * measured size because the view pins its revision.
     */
    private final class Reader implements ChunkedRead {
        private final List<Part> parts;
        private final long size;
        private final ResponseBudget budget;
        private int index;
        private int encodedOffset;
        private volatile @Nullable RangeCursor cursor;

        Reader(List<Part> parts, long size, ResponseBudget budget) {
            this.parts = parts;
            this.size = size;
            this.budget = budget;
        }

        @Override
        public long bytes() {
            return size;
        }

        @Override
        public boolean isDone() {
            return index == parts.size();
        }

        @Override
        public void copy(ByteBuffer target) {
            for (; !isDone(); index++) {
                boolean complete = switch (parts.get(index)) {
                    case Encoded encoded -> copy(encoded.bytes, target);
                    case Measured measured -> copy(measured.read, measured.size, target);
                };
                if (!complete) {
                    return;
                }
            }
        }

        private boolean copy(byte[] encoded, ByteBuffer target) {
            int count = Math.min(encoded.length - encodedOffset, target.remaining());
            target.put(encoded, encodedOffset, count);
            encodedOffset += count;
            if (encodedOffset < encoded.length) {
                return false;
            }
            encodedOffset = 0;
            return true;
        }

        private boolean copy(Read read, long measuredBytes, ByteBuffer target) {
            if (target.remaining() < RangeCursor.MAX_FIELD_HEADER_BYTES) {
                return false;
            }
            RangeCursor open = cursor;
            if (open == null) {
                open = view.cursor(read.query, read.changedKeys(), budget).withTag(read.tag);
                cursor = open;
                if (open.bytes() != measuredBytes) {
                    throw new IllegalStateException("read has " + open.bytes() + " bytes, measured " + measuredBytes);
                }
            }
            open.copy(target);
            if (!open.isDone()) {
                return false;
            }
            closeCursor();
            return true;
        }

        private void closeCursor() {
            RangeCursor open = cursor;
            cursor = null;
            if (open != null) {
                open.close();
            }
        }

        @Override
        public Retention retention() {
            RangeCursor open = cursor;
            return view.retention().max(open == null ? Retention.NONE : open.retention());
        }

        @Override
        public void close() {
            closeCursor();
            view.close();
        }
    }
}
