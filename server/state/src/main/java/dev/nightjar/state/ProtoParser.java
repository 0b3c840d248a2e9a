/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.DiscardUnknownFieldsParser;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import com.google.protobuf.UnsafeByteOperations;
import com.google.protobuf.WireFormat;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Parses protobuf messages at a bounded cost. The state machine and the server parse through this class only.
 *
 * <p>Two bytes on the wire can become a hundred on the heap: an unknown group, or an empty message in a repeated field.
 * Unknown fields, including known field numbers with the wrong wire type, are therefore discarded, and the elements of
 * a client's request are counted before any object is allocated. An element is a value of a repeated field at any
 * depth, or a further occurrence of a singular message field, which protobuf merges into the first.
 *
 * <p>Only {@link #parseRequest} limits elements. Log entries and stored records must stay readable even if they were
 * admitted under other limits. Stateless.
 */
public final class ProtoParser {
    /**
     * Element limit of requests other than transactions. Their only repeated fields are watch filters and peer URLs.
     */
    public static final int MAX_ELEMENTS = 1024;

    /**
     * Nesting limit of transactions: twice what the default {@code --max-txn-ops} allows. A stack of 1 MiB holds 700.
     * It also applies to the log, where a deeper entry would overflow the stack of the apply thread.
     */
    static final int MAX_NESTED_TXNS = 256;

    /** Two messages (operation and transaction) per nesting level, plus the innermost operation or compare. */
    private static final int MAX_DEPTH = 2 * MAX_NESTED_TXNS + 2;

    private ProtoParser() {}

    /**
     * Parses a client's request of at most {@link #MAX_ELEMENTS} elements.
     *
     * @throws TooManyElementsException if it has more
     */
    public static <M extends Message> M parseRequest(Parser<M> parser, ByteBuffer bytes)
            throws InvalidProtocolBufferException {
        return parseRequest(parser, bytes, MAX_ELEMENTS);
    }

    /**
     * Parses a client's request.
     *
     * @throws TooManyElementsException if it has more than {@code maxElements} elements
     */
    public static <M extends Message> M parseRequest(Parser<M> parser, ByteBuffer bytes, int maxElements)
            throws InvalidProtocolBufferException {
        if (bytes.remaining() > maxElements) { // an element takes at least one byte
            Descriptor type = parser.parseFrom(ByteString.EMPTY).getDescriptorForType();
            try {
                new ElementCounter(input(bytes), maxElements).countMessage(type, 0);
            } catch (InvalidProtocolBufferException e) {
                throw e;
            } catch (IOException e) {
                throw new InvalidProtocolBufferException(e);
            }
        }
        return parse(parser, bytes);
    }

    /** Parses a message that has already been admitted: an accepted request, a log entry or a stored record. */
    public static <M extends Message> M parse(Parser<M> parser, ByteBuffer bytes)
            throws InvalidProtocolBufferException {
        return DiscardUnknownFieldsParser.wrap(parser).parseFrom(input(bytes));
    }

    /** See {@link #parse(Parser, ByteBuffer)}. */
    public static <M extends Message> M parse(Parser<M> parser, byte[] bytes) throws InvalidProtocolBufferException {
        return parse(parser, ByteBuffer.wrap(bytes));
    }

    /** Like {@link #parse(Parser, ByteBuffer)}, but bytes fields are views of the buffer, which must not change. */
    public static <M extends Message> M parseAliased(Parser<M> parser, ByteBuffer bytes)
            throws InvalidProtocolBufferException {
        CodedInputStream in = UnsafeByteOperations.unsafeWrap(bytes).newCodedInput();
        in.enableAliasing(true);
        in.setRecursionLimit(MAX_DEPTH);
        return DiscardUnknownFieldsParser.wrap(parser).parseFrom(in);
    }

    /** See {@link #parseAliased(Parser, ByteBuffer)}. */
    public static <M extends Message> M parseAliased(Parser<M> parser, byte[] bytes)
            throws InvalidProtocolBufferException {
        return parseAliased(parser, ByteBuffer.wrap(bytes));
    }

    private static CodedInputStream input(ByteBuffer bytes) {
        CodedInputStream in = CodedInputStream.newInstance(bytes);
        in.setRecursionLimit(MAX_DEPTH);
        return in;
    }

    /** One pass over the wire format that follows the schema and builds no messages. */
    private static final class ElementCounter {
        private final CodedInputStream in;
        private final int maxElements;
        private long elements;

        ElementCounter(CodedInputStream in, int maxElements) {
            this.in = in;
            this.maxElements = maxElements;
        }

        void countMessage(Descriptor type, int depth) throws IOException {
            if (depth > MAX_DEPTH) {
                throw new InvalidProtocolBufferException("message is nested more than " + MAX_DEPTH + " levels deep");
            }
            long seenFields = 0;
            for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
                FieldDescriptor field = type.findFieldByNumber(WireFormat.getTagFieldNumber(tag));
                int wireType = WireFormat.getTagWireType(tag);
                boolean delimited = wireType == WireFormat.WIRETYPE_LENGTH_DELIMITED;
                if (field == null) {
                    skip(tag);
                } else if (delimited && field.getType() == FieldDescriptor.Type.MESSAGE) {
                    long bit = 1L << field.getIndex();
                    add(field.isRepeated() || (seenFields & bit) != 0 ? 1 : 0);
                    seenFields |= bit;
                    int outerLimit = in.pushLimit(in.readRawVarint32());
                    countMessage(field.getMessageType(), depth + 1);
                    in.popLimit(outerLimit);
                } else if (delimited && field.isPackable()) {
                    int length = in.readRawVarint32();
                    in.skipRawBytes(length);
                    add(length); // at least one byte for each value
                } else {
                    add(field.isRepeated() && wireType == field.getLiteType().getWireType() ? 1 : 0);
                    skip(tag);
                }
            }
        }

        private void skip(int tag) throws IOException {
            if (!in.skipField(tag)) {
                throw new InvalidProtocolBufferException("end-group tag without a start-group tag");
            }
        }

        private void add(int count) throws TooManyElementsException {
            elements += count;
            if (elements > maxElements) {
                throw new TooManyElementsException(maxElements);
            }
        }
    }

    /** Thrown when a request has more elements than its limit allows. */
    public static final class TooManyElementsException extends InvalidProtocolBufferException {
        private static final long serialVersionUID = 1;

        TooManyElementsException(int maxElements) {
            super("message has more than " + maxElements + " elements");
        }
    }
}
