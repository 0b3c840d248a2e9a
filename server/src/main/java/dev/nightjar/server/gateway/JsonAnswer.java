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
import java.util.ArrayDeque;
import java.util.Base64;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Turns the messages of an answer into JSON as their bytes come, so that neither a message nor a value has to be in
 * memory as a whole. One call's; used by one thread at a time.
 *
 * <p>Messages come with their length before them, as gRPC sends them, cut anywhere:
 *
 * <pre>
 *   header kv kv k½   →   {"header":{…},"kvs":[{…},{…},{"key":"YW
 *          ½v count   →                                          Jj"}],"count":"3"}
 * </pre>
 *
 * <p>It knows the kinds of fields that the API's answers have: a number, or something with its length before it.
 */
final class JsonAnswer {

    static final int PREFIX_BYTES = 5;

    private static final Base64.Encoder BASE64 = Base64.getEncoder();

    /** So many bytes are whole characters in base64. */
    private static final int BASE64_BYTES = 3;

    private final Descriptor type;
    private final String before;
    private final String after;

    /** The message under way and those within it, the innermost first. */
    private final ArrayDeque<Part> open = new ArrayDeque<>();

    /** The text or bytes under way. */
    private @Nullable FieldDescriptor text;

    /** What is to come of it. */
    private long textBytes;

    /** A message of which something is to come. */
    private static final class Part {
        private final Descriptor type;

        /** Without what is to come of its last field. */
        private long missingBytes;

        private boolean begun;

        /** The field whose list has not ended. */
        private @Nullable FieldDescriptor list;

        Part(Descriptor type, long bytes) {
            this.type = type;
            missingBytes = bytes;
        }
    }

    /**
     * @param type of the answer's messages
     * @param before text before each message
     * @param after text behind each message
     */
    JsonAnswer(Descriptor type, String before, String after) {
        this.type = type;
        this.before = before;
        this.after = after;
    }

    /**
     * Writes what can be written by now.
     *
     * @param in the answer's next bytes; the last few are left in it if they are the beginning of something
     */
    void write(ByteBuf in, ByteBuf out) {
        boolean ended;
        do {
            ended = writeMessage(in, out);
        } while (ended);
    }

    /** Like {@link #write}, but stops at the end of a message; returns whether it got there. */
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

    /** Begins a message that comes without a prefix and lasts until {@link #endMessage}. */
    void beginMessage(ByteBuf out) {
        begin(Long.MAX_VALUE, out);
    }

    /** Ends a message without a prefix, after a whole field. */
    void endMessage(ByteBuf out) {
        end(open.element(), out);
    }

    /** Whether a part of a message is still to come. */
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
        long value = readNumber(in); // or the length of what follows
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

    /** Writes a field's name, or what stands between it and the one before in its list. */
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

    /** Numbers of 64 bits are text, as JavaScript would round them. */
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

    /** What is escaped is one byte in UTF-8, and no part of another character. */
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

    /** Whether the next two numbers have come as a whole. */
    private static boolean hasTwoNumbers(ByteBuf in) {
        int numbers = 0;
        for (int at = in.readerIndex(); at < in.writerIndex() && numbers < 2; at++) {
            numbers += in.getByte(at) < 0 ? 0 : 1; // each byte but a number's last has its highest bit set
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
}
