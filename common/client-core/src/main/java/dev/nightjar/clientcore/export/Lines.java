/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.export;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import org.jspecify.annotations.Nullable;

/** Splits UTF-8 text into numbered lines, which end in LF or CRLF. Not thread-safe. */
final class Lines {
    private static final int BUFFER_BYTES = 64 * 1024;

    private final InputStream in;
    private final long maxLineBytes;
    private final byte[] buffer = new byte[BUFFER_BYTES];
    private int position;
    private int limit;
    private long number;
    private @Nullable String current;
    private boolean repeat;

    Lines(InputStream in, long maxLineBytes) {
        this.in = in;
        this.maxLineBytes = maxLineBytes;
    }

    /** Returns the number of the line that was read last, or 1 for an empty file. */
    long number() {
        return Math.max(1, number);
    }

    /** Makes the next call of {@link #next} return the same as the last. */
    void unread() {
        repeat = true;
    }

    /** Returns the next line without its end, or null at the end of the file. */
    @Nullable
    String next() throws IOException {
        if (!repeat) {
            current = fill() ? read() : null;
        }
        repeat = false;
        return current;
    }

    private String read() throws IOException {
        if (number++ == 0 && limit > 1 && startsLikeUtf16()) {
            throw error("the text is not in UTF-8, but looks like UTF-16, which > writes in Windows PowerShell;"
                    + " save it as UTF-8");
        }
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        boolean complete = false;
        while (!complete && fill()) {
            int start = position;
            while (position < limit && buffer[position] != '\n') {
                position++;
            }
            bytes.write(buffer, start, position - start);
            if (bytes.size() > maxLineBytes) {
                throw error("the line is too long for the request limit");
            }
            complete = position < limit;
        }
        if (complete) {
            position++;
        }
        return decode(bytes.toByteArray());
    }

    /** Looks for a byte order mark, or the zero byte of an ASCII character. */
    private boolean startsLikeUtf16() {
        int first = (buffer[0] & 0xff) << 8 | (buffer[1] & 0xff);
        return first == 0xfeff || first == 0xfffe || (buffer[0] == 0) != (buffer[1] == 0);
    }

    private boolean fill() throws IOException {
        if (position == limit) {
            position = 0;
            limit = in.read(buffer);
        }
        return limit > 0;
    }

    private String decode(byte[] bytes) {
        int length = bytes.length > 0 && bytes[bytes.length - 1] == '\r' ? bytes.length - 1 : bytes.length;
        String line;
        try {
            line = UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes, 0, length)).toString();
        } catch (CharacterCodingException e) {
            throw error("the text is not in UTF-8; save it as UTF-8");
        }
        if (line.chars().anyMatch(character -> character < ' ' && character != '\t')) {
            throw error("the line contains a control character; write it as an escape in double quotes");
        }
        return number == 1 && line.startsWith("\ufeff") ? line.substring(1) : line; // a byte order mark
    }

    ExportFormatException error(String reason) {
        return new ExportFormatException(number(), reason);
    }
}
