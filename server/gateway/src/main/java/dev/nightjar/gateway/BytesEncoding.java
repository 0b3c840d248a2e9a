/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.HexFormat;

/** The representations of a protobuf {@code bytes} field in a JSON string. */
enum BytesEncoding {
    BASE64 {

        @Override
        void write(ByteBuf in, boolean last, ByteBuf out) {
            byte[] bytes = new byte[in.readableBytes() - (last ? 0 : in.readableBytes() % GROUP_BYTES)];
            in.readBytes(bytes);
            out.writeBytes(Base64.getEncoder().encode(bytes));
        }
    },

    /**
     * UTF-8 text. A byte that is not part of a valid sequence becomes the lone surrogate U+DC00 plus its value, as in
     * Python's {@code surrogateescape}. Valid UTF-8 never decodes to a lone surrogate, so no information is lost.
     */
    TEXT {
        @Override
        void write(ByteBuf in, boolean last, ByteBuf out) {
            ByteBuffer bytes = ByteBuffer.wrap(ByteBufUtil.getBytes(in));
            CharBuffer chars = CharBuffer.allocate(bytes.remaining());
            StringBuilder json = new StringBuilder(bytes.remaining());
            CharsetDecoder decoder = StandardCharsets.UTF_8.newDecoder();
            boolean malformed;
            do {
                malformed = decoder.decode(bytes, chars.clear(), last).isError();
                appendText(chars.flip(), json);
                if (malformed) {
                    appendEscape((char) (Character.MIN_LOW_SURROGATE + Byte.toUnsignedInt(bytes.get())), json);
                }
            } while (malformed);
            in.skipBytes(bytes.position());
            var _ = ByteBufUtil.writeUtf8(out, json);
        }
    };

    /** Base64 encodes groups of three bytes without padding. */
    private static final int GROUP_BYTES = 3;

    private static final char LINE_SEPARATOR = 0x2028;
    private static final char PARAGRAPH_SEPARATOR = 0x2029;

    /**
     * Converts the next bytes of a field.
     *
     * @param last whether the field ends with {@code in}; if not, up to three bytes may be left unread
     */
    abstract void write(ByteBuf in, boolean last, ByteBuf out);

    /** Also escapes what a terminal would interpret, and everything that some parser treats as a line break. */
    private static void appendText(CharBuffer chars, StringBuilder json) {
        while (chars.hasRemaining()) {
            char next = chars.get();
            if (next == '"' || next == '\\') {
                json.append('\\').append(next);
            } else if (next == '\n') {
                json.append("\\n");
            } else if (Character.isISOControl(next) || next == LINE_SEPARATOR || next == PARAGRAPH_SEPARATOR) {
                appendEscape(next, json);
            } else {
                json.append(next);
            }
        }
    }

    private static void appendEscape(char character, StringBuilder json) {
        json.append("\\u").append(HexFormat.of().toHexDigits(character));
    }
}
