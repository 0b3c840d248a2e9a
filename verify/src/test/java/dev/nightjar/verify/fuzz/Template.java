/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fuzz;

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
 * A notation that lets a short input stand for megabytes of repeated or nested structure. Random mutations do not
 * produce those, and they break the length prefixes of nested messages. Any bytes are a valid template.
 *
 * <pre>
 * F5 '('      starts a section
 * F5 '*' n    ends it, and repeats it 2^n times, as far as the size limit allows
 * F5 '#'      ends it, and puts its length in front as a varint
 * </pre>
 */
final class Template {
    private static final byte ESCAPE = (byte) 0xf5;
    private static final int MAX_EXPONENT = 22;

    /** Left free by a repetition, for the tags, lengths and brackets around it. */
    private static final int RESERVED_BYTES = 4096;

    private Template() {}

    static byte[] text(String text) {
        return text.getBytes(ISO_8859_1);
    }

    static byte[] repeat(int exponent, byte[] section) {
        return Bytes.concat(new byte[] {ESCAPE, '('}, section, new byte[] {ESCAPE, '*', (byte) exponent});
    }

    /** A length-delimited protobuf field. */
    static byte[] field(int number, byte[] content) {
        byte[] tag = varint(number << 3 | WireFormat.WIRETYPE_LENGTH_DELIMITED);
        return Bytes.concat(tag, new byte[] {ESCAPE, '('}, content, new byte[] {ESCAPE, '#'});
    }

    static byte[] expand(byte[] template, int maxBytes) {
        ByteBuf out = Unpooled.buffer(template.length);
        Deque<Integer> sections = new ArrayDeque<>();
        int at = 0;
        while (at < template.length) {
            int operator = template[at] == ESCAPE && at + 1 < template.length ? template[at + 1] : 0;
            if (operator == '(') {
                sections.push(out.writerIndex());
                at += 2;
            } else if (operator == '#' && !sections.isEmpty()) {
                byte[] section = cut(out, sections.pop());
                out.writeBytes(varint(section.length)).writeBytes(section);
                at += 2;
            } else if (operator == '*' && !sections.isEmpty() && at + 2 < template.length) {
                byte[] section = cut(out, sections.pop());
                int wanted = 1 << (template[at + 2] & 0xff) % (MAX_EXPONENT + 1);
                int fitting = (maxBytes - RESERVED_BYTES - out.writerIndex()) / Math.max(1, section.length);
                for (int i = Math.max(1, Math.min(wanted, fitting)); i > 0; i--) {
                    out.writeBytes(section);
                }
                at += 3;
            } else {
                out.writeByte(template[at++]);
            }
        }
        return ByteBufUtil.getBytes(out);
    }

    private static byte[] cut(ByteBuf out, int start) {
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
