/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.export;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Base64;
import java.util.HexFormat;

/**
 * Writes keys and values as a YAML document that loses no byte. Not thread-safe.
 *
 * <pre>
 * nightjar-export: 1
 * prefix: "app/"
 * keys:
 *   "app/color": "green"
 *   "app/hosts": |
 *     db-1
 *     db-2
 * end: true
 * </pre>
 *
 * <p>The lines of an entry depend only on its key and value. No line contains a carriage return or ends in a blank, so
 * Git and editors can convert line ends and trim lines. Text is always quoted, so that other YAML parsers do not take it
 * for a number. Bytes that are not UTF-8 are written in Base64, because YAML has no escape for a single byte.
 */
public final class ExportWriter {
    static final String HEADER = "nightjar-export";
    static final String VERSION = "1";
    static final String BINARY_TAG = "!!binary ";

    /** YAML limits a key to 1024 characters, unless it has a line of its own that starts with a question mark. */
    private static final int MAX_IMPLICIT_KEY_BYTES = 1000;

    private static final int BASE64_COLUMNS = 76;
    private static final String VALUE_INDENT = "    ";

    /**
     * The first and last code points of the ranges that are escaped: control characters, invisible characters, and those
     * that change the direction of text. The JDK's tables would make the output depend on its version of Unicode.
     */
    private static final int[][] UNPRINTABLE = {
        {0x00, 0x1f},
        {0x7f, 0xa0},
        {0xad, 0xad},
        {0x61c, 0x61c},
        {0x180e, 0x180e},
        {0x2000, 0x200f},
        {0x2028, 0x202f},
        {0x205f, 0x206f},
        {0xfeff, 0xfeff},
        {0xfff0, 0xffff},
        {0xe0000, 0xe007f}
    };

    private final OutputStream out;

    /** Writes the header. */
    public ExportWriter(OutputStream out, ByteString prefix) throws IOException {
        this.out = out;
        print(HEADER + ": " + VERSION + "\nprefix: " + singleLine(prefix) + "\nkeys:\n");
    }

    public void write(ByteString key, ByteString value) throws IOException {
        String name = singleLine(key);
        print(name.getBytes(UTF_8).length <= MAX_IMPLICIT_KEY_BYTES ? "  " + name + ": " : "  ? " + name + "\n  : ");
        print(value.isValidUtf8() ? text(value.toStringUtf8()) : binary(value));
        out.write('\n');
    }

    /** Adds a comment that keys are missing. It has no count, so that the file does not change as leases come and go. */
    public void noteLeasedKeys() throws IOException {
        print("# Keys with a lease are left out.\n");
    }

    /** Marks the file as complete. Call this only if all earlier writes have succeeded. */
    public void end() throws IOException {
        print("end: true\n");
    }

    private void print(String text) throws IOException {
        out.write(text.getBytes(UTF_8));
    }

    private static String singleLine(ByteString bytes) {
        return bytes.isValidUtf8()
                ? quoted(bytes.toStringUtf8(), false)
                : BINARY_TAG + '"' + Base64.getEncoder().encodeToString(bytes.toByteArray()) + '"';
    }

    private static String binary(ByteString bytes) {
        Base64.Encoder encoder = Base64.getMimeEncoder(BASE64_COLUMNS, ("\n" + VALUE_INDENT).getBytes(UTF_8));
        return BINARY_TAG + "|\n" + VALUE_INDENT + encoder.encodeToString(bytes.toByteArray());
    }

    private static String text(String text) {
        if (!fitsBlock(text)) {
            return quoted(text, true);
        }
        StringBuilder block = new StringBuilder(text.endsWith("\n") ? "|" : "|-");
        text.lines()
                .forEach(line -> block.append(line.isEmpty() ? "\n" : "\n" + VALUE_INDENT)
                        .append(line));
        return block.toString();
    }

    /** A block has no escapes, and takes its indentation from its first line. */
    private static boolean fitsBlock(String text) {
        int firstLineEnd = text.indexOf('\n');
        return firstLineEnd > 0
                && firstLineEnd < text.length() - 1
                && !Character.isWhitespace(text.charAt(0))
                && !text.endsWith("\n\n")
                && text.codePoints().allMatch(c -> c == '\n' || c == '\t' || isPrintable(c))
                && text.lines().noneMatch(line -> line.stripTrailing().length() < line.length());
    }

    /** @param wrap whether to continue on a new line after each line feed */
    private static String quoted(String text, boolean wrap) {
        if ((text.contains("\"") || text.contains("\\")) && text.codePoints().allMatch(ExportWriter::isPrintable)) {
            return "'" + text.replace("'", "''") + "'"; // keeps JSON readable
        }
        StringBuilder quoted = new StringBuilder(text.length() + 2).append('"');
        for (int index = 0; index < text.length(); ) {
            int character = text.codePointAt(index);
            index += Character.charCount(character);
            appendEscaped(quoted, character);
            if (wrap && character == '\n' && index < text.length()) {
                // YAML drops the leading spaces of the next line, unless the first is escaped.
                quoted.append("\\\n").append(VALUE_INDENT).append(text.charAt(index) == ' ' ? "\\" : "");
            }
        }
        return quoted.append('"').toString();
    }

    private static void appendEscaped(StringBuilder quoted, int character) {
        switch (character) {
            case '"', '\\' -> quoted.append('\\').append((char) character);
            case '\n' -> quoted.append("\\n");
            case '\r' -> quoted.append("\\r");
            case '\t' -> quoted.append("\\t");
            default -> {
                if (isPrintable(character)) {
                    quoted.appendCodePoint(character);
                } else if (character < 0x80) {
                    quoted.append("\\x").append(HexFormat.of().toHexDigits((byte) character));
                } else if (Character.isBmpCodePoint(character)) {
                    quoted.append("\\u").append(HexFormat.of().toHexDigits((char) character));
                } else {
                    quoted.append("\\U").append(HexFormat.of().toHexDigits(character));
                }
            }
        }
    }

    private static boolean isPrintable(int character) {
        for (int[] range : UNPRINTABLE) {
            if (character <= range[1]) {
                return character < range[0];
            }
        }
        return true;
    }
}
