/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli.text;

import com.google.protobuf.ByteString;
import java.nio.charset.StandardCharsets;

/** Quotes strings and bytes like Go's {@code strconv.Quote}. Unprintable characters and invalid UTF-8 are escaped. */
public final class Quoted {

    private static final int MAX_ASCII = 0x7f;
    private static final int MAX_BMP = 0xffff;

    private Quoted() {}

    public static String of(String text) {
        return of(ByteString.copyFromUtf8(text));
    }

    public static String of(ByteString bytes) {
        if (isPlainAscii(bytes)) {
            return '"' + bytes.toString(StandardCharsets.ISO_8859_1) + '"';
        }
        StringBuilder quoted = new StringBuilder(bytes.size() + 2).append('"');
        for (int index = 0; index < bytes.size(); ) {
            int length = RawText.characterLength(bytes, index);
            if (length == 0) {
                quoted.append("\\x%02x".formatted(bytes.byteAt(index) & 0xff));
                index++;
            } else {
                String character = bytes.substring(index, index + length).toString(StandardCharsets.UTF_8);
                append(quoted, character.codePointAt(0));
                index += length;
            }
        }
        return quoted.append('"').toString();
    }

    private static boolean isPlainAscii(ByteString bytes) {
        for (byte b : bytes.toByteArray()) {
            if (b < ' ' || b > '~' || b == '"' || b == '\\') {
                return false;
            }
        }
        return true;
    }

    /** Quotes bytes that contain spaces or need escapes, so that other clients' keys cannot control the terminal. */
    public static String ifNeeded(ByteString bytes) {
        String plain = bytes.toStringUtf8();
        String quoted = of(bytes);
        return quoted.equals('"' + plain + '"') && !plain.contains(" ") ? plain : quoted;
    }

    private static void append(StringBuilder quoted, int character) {
        switch (character) {
            case '"', '\\' -> quoted.append('\\').append((char) character);
            case 0x07 -> quoted.append("\\a");
            case '\b' -> quoted.append("\\b");
            case '\f' -> quoted.append("\\f");
            case '\n' -> quoted.append("\\n");
            case '\r' -> quoted.append("\\r");
            case '\t' -> quoted.append("\\t");
            case 0x0b -> quoted.append("\\v");
            default -> {
                if (isPrintable(character)) {
                    quoted.appendCodePoint(character);
                } else if (character <= MAX_ASCII) {
                    quoted.append("\\x%02x".formatted(character));
                } else if (character <= MAX_BMP) {
                    quoted.append("\\u%04x".formatted(character));
                } else {
                    quoted.append("\\U%08x".formatted(character));
                }
            }
        }
    }

    /**
     * Equivalent of Go's {@code unicode.IsPrint}: letters, marks, numbers, punctuation, symbols and the ASCII space.
     */
    private static boolean isPrintable(int character) {
        return switch (Character.getType(character)) {
            case Character.SPACE_SEPARATOR -> character == ' ';
            case Character.CONTROL,
                    Character.FORMAT,
                    Character.SURROGATE,
                    Character.PRIVATE_USE,
                    Character.UNASSIGNED,
                    Character.LINE_SEPARATOR,
                    Character.PARAGRAPH_SEPARATOR -> false;
            default -> true;
        };
    }
}
