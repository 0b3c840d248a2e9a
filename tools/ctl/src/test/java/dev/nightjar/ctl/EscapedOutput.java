/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;

/** Renders output for comparison with scripts. Control characters and invalid UTF-8 become {@code \xNN}. */
final class EscapedOutput {

    private EscapedOutput() {}

    static String text(byte[] bytes) {
        StringBuilder text = new StringBuilder();
        String decoded = utf8(bytes);
        if (decoded != null) {
            decoded.codePoints().forEach(c -> append(text, c));
        } else {
            for (byte b : bytes) {
                append(text, b < 0 ? -1 - (b & 0xff) : b);
            }
        }
        return text.toString();
    }

    private static void append(StringBuilder text, int c) {
        if (c < 0) {
            text.append("\\x%02x".formatted(-1 - c));
        } else if (c == '\n' || c >= ' ') {
            text.appendCodePoint(c);
        } else {
            text.append("\\x%02x".formatted(c));
        }
    }

    private static @org.jspecify.annotations.Nullable String utf8(byte[] bytes) {
        try {
            return StandardCharsets.UTF_8
                    .newDecoder()
                    .decode(ByteBuffer.wrap(bytes))
                    .toString();
        } catch (CharacterCodingException e) {
            return null;
        }
    }
}
