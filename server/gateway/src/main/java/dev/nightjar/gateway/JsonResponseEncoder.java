/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import static dev.nightjar.wire.grpc.MessageDeframer.PREFIX_BYTES;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.WireFormat;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.util.ArrayDeque;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Converts serialized protobuf responses to JSON incrementally, so that neither a message nor a value has to fit in
 * memory. Not thread-safe.
 *
 * <p>The input is a stream of gRPC length-prefixed messages, split at arbitrary points:
 *
 * <pre>
 *   header kv kv k½   →   {"header":{…},"kvs":[{…},{…},{"key":"YW
 *   ½v count          →   Jj"}],"count":"3"}
 * </pre>
 *
 * <p>Only the wire types that occur in etcd's responses are supported: varint and length-delimited.
 */
final class JsonResponseEncoder {

    /** The length of the longest 64-bit integer, signed or unsigned, with quotes. */
    private static final int MAX_INTEGER_BYTES = 22;

    private final Descriptor type;
    private final Envelope envelope;
    private final BytesEncoding bytesEncoding;

    /** The messages being converted, innermost first. */
    private final ArrayDeque<MessageState> stack = new ArrayDeque<>();

    private final byte[] integerText = new byte[MAX_INTEGER_BYTES];

    /** The string or bytes field being converted. */
    private @Nullable FieldDescriptor currentField;

    /** The bytes of that field that are still to be converted. */
    private long fieldRemainingBytes;

    /** Supplies the ASCII text around the JSON of each message. */
    interface Envelope {

        /**
         * Returns the text before a message, or null if more of the message is needed to determine it.
         *
         * @param start the available input from the message's first field on; must not be consumed
         */
        @Nullable
        String prefix(ByteBuf start, long messageBytes);

        /** Returns the text after the message. */
        String suffix();
    }

    private record FixedEnvelope(String prefix, String suffix) implements Envelope {

        @Override
        public String prefix(ByteBuf start, long messageBytes) {
            return prefix;
        }
    }

    /** The state of a partially converted message. */
    private static final class MessageState {
        private final Descriptor type;

        /** The bytes of the message that are still to be read, excluding the rest of the current field. */
        private long remainingBytes;

        private boolean hasFields;

        /** The repeated field whose JSON array is open. */
        private @Nullable FieldDescriptor openArray;

        MessageState(Descriptor type, long bytes) {
            this.type = type;
            remainingBytes = bytes;
        }
    }

    /** Creates an encoder that writes each message of the given type between {@code prefix} and {@code suffix}. */
    JsonResponseEncoder(Descriptor type, String prefix, String suffix) {
        this(type, new FixedEnvelope(prefix, suffix), BytesEncoding.BASE64);
    }

    JsonResponseEncoder(Descriptor type, Envelope envelope, BytesEncoding bytesEncoding) {
        this.type = type;
        this.envelope = envelope;
        this.bytesEncoding = bytesEncoding;
    }

    /**
     * Converts as much input as possible. An incomplete prefix, field header, base64 group or character is left in
     * {@code in}.
     */
    void write(ByteBuf in, ByteBuf out) {
        boolean ended;
        do {
            ended = writeMessage(in, out);
        } while (ended);
    }

    /** Like {@link #write}, but stops at the end of a message; returns whether it reached the end. */
    boolean writeMessage(ByteBuf in, ByteBuf out) {
        boolean progress = isInMessage() || begin(in, out);
        while (progress && isInMessage()) {
            MessageState message = stack.element();
            FieldDescriptor unfinished = currentField;
            if (unfinished != null) {
                progress = writeFieldContent(unfinished, in, out);
            } else if (message.remainingBytes > 0) {
                progress = writeField(message, in, out);
            } else {
                end(message, out);
            }
        }
        return progress;
    }

    /** Starts a message that has no length prefix and lasts until {@link #endMessage}. */
    void beginMessage(ByteBuf out) {
        var _ = begin(Unpooled.EMPTY_BUFFER, Long.MAX_VALUE, out);
    }

    /** Ends a message without a length prefix. The input must have ended at a field boundary. */
    void endMessage(ByteBuf out) {
        end(stack.element(), out);
    }

    /** Returns whether a message has been started but not finished. */
    boolean isInMessage() {
        return !stack.isEmpty();
    }

    private boolean begin(ByteBuf in, ByteBuf out) {
        if (in.readableBytes() < PREFIX_BYTES) {
            return false;
        }
        ByteBuf start = in.slice().skipBytes(PREFIX_BYTES);
        boolean begun = begin(start, in.getUnsignedInt(in.readerIndex() + 1), out);
        if (begun) {
            in.skipBytes(PREFIX_BYTES);
        }
        return begun;
    }

    private boolean begin(ByteBuf start, long messageBytes, ByteBuf out) {
        String prefix = envelope.prefix(start, messageBytes);
        if (prefix == null) {
            return false;
        }
        stack.push(new MessageState(type, messageBytes));
        writeAscii(out, prefix);
        out.writeByte('{');
        return true;
    }

    private void end(MessageState message, ByteBuf out) {
        endArray(message, out);
        out.writeByte('}');
        stack.pop();
        if (stack.isEmpty()) {
            writeAscii(out, envelope.suffix());
        }
    }

    private boolean writeField(MessageState message, ByteBuf in, ByteBuf out) {
        if (!hasTwoVarints(in)) {
            return false;
        }
        int start = in.readerIndex();
        int tag = (int) readVarint(in);
        long value = readVarint(in); // the length, for a length-delimited field
        message.remainingBytes -= in.readerIndex() - start;
        FieldDescriptor field =
                Objects.requireNonNull(message.type.findFieldByNumber(WireFormat.getTagFieldNumber(tag)));
        boolean present = value != 0 || field.isRepeated() || field.hasPresence();
        switch (field.getJavaType()) {
            case MESSAGE -> {
                message.remainingBytes -= value;
                writeName(message, field, out);
                out.writeByte('{');
                stack.push(new MessageState(field.getMessageType(), value));
            }
            case STRING, BYTE_STRING -> {
                message.remainingBytes -= value;
                if (present) {
                    writeName(message, field, out);
                    out.writeByte('"');
                    currentField = field;
                    fieldRemainingBytes = value;
                }
            }
            default -> {
                if (present) {
                    writeName(message, field, out);
                    writeNumber(field, value, out);
                }
            }
        }
        return true;
    }

    /** Writes a field's name, or the separator before the next element of an array. */
    private static void writeName(MessageState message, FieldDescriptor field, ByteBuf out) {
        if (field.equals(message.openArray)) {
            out.writeByte(',');
            return;
        }
        endArray(message, out);
        if (message.hasFields) {
            out.writeByte(',');
        }
        message.hasFields = true;
        out.writeByte('"');
        writeAscii(out, field.getName());
        writeAscii(out, "\":");
        if (field.isRepeated()) {
            message.openArray = field;
            out.writeByte('[');
        }
    }

    private static void endArray(MessageState message, ByteBuf out) {
        if (message.openArray != null) {
            message.openArray = null;
            out.writeByte(']');
        }
    }

    /** 64-bit integers are written as strings, because JavaScript would round them. */
    private void writeNumber(FieldDescriptor field, long value, ByteBuf out) {
        switch (field.getType()) {
            case BOOL -> writeAscii(out, value == 0 ? "false" : "true");
            case INT32, UINT32 -> writeInteger(value, true, false, out);
            case INT64 -> writeInteger(value, true, true, out);
            case UINT64 -> writeInteger(value, false, true, out);
            case ENUM -> {
                EnumValueDescriptor constant = field.getEnumType().findValueByNumber((int) value);
                if (constant == null) {
                    writeInteger(value, true, false, out);
                } else {
                    writeAscii(out.writeByte('"'), constant.getName());
                    out.writeByte('"');
                }
            }
            default -> throw new IllegalStateException("no JSON for " + field.getFullName());
        }
    }

    /** Formats an integer from its last digit, without allocating: a response has several for each key. */
    private void writeInteger(long value, boolean signed, boolean quoted, ByteBuf out) {
        boolean negative = signed && value < 0;
        long remaining = negative ? -value : value; // unsigned, so that Long.MIN_VALUE is its own magnitude
        int start = MAX_INTEGER_BYTES;
        if (quoted) {
            integerText[--start] = '"';
        }
        do {
            long quotient = Long.divideUnsigned(remaining, 10);
            integerText[--start] = (byte) ('0' + remaining - 10 * quotient);
            remaining = quotient;
        } while (remaining != 0);
        if (negative) {
            integerText[--start] = '-';
        }
        if (quoted) {
            integerText[--start] = '"';
        }
        out.writeBytes(integerText, start, MAX_INTEGER_BYTES - start);
    }

    private boolean writeFieldContent(FieldDescriptor field, ByteBuf in, ByteBuf out) {
        int available = (int) Math.min(fieldRemainingBytes, in.readableBytes());
        ByteBuf content = in.slice(in.readerIndex(), available);
        BytesEncoding encoding = field.getType() == FieldDescriptor.Type.BYTES ? bytesEncoding : BytesEncoding.TEXT;
        encoding.write(content, available == fieldRemainingBytes, out);
        int converted = content.readerIndex();
        if (converted == 0 && fieldRemainingBytes > 0) {
            return false;
        }
        in.skipBytes(converted);
        fieldRemainingBytes -= converted;
        if (fieldRemainingBytes == 0) {
            currentField = null;
            out.writeByte('"');
        }
        return true;
    }

    /** Returns whether two complete varints are readable. */
    private static boolean hasTwoVarints(ByteBuf in) {
        int varints = 0;
        for (int at = in.readerIndex(); at < in.writerIndex() && varints < 2; at++) {
            varints += in.getByte(at) < 0 ? 0 : 1; // only the last byte of a varint has its high bit clear
        }
        return varints == 2;
    }

    private static long readVarint(ByteBuf in) {
        long number = 0;
        int shift = 0;
        byte next;
        do {
            next = in.readByte();
            number |= (long) (next & 0x7f) << shift;
            shift += 7;
        } while (next < 0);
        return number;
    }

    private static void writeAscii(ByteBuf out, String text) {
        var _ = ByteBufUtil.writeAscii(out, text);
    }

    /**
     * Measures the JSON size of one message by encoding and discarding it, so that the size cannot differ from what is
     * sent later. Not thread-safe.
     */
    static final class Meter {
        private final JsonResponseEncoder json;
        private long size;

        /** Takes an unused encoder, configured like the one that will write the message. */
        Meter(JsonResponseEncoder json) {
            this.json = json;
            count(0, json::beginMessage);
        }

        /** Consumes the next bytes of the message, without its prefix, as {@link JsonResponseEncoder#write} does. */
        void add(ByteBuf fields) {
            count(fields.readableBytes() * 3 / 2, out -> json.write(fields, out));
        }

        /** Ends the message and returns the size of its JSON. */
        long finish() {
            count(0, json::endMessage);
            return size;
        }

        private void count(int expectedBytes, Consumer<ByteBuf> writer) {
            ByteBuf scratch = Unpooled.buffer(expectedBytes);
            try {
                writer.accept(scratch);
                size += scratch.readableBytes();
            } finally {
                scratch.release();
            }
        }
    }
}
