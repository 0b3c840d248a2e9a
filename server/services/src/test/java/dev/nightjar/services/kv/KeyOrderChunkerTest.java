/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.kv;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class KeyOrderChunkerTest {
    private static final int TARGET_BYTES = 10_000;

    @Test
    void key_limit_doubles_up_to_the_maximum_while_chunks_are_small() {
        int keys = KeyOrderChunker.INITIAL_CHUNK_KEYS;
        for (int i = 0; i < 100; i++) {
            assertThat(KeyOrderChunker.nextMaxKeys(keys, keys, 4_999, TARGET_BYTES))
                    .isGreaterThanOrEqualTo(keys);
            keys = KeyOrderChunker.nextMaxKeys(keys, keys, 4_999, TARGET_BYTES);
        }
        assertThat(keys).isEqualTo(KeyOrderChunker.MAX_CHUNK_KEYS);
    }

    @Test
    void key_limit_stays_for_full_chunks_and_drops_after_a_truncated_one() {
        assertThat(KeyOrderChunker.nextMaxKeys(80, 80, 5_000, TARGET_BYTES)).isEqualTo(80);
        assertThat(KeyOrderChunker.nextMaxKeys(80, 3, 12_000, TARGET_BYTES)).isEqualTo(3);
    }
}
