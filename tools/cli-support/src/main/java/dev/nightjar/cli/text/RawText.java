/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli.text;

import com.google.protobuf.ByteString;
import java.nio.charset.StandardCharsets;

/**
 * Lossless conversion between arbitrary bytes and strings. A byte that is not valid UTF-8 maps to an unpaired low
 * surrogate (0xff becomes U+DCFF), like Python's {@code surrogateescape}, so that binary keys and values can pass
 * through string-based parsing.
 */
public final class RawText {

    private static final char MIN_ESCAPE = '\udc80';
    private static final char MAX_ESCAPE = '\udcff';

    private RawText() {}

    /** Converts a string to bytes. */
    public static ByteString bytes(String text) {
        ByteString.Output bytes = ByteString.newOutput(text.length());
        int runStart = 0;
        for (int i = 0; i < text.length(); i++) {
            if (isRaw(text, i)) {
                writeUtf8(text.substring(runStart, i), bytes);
                bytes.write(text.charAt(i) & 0xff);
                runStart = i + 1;
            }
        }
        writeUtf8(text.substring(runStart), bytes);
        return bytes.toByteString();
    }

    /** Converts bytes to a string. */
    public static String of(ByteString bytes) {
        if (bytes.isValidUtf8()) {
            return bytes.toStringUtf8();
        }
        StringBuilder text = new StringBuilder(bytes.size());
        for (int index = 0; index < bytes.size(); ) {
            int length = characterLength(bytes, index);
            if (length == 0) {
                text.append(raw(bytes.byteAt(index)));
                index++;
            } else {
                text.append(bytes.substring(index, index + length).toStringUtf8());
                index += length;
            }
        }
        return text.toString();
    }

    /** Returns the character that represents a single byte. */
    public static char raw(int value) {
        int unsigned = value & 0xff;
        return (char) (unsigned < 0x80 ? unsigned : 0xdc00 + unsigned);
    }

    private static void writeUtf8(String text, ByteString.Output bytes) {
        byte[] utf8 = text.getBytes(StandardCharsets.UTF_8);
        bytes.write(utf8, 0, utf8.length);
    }

    private static boolean isRaw(String text, int index) {
        char c = text.charAt(index);
        return c >= MIN_ESCAPE && c <= MAX_ESCAPE && (index == 0 || !Character.isHighSurrogate(text.charAt(index - 1)));
    }

    /** Returns the length of the UTF-8 sequence at an offset, or 0 if it is invalid. */
    public static int characterLength(ByteString bytes, int index) {
        int first = bytes.byteAt(index) & 0xff;
        int length = first < 0x80 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
        boolean valid = index + length <= bytes.size()
                && bytes.substring(index, index + length).isValidUtf8();
        return valid ? length : 0;
    }
}
