/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.gateway;

import static dev.nightjar.wire.grpc.MessageDeframer.PREFIX_BYTES;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.WireFormat;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.util.ArrayDeque;
import java.util.Base64;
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

    private static final Base64.Encoder BASE64 = Base64.getEncoder();

    /** Base64 encodes groups of three bytes without padding. */
    private static final int BASE64_BYTES = 3;

    private final Descriptor type;
    private final String prefix;
    private final String suffix;

    /** The messages being converted, innermost first. */
    private final ArrayDeque<MessageState> stack = new ArrayDeque<>();

    /** The string or bytes field being converted. */
    private @Nullable FieldDescriptor currentField;

    /** The bytes of that field that are still to be converted. */
    private long fieldRemainingBytes;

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
        this.type = type;
        this.prefix = prefix;
        this.suffix = suffix;
    }

    /** Converts as much input as possible. An incomplete prefix, field header or base64 group is left in {@code in}. */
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
        begin(Long.MAX_VALUE, out);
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
        in.skipBytes(1);
        begin(in.readUnsignedInt(), out);
        return true;
    }

    private void begin(long messageBytes, ByteBuf out) {
        stack.push(new MessageState(type, messageBytes));
        writeAscii(out, prefix);
        out.writeByte('{');
    }

    private void end(MessageState message, ByteBuf out) {
        endArray(message, out);
        out.writeByte('}');
        stack.pop();
        if (stack.isEmpty()) {
            writeAscii(out, suffix);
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
                    writeAscii(out, number(field, value));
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
    private static String number(FieldDescriptor field, long value) {
        return switch (field.getType()) {
            case BOOL -> value == 0 ? "false" : "true";
            case INT32, UINT32 -> Long.toString(value);
            case INT64 -> '"' + Long.toString(value) + '"';
            case UINT64 -> '"' + Long.toUnsignedString(value) + '"';
            case ENUM -> {
                EnumValueDescriptor constant = field.getEnumType().findValueByNumber((int) value);
                yield constant == null ? Long.toString(value) : '"' + constant.getName() + '"';
            }
            default -> throw new IllegalStateException("no JSON for " + field.getFullName());
        };
    }

    private boolean writeFieldContent(FieldDescriptor field, ByteBuf in, ByteBuf out) {
        boolean binary = field.getType() == FieldDescriptor.Type.BYTES;
        int available = (int) Math.min(fieldRemainingBytes, in.readableBytes());
        if (binary && available < fieldRemainingBytes) {
            available -= available % BASE64_BYTES;
        }
        if (available == 0 && fieldRemainingBytes > 0) {
            return false;
        }
        byte[] bytes = new byte[available];
        in.readBytes(bytes);
        if (binary) {
            out.writeBytes(BASE64.encode(bytes));
        } else {
            escape(bytes, out);
        }
        fieldRemainingBytes -= available;
        if (fieldRemainingBytes == 0) {
            currentField = null;
            out.writeByte('"');
        }
        return true;
    }

    /** Works on bytes: all escaped characters are ASCII, which never occurs inside a multi-byte UTF-8 sequence. */
    private static void escape(byte[] utf8, ByteBuf out) {
        for (byte next : utf8) {
            if (next >= 0 && next < ' ') {
                writeAscii(out, "\\u%04x".formatted(next));
            } else {
                if (next == '"' || next == '\\') {
                    out.writeByte('\\');
                }
                out.writeByte(next);
            }
        }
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
