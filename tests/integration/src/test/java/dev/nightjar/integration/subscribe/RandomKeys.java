/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.subscribe;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.check.KeyRange;
import dev.nightjar.integration.driver.ApiClient;
import java.util.List;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/** Draws short keys and ranges from a small alphabet, so that they often overlap, touch and nest. Not thread-safe. */
record RandomKeys(RandomGenerator random) {
    private static final byte[] ALPHABET = {0, 'a', 'b', 'c', (byte) 0xff};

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
