/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.common.primitives.Bytes;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;

/**
 * The input format of all targets: two selector bytes followed by the payload.
 *
 * @param mode how the payload is framed
 * @param selector the method or message type
 */
record Input(int mode, int selector, byte[] payload) {
    private static final int HEADER_BYTES = 2;

    static Input parse(byte[] bytes) {
        byte[] padded = Arrays.copyOf(bytes, Math.max(HEADER_BYTES, bytes.length));
        return new Input(padded[0] & 0xff, padded[1] & 0xff, Arrays.copyOfRange(padded, HEADER_BYTES, padded.length));
    }

    static byte[] of(Enum<?> mode, int selector, byte[] payload) {
        int index = List.of(mode.getDeclaringClass().getEnumConstants()).indexOf(mode);
        return Bytes.concat(new byte[] {(byte) index, (byte) selector}, payload);
    }

    <T> T mode(T[] modes) {
        return modes[mode % modes.length];
    }

    <T> T select(List<T> choices) {
        return choices.get(selector % choices.size());
    }

    /** Counts the occurrences of {@code text} in the payload. */
    int count(String text) {
        return new String(payload, ISO_8859_1).split(Pattern.quote(text), -1).length - 1;
    }
}
