/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.gateway;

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
final class JsonAnswer {

    static final int PREFIX_BYTES = 5;

    private static final Base64.Encoder BASE64 = Base64.getEncoder();

    /** Base64 encodes groups of three bytes without padding. */
    private static final int BASE64_BYTES = 3;

    private final Descriptor type;
    private final String before;
    private final String after;

    /** The messages being converted, innermost first. */
    private final ArrayDeque<Part> open = new ArrayDeque<>();

    /** The string or bytes field being converted. */
    private @Nullable FieldDescriptor text;

    /** The bytes of that field that are still to be converted. */
    private long textBytes;

    /** The state of a partially converted message. */
    private static final class Part {
        private final Descriptor type;

        /** Excludes the rest of the current field. */
        private long missingBytes;

        private boolean begun;

        /** The repeated field whose JSON array is open. */
        private @Nullable FieldDescriptor list;

        Part(Descriptor type, long bytes) {
            this.type = type;
            missingBytes = bytes;
        }
    }

    /** Creates an encoder that writes each message of the given type between {@code before} and {@code after}. */
    JsonAnswer(Descriptor type, String before, String after) {
        this.type = type;
        this.before = before;
        this.after = after;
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
        boolean goesOn = isInMessage() || begin(in, out);
        while (goesOn && isInMessage()) {
            Part inner = open.element();
            FieldDescriptor unfinished = text;
            if (unfinished != null) {
                goesOn = writeText(unfinished, in, out);
            } else if (inner.missingBytes > 0) {
                goesOn = writeField(inner, in, out);
            } else {
                end(inner, out);
            }
        }
        return goesOn;
    }

    /** Starts a message that has no length prefix and lasts until {@link #endMessage}. */
    void beginMessage(ByteBuf out) {
        begin(Long.MAX_VALUE, out);
    }

    /** Ends a message without a length prefix. The input must have ended at a field boundary. */
    void endMessage(ByteBuf out) {
        end(open.element(), out);
    }

    /** Returns whether a message has been started but not finished. */
    boolean isInMessage() {
        return !open.isEmpty();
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
        open.push(new Part(type, messageBytes));
        ascii(out, before);
        out.writeByte('{');
    }

    private void end(Part inner, ByteBuf out) {
        endList(inner, out);
        out.writeByte('}');
        open.pop();
        if (open.isEmpty()) {
            ascii(out, after);
        }
    }

    private boolean writeField(Part message, ByteBuf in, ByteBuf out) {
        if (!hasTwoNumbers(in)) {
            return false;
        }
        int start = in.readerIndex();
        int tag = (int) readNumber(in);
        long value = readNumber(in); // the length, for a length-delimited field
        message.missingBytes -= in.readerIndex() - start;
        FieldDescriptor field =
                Objects.requireNonNull(message.type.findFieldByNumber(WireFormat.getTagFieldNumber(tag)));
        boolean told = value != 0 || field.isRepeated() || field.hasPresence();
        switch (field.getJavaType()) {
            case MESSAGE -> {
                message.missingBytes -= value;
                name(message, field, out);
                out.writeByte('{');
                open.push(new Part(field.getMessageType(), value));
            }
            case STRING, BYTE_STRING -> {
                message.missingBytes -= value;
                if (told) {
                    name(message, field, out);
                    out.writeByte('"');
                    text = field;
                    textBytes = value;
                }
            }
            default -> {
                if (told) {
                    name(message, field, out);
                    ascii(out, number(field, value));
                }
            }
        }
        return true;
    }

    /** Writes a field's name, or the separator before the next element of an array. */
    private static void name(Part message, FieldDescriptor field, ByteBuf out) {
        if (field.equals(message.list)) {
            out.writeByte(',');
            return;
        }
        endList(message, out);
        if (message.begun) {
            out.writeByte(',');
        }
        message.begun = true;
        out.writeByte('"');
        ascii(out, field.getName());
        ascii(out, "\":");
        if (field.isRepeated()) {
            message.list = field;
            out.writeByte('[');
        }
    }

    private static void endList(Part message, ByteBuf out) {
        if (message.list != null) {
            message.list = null;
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
                EnumValueDescriptor known = field.getEnumType().findValueByNumber((int) value);
                yield known == null ? Long.toString(value) : '"' + known.getName() + '"';
            }
            default -> throw new IllegalStateException("no JSON for " + field.getFullName());
        };
    }

    private boolean writeText(FieldDescriptor field, ByteBuf in, ByteBuf out) {
        boolean binary = field.getType() == FieldDescriptor.Type.BYTES;
        int ready = (int) Math.min(textBytes, in.readableBytes());
        if (binary && ready < textBytes) {
            ready -= ready % BASE64_BYTES;
        }
        if (ready == 0 && textBytes > 0) {
            return false;
        }
        byte[] bytes = new byte[ready];
        in.readBytes(bytes);
        if (binary) {
            out.writeBytes(BASE64.encode(bytes));
        } else {
            escape(bytes, out);
        }
        textBytes -= ready;
        if (textBytes == 0) {
            text = null;
            out.writeByte('"');
        }
        return true;
    }

    /** Works on bytes: all escaped characters are ASCII, which never occurs inside a multi-byte UTF-8 sequence. */
    private static void escape(byte[] text, ByteBuf out) {
        for (byte next : text) {
            if (next >= 0 && next < ' ') {
                ascii(out, "\\u%04x".formatted(next));
            } else {
                if (next == '"' || next == '\\') {
                    out.writeByte('\\');
                }
                out.writeByte(next);
            }
        }
    }

    /** Returns whether two complete varints are readable. */
    private static boolean hasTwoNumbers(ByteBuf in) {
        int numbers = 0;
        for (int at = in.readerIndex(); at < in.writerIndex() && numbers < 2; at++) {
            numbers += in.getByte(at) < 0 ? 0 : 1; // only the last byte of a varint has its high bit clear
        }
        return numbers == 2;
    }

    private static long readNumber(ByteBuf in) {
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

    private static void ascii(ByteBuf out, String text) {
        var _ = ByteBufUtil.writeAscii(out, text);
    }

    /**
     * Measures the JSON size of one message by encoding and discarding it, so that the size cannot differ from what is
     * sent later. Not thread-safe.
     */
    static final class JsonMeter {
        private final JsonAnswer json;
        private long size;

        /** Takes an unused encoder, configured like the one that will write the message. */
        JsonMeter(JsonAnswer json) {
            this.json = json;
            count(0, json::beginMessage);
        }

        /** Consumes the next bytes of the message, without its prefix, as {@link JsonAnswer#write} does. */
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
