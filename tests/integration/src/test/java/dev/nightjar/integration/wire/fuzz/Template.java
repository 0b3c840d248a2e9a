/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.common.primitives.Bytes;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.WireFormat;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * A notation that expands a short input into megabytes of repeated or nested structure. Random mutations do not produce
 * such structure, and they break the length prefixes of nested messages. Any byte sequence is a valid template.
 *
 * <pre>
 * F5 '('      starts a section
 * F5 '*' n    ends the section and repeats it 2^n times, up to the size limit
 * F5 '#'      ends the section and prefixes it with its length as a varint
 * </pre>
 */
final class Template {
    private static final byte ESCAPE = (byte) 0xf5;
    private static final int MAX_EXPONENT = 22;

    /** Capacity that a repetition leaves for the enclosing tags, lengths and brackets. */
    private static final int RESERVED_BYTES = 4096;

    private Template() {}

    static byte[] text(String text) {
        return text.getBytes(ISO_8859_1);
    }

    static byte[] repeat(int exponent, byte[] section) {
        return Bytes.concat(new byte[] {ESCAPE, '('}, section, new byte[] {ESCAPE, '*', (byte) exponent});
    }

    /** Returns the template of a length-delimited protobuf field. */
    static byte[] field(int number, byte[] content) {
        byte[] tag = varint(number << 3 | WireFormat.WIRETYPE_LENGTH_DELIMITED);
        return Bytes.concat(tag, new byte[] {ESCAPE, '('}, content, new byte[] {ESCAPE, '#'});
    }

    static byte[] expand(byte[] template, int maxBytes) {
        ByteBuf out = Unpooled.buffer(template.length);
        Deque<Integer> sections = new ArrayDeque<>();
        int offset = 0;
        while (offset < template.length) {
            int operator = template[offset] == ESCAPE && offset + 1 < template.length ? template[offset + 1] : 0;
            if (operator == '(') {
                sections.push(out.writerIndex());
                offset += 2;
            } else if (operator == '#' && !sections.isEmpty()) {
                byte[] section = removeTail(out, sections.pop());
                out.writeBytes(varint(section.length)).writeBytes(section);
                offset += 2;
            } else if (operator == '*' && !sections.isEmpty() && offset + 2 < template.length) {
                byte[] section = removeTail(out, sections.pop());
                int requestedCount = 1 << (template[offset + 2] & 0xff) % (MAX_EXPONENT + 1);
                int maxCount = (maxBytes - RESERVED_BYTES - out.writerIndex()) / Math.max(1, section.length);
                for (int i = Math.max(1, Math.min(requestedCount, maxCount)); i > 0; i--) {
                    out.writeBytes(section);
                }
                offset += 3;
            } else {
                out.writeByte(template[offset++]);
            }
        }
        return ByteBufUtil.getBytes(out);
    }

    private static byte[] removeTail(ByteBuf out, int start) {
        byte[] section = ByteBufUtil.getBytes(out, start, out.writerIndex() - start);
        out.writerIndex(start);
        return section;
    }

    private static byte[] varint(int value) {
        byte[] bytes = new byte[CodedOutputStream.computeUInt32SizeNoTag(value)];
        try {
            CodedOutputStream.newInstance(bytes).writeUInt32NoTag(value);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes;
    }
}
