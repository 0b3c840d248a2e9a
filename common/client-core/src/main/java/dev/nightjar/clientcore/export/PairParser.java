/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.export;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.io.InputStream;
import java.util.Base64;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/**
 * Parses the {@code key: value} pairs of a subset of YAML, in which keys and values are text or {@code !!binary}. What
 * it accepts has the same meaning as in YAML's failsafe schema. Not thread-safe.
 */
final class PairParser {
    /** The longest text that {@link ExportWriter} needs for one byte, as in {@code \x00}. */
    private static final int MAX_CHARACTERS_PER_BYTE = 4;

    /** Allows for indentation and comments. */
    private static final int LINE_SLACK_BYTES = 4096;

    /** Text that starts with one of these has another meaning in YAML. */
    private static final String INDICATORS = "[]{},#&*!|>%@`";

    private static final String ESCAPES = "0abtnvfre \"/\\N_LP";
    private static final String ESCAPED = "\0\007\b\t\n\013\f\r\033 \"/\\\u0085\u00a0\u2028\u2029";

    record Pair(long line, int indent, ByteString key, ByteString value) {}

    private final Lines lines;
    private final long maxTextLength;
    private String line = "";
    private int column;

    /** @param maxBytes the size of the largest key or value that must be readable, which bounds the memory use */
    PairParser(InputStream in, int maxBytes) {
        this.maxTextLength = (long) MAX_CHARACTERS_PER_BYTE * maxBytes + LINE_SLACK_BYTES;
        this.lines = new Lines(in, maxTextLength);
    }

    /** Returns the next pair, or null at the end of the file. */
    @Nullable
    Pair next() throws IOException {
        boolean first = line.isEmpty();
        if (!nextContentLine() || (first && line.equals("---") && !nextContentLine())) {
            return null;
        }
        long number = lines.number();
        int indent = column;
        boolean explicitKey = skip("? ");
        ByteString key = scalar(indent, true);
        if (explicitKey) {
            requireLineEnd();
            if (!nextContentLine() || column != indent) {
                throw error("expected a colon below the question mark");
            }
        }
        skipBlanks();
        if (!isSeparator(column)) {
            throw error("expected a key, a colon and a space");
        }
        column++;
        skipBlanks();
        if (indent > 0 && (column == line.length() || isComment())) { // YAML would take "color: #ff0000" for empty
            throw error("the value is missing; write \"\" for an empty value, and quote a value that starts with #."
                    + " Keys cannot be nested");
        }
        return new Pair(number, indent, key, scalar(indent, false));
    }

    /** Returns an exception for the line that was read last. */
    ExportFormatException error(String reason) {
        return lines.error(reason);
    }

    /** Moves to the first character of the next line that is neither blank nor a comment. */
    private boolean nextContentLine() throws IOException {
        for (String next = lines.next(); next != null; next = lines.next()) {
            moveTo(next);
            if (column < line.length() && column > indentOf(line)) {
                throw error("the line is indented with a tab; use spaces");
            }
            if (column < line.length() && line.charAt(column) != '#') {
                return true;
            }
        }
        return false;
    }

    private void moveTo(String next) {
        line = next;
        column = 0;
        skipBlanks();
    }

    private ByteString scalar(int indent, boolean isKey) throws IOException {
        skipBlanks();
        long number = lines.number();
        boolean binary = skip(ExportWriter.BINARY_TAG);
        skipBlanks();
        String text;
        if (!isKey && skip("|")) {
            text = block(indent);
        } else {
            text = skip("\"") ? doubleQuoted(indent) : skip("'") ? singleQuoted() : plain(isKey);
            if (!isKey) {
                requireLineEnd();
            }
        }
        if (!binary) {
            return ByteString.copyFromUtf8(text);
        }
        try {
            return ByteString.copyFrom(
                    Base64.getDecoder().decode(text.replace("\n", "").replace(" ", "")));
        } catch (IllegalArgumentException e) {
            throw new ExportFormatException(number, "the text after !!binary is not Base64");
        }
    }

    private String plain(boolean isKey) {
        int start = column;
        int end = column;
        while (column < line.length() && !isComment() && !isSeparator(column)) {
            if (!isBlank(column++)) {
                end = column;
            }
        }
        String text = line.substring(start, end);
        boolean reserved = !text.isEmpty()
                && (INDICATORS.indexOf(text.charAt(0)) >= 0
                        || ("-?".indexOf(text.charAt(0)) >= 0 && (text.length() == 1 || isBlank(start + 1))));
        if (reserved || (!isKey && isSeparator(column))) {
            throw error("this YAML syntax is not supported; put the text in quotes, or in a block after | or |-");
        }
        return text;
    }

    private String singleQuoted() {
        StringBuilder text = new StringBuilder();
        while (column < line.length()) {
            char character = line.charAt(column++);
            if (character == '\'' && !skip("'")) {
                return text.toString();
            }
            text.append(character);
        }
        throw error("the closing quote is missing");
    }

    private String doubleQuoted(int indent) throws IOException {
        StringBuilder text = new StringBuilder();
        while (column < line.length()) {
            char character = line.charAt(column++);
            if (character == '"') {
                if (text.codePoints().anyMatch(point -> Character.getType(point) == Character.SURROGATE)) {
                    throw error("an escape is only half of a surrogate pair");
                }
                return text.toString();
            } else if (character != '\\') {
                text.append(character);
            } else if (column < line.length()) {
                text.appendCodePoint(escape());
            } else { // the text continues on the next line
                requireBounded(text);
                String next = lines.next();
                if (next == null || indentOf(next) <= indent) {
                    break;
                }
                moveTo(next);
            }
        }
        throw error("the closing quote is missing");
    }

    private int escape() {
        char name = line.charAt(column++);
        if (ESCAPES.indexOf(name) >= 0) {
            return ESCAPED.charAt(ESCAPES.indexOf(name));
        }
        int end = column + (name == 'x' ? 2 : name == 'u' ? 4 : name == 'U' ? 8 : 0);
        if (end == column
                || end > line.length()
                || !line.substring(column, end).chars().allMatch(HexFormat::isHexDigit)) {
            throw error("the escape is not valid; write a backslash as \\\\, or use single quotes");
        }
        int character = HexFormat.fromHexDigits(line, column, end);
        column = end;
        if (name == 'x' && character >= 0x80) { // a byte in the output of ctl, but a character in YAML
            throw error("an escape above \\x7f is ambiguous; use \\u for a character, or !!binary for bytes");
        }
        if (!Character.isValidCodePoint(character)) {
            throw error("the escape is not a Unicode character");
        }
        return character;
    }

    /** Reads a literal block. It ends in one line feed, or in none after {@code |-}. */
    private String block(int parentIndent) throws IOException {
        boolean strip = skip("-");
        if (column < line.length() && !isBlank(column)) {
            throw error("a block must start with | or |- at the end of the line");
        }
        requireLineEnd();
        StringBuilder text = new StringBuilder();
        int blockIndent = 0; // until the first line with text
        int contentEnd = 0;
        for (String next = lines.next(); next != null; next = lines.next()) {
            int indent = indentOf(next);
            boolean empty = indent == next.length() && (blockIndent == 0 || indent <= blockIndent);
            if (!empty) {
                if (indent <= parentIndent) {
                    break;
                }
                if (indent < blockIndent) { // YAML would drop such a line if it starts with #
                    throw error("the line is indented less than the first line of its block");
                }
                blockIndent = blockIndent == 0 ? indent : blockIndent;
                contentEnd = text.append(next, blockIndent, next.length()).length();
            }
            requireBounded(text.append('\n'));
        }
        lines.unread();
        return text.substring(0, strip || contentEnd == 0 ? contentEnd : contentEnd + 1);
    }

    private void requireBounded(StringBuilder text) {
        if (text.length() > maxTextLength) {
            throw error("the value is too large for the request limit");
        }
    }

    private void requireLineEnd() {
        skipBlanks();
        if (column < line.length() && !isComment()) {
            throw error("expected the end of the line in column " + (column + 1));
        }
    }

    private boolean skip(String text) {
        boolean found = line.startsWith(text, column);
        column += found ? text.length() : 0;
        return found;
    }

    private void skipBlanks() {
        while (column < line.length() && isBlank(column)) {
            column++;
        }
    }

    private boolean isBlank(int index) {
        return line.charAt(index) == ' ' || line.charAt(index) == '\t';
    }

    private boolean isComment() {
        return line.charAt(column) == '#' && isBlank(column - 1);
    }

    private boolean isSeparator(int index) {
        return line.startsWith(":", index) && (index + 1 == line.length() || isBlank(index + 1));
    }

    private static int indentOf(String line) {
        int indent = 0;
        while (indent < line.length() && line.charAt(indent) == ' ') {
            indent++;
        }
        return indent;
    }
}
