/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Reads the files and streams that users provide, each up to a limit. Text is UTF-8, with an optional byte order mark.
 * Thread-safe.
 */
public final class UserInput {
    public static final String BYTE_ORDER_MARK = "\uFEFF";

    /** The limit for a password or a symmetric key, with any line breaks. */
    public static final int MAX_SECRET_BYTES = 4096;

    private UserInput() {}

    /** Thrown for content that is too large or malformed. The message names neither the file nor its content. */
    public static final class InvalidException extends IOException {
        private static final long serialVersionUID = 1L;

        InvalidException(String message) {
            super(message);
        }
    }

    /**
     * Reads a stream to its end, and leaves it open.
     *
     * @throws InvalidException as soon as it exceeds {@code maxBytes}
     */
    public static byte[] bytes(InputStream in, int maxBytes) throws IOException {
        byte[] content = in.readNBytes(maxBytes);
        if (content.length == maxBytes && in.read() >= 0) {
            throw tooLarge(maxBytes);
        }
        return content;
    }

    /**
     * Reads a file, which may be a pipe or a device.
     *
     * @throws InvalidException if it exceeds {@code maxBytes}
     */
    public static byte[] bytes(Path file, int maxBytes) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            if (Files.isRegularFile(file) && Files.size(file) > maxBytes) { // the heap may be smaller than the limit
                throw tooLarge(maxBytes);
            }
            return bytes(in, maxBytes);
        }
    }

    /** Like {@link #bytes(InputStream, int)}, followed by {@link #text(byte[])}. */
    public static String text(InputStream in, int maxBytes) throws IOException {
        return text(bytes(in, maxBytes));
    }

    /** Like {@link #bytes(Path, int)}, followed by {@link #text(byte[])}. */
    public static String text(Path file, int maxBytes) throws IOException {
        return text(bytes(file, maxBytes));
    }

    /**
     * Decodes text, and drops its byte order mark.
     *
     * @throws InvalidException if it is not UTF-8, or has a NUL character
     */
    public static String text(byte[] content) throws InvalidException {
        String text;
        try {
            text = StandardCharsets.UTF_8
                    .newDecoder()
                    .decode(ByteBuffer.wrap(content))
                    .toString();
        } catch (CharacterCodingException e) {
            throw notText();
        }
        if (text.indexOf(0) >= 0) {
            throw notText();
        }
        return text.startsWith(BYTE_ORDER_MARK) ? text.substring(1) : text;
    }

    /**
     * Reads the password in a file: its only line that is not blank, including any spaces.
     *
     * @throws InvalidException if the file is too large, is not text, is blank or has a second line
     */
    public static String password(Path file) throws IOException {
        List<String> lines = text(file, MAX_SECRET_BYTES)
                .lines()
                .filter(line -> !line.isBlank())
                .toList();
        if (lines.size() != 1) {
            throw new InvalidException(
                    lines.isEmpty() ? "the password is empty" : "there is more than one line; keep only the password");
        }
        return lines.get(0);
    }

    private static InvalidException tooLarge(int maxBytes) {
        return new InvalidException("larger than the limit of " + maxBytes + " bytes");
    }

    private static InvalidException notText() {
        return new InvalidException("not UTF-8 text; save it as UTF-8, not as UTF-16 or ANSI");
    }
}
