/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.subscribe;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.check.KeyRange;
import dev.nightjar.integration.support.driver.ApiClient;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Draws short keys, ranges and patterns from a small alphabet, so that they often overlap, touch and nest. Not thread-safe. */
record RandomKeys(RandomGenerator random) {
    private static final byte[] ALPHABET = {0, '/', 'a', 'b', 'c', (byte) 0xff};
    private static final List<String> SEGMENTS =
            List.of("**", "*", "*", "", "a", "b*", "*c", "*a*", "\\x00*", "*\\xff");

    ByteString key() {
        byte[] key = new byte[1 + random.nextInt(3)];
        for (int i = 0; i < key.length; i++) {
            key[i] = ALPHABET[random.nextInt(ALPHABET.length)];
        }
        return ByteString.copyFrom(key);
    }

    KeyRange range() {
        ByteString key = key();
        return switch (random.nextInt(8)) {
            case 0 -> new KeyRange(key, ApiClient.ZERO);
            case 1, 2 -> new KeyRange(key, ByteString.EMPTY);
            case 3, 4 -> between(key, key());
            default -> prefix(key);
        };
    }

    /** Returns a few ranges, or occasionally as many as {@code max}. */
    List<KeyRange> ranges(int max) {
        return Stream.generate(this::range)
                .limit(random.nextInt(12) == 0 ? max : 1 + random.nextInt(5))
                .toList();
    }

    /** Returns up to three patterns, or often none. */
    List<ByteString> patterns() {
        return Stream.generate(this::pattern)
                .limit(Math.max(0, random.nextInt(6) - 2))
                .toList();
    }

    private ByteString pattern() {
        String text = random.ints(1 + random.nextInt(2), 0, SEGMENTS.size())
                .mapToObj(SEGMENTS::get)
                .collect(Collectors.joining("/"));
        return ByteString.copyFromUtf8(text.isEmpty() ? "*" : text);
    }

    /** Returns a test for a pattern of this class that shares no code with the server's. */
    static Predicate<ByteString> matcher(ByteString pattern) {
        Pattern regex = Pattern.compile(
                pattern.toStringUtf8()
                        .replace("**/", "F")
                        .replace("**", "R")
                        .replace("*", "[^/]*")
                        .replace("F", "(.*/)?")
                        .replace("R", ".*"),
                Pattern.DOTALL);
        return key -> regex.matcher(key.toString(StandardCharsets.ISO_8859_1)).matches();
    }

    static KeyRange prefix(ByteString prefix) {
        return new KeyRange(prefix, ApiClient.prefixEnd(prefix));
    }

    private static KeyRange between(ByteString one, ByteString other) {
        int order = StoreModel.KEY_ORDER.compare(one, other);
        if (order == 0) {
            return new KeyRange(one, ByteString.EMPTY);
        }
        return order < 0 ? new KeyRange(one, other) : new KeyRange(other, one);
    }
}
