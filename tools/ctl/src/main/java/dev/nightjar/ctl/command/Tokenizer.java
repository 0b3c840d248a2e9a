/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

import dev.nightjar.cli.text.RawText;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import java.util.ArrayList;
import java.util.List;

/**
 * Splits a line of standard input into whitespace-separated arguments.
 *
 * <p>An argument in single quotes is taken literally. One in double quotes may contain Go escape sequences such as
 * {@code \n}, {@code \xff} and {@code \377}, and Unicode escapes. Quotes inside an argument are ordinary characters.
 */
public final class Tokenizer {

    private static final int MAX_BYTE = 0xff;

    private final String quoted;

    private final StringBuilder text = new StringBuilder();

    private Tokenizer(String quoted) {
        this.quoted = quoted;
    }

    /**
     * Splits a line into arguments.
     *
     * @throws CtlException if a quote is unterminated or an escape sequence is invalid
     */
    public static List<String> split(String line) {
        List<String> tokens = new ArrayList<>();
        int index = 0;
        while (true) {
            while (index < line.length() && Character.isWhitespace(line.charAt(index))) {
                index++;
            }
            if (index == line.length()) {
                return tokens;
            }
            int end = tokenEnd(line, index);
            tokens.add(token(line.substring(index, end)));
            index = end;
        }
    }

    private static int tokenEnd(String line, int start) {
        char quote = line.charAt(start);
        if (quote == '"' || quote == '\'') {
            int close = closingQuote(line, start);
            if (close < 0) {
                throw new CtlException(ExitCode.INVALID_INPUT, "unterminated quote: " + line);
            }
            return close + 1;
        }
        int end = start;
        while (end < line.length() && !Character.isWhitespace(line.charAt(end))) {
            end++;
        }
        return end;
    }

    private static String token(String text) {
        return switch (text.charAt(0)) {
            case '"' -> unquote(text);
            case '\'' -> text.substring(1, text.length() - 1);
            default -> text;
        };
    }

    /** Returns the index of the quote that closes the one at {@code open}, or -1. */
    private static int closingQuote(String text, int open) {
        char quote = text.charAt(open);
        for (int index = open + 1; index < text.length(); index++) {
            char c = text.charAt(index);
            if (c == quote) {
                return index;
            }
            if (c == '\\' && quote == '"') {
                index++;
            }
        }
        return -1;
    }

    /**
     * Decodes a double-quoted Go string literal to {@link RawText}.
     *
     * @throws CtlException if an escape sequence is invalid
     */
    public static String unquote(String quoted) {
        Tokenizer reader = new Tokenizer(quoted);
        for (int index = 1; index < quoted.length() - 1; ) {
            index = reader.decodeNext(index);
        }
        return reader.text.toString();
    }

    /** Decodes one character or escape sequence and returns the index of the next. */
    private int decodeNext(int index) {
        char c = quoted.charAt(index);
        if (c != '\\') {
            text.append(c);
            return index + 1;
        }
        char kind = quoted.charAt(index + 1);
        return switch (kind) {
            case 'x' -> decodeByte(index + 2, 2, 16);
            case '0', '1', '2', '3', '4', '5', '6', '7' -> decodeByte(index + 1, 3, 8);
            case 'u' -> decodeCodePoint(index + 2, 4);
            case 'U' -> decodeCodePoint(index + 2, 8);
            default -> {
                text.append(simpleEscape(kind));
                yield index + 2;
            }
        };
    }

    private int decodeByte(int start, int digits, int radix) {
        int value = number(start, digits, radix);
        if (value > MAX_BYTE) {
            throw invalidEscape();
        }
        text.append(RawText.raw(value));
        return start + digits;
    }

    private int decodeCodePoint(int start, int digits) {
        int value = number(start, digits, 16);
        boolean surrogate = value >= Character.MIN_SURROGATE && value <= Character.MAX_SURROGATE;
        if (surrogate || !Character.isValidCodePoint(value)) {
            throw invalidEscape();
        }
        text.appendCodePoint(value);
        return start + digits;
    }

    private char simpleEscape(char kind) {
        return switch (kind) {
            case 'a' -> 0x07;
            case 'b' -> '\b';
            case 'f' -> '\f';
            case 'n' -> '\n';
            case 'r' -> '\r';
            case 't' -> '\t';
            case 'v' -> 0x0b;
            case '\\', '"' -> kind;
            default -> throw invalidEscape();
        };
    }

    private int number(int start, int digits, int radix) {
        if (start + digits > quoted.length() - 1) {
            throw invalidEscape();
        }
        try {
            return Integer.parseUnsignedInt(quoted.substring(start, start + digits), radix);
        } catch (NumberFormatException e) {
            throw new CtlException(ExitCode.INVALID_INPUT, "bad escape in " + quoted, e);
        }
    }

    private CtlException invalidEscape() {
        return new CtlException(ExitCode.INVALID_INPUT, "bad escape in " + quoted);
    }
}
