/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Inserts keys in orders that stress prefix compression and page splits. */
class KeyIndexOrderTest {

    private static final int BLOCK = 100;

    private final long seed = Long.getLong("nightjar.seed", 1);
    private final Random random = new Random(seed);

    /** A page that is exactly full of keys with no heap bytes has no space for a prefix. */
    @Test
    void exactly_full_page_is_split_without_a_prefix() {
        insertAndFind(List.of(3, 5, 4, 1, 0, 2), "k");
    }

    @Test
    @Tag("heavy")
    void keys_inserted_in_shuffled_blocks_are_found() {
        int rounds = Boolean.getBoolean("nightjar.fullSize") ? 400 : 100;
        for (int round = 0; round < rounds; round++) {
            int blocks = 2 + random.nextInt(12);
            List<Integer> order = new ArrayList<>();
            for (int i = 0; i < blocks; i++) {
                order.add(i);
            }
            Collections.shuffle(order, random);
            String prefix =
                    List.of("k", "key-", "a/b/c/", "/registry/pods/default/").get(random.nextInt(4));
            insertAndFind(order, prefix);
        }
    }

    /** A small alphabet produces prefixes that cost more than they save, and prefixes that are whole keys. */
    @Test
    void keys_of_all_lengths_in_any_order_are_found() {
        for (int round = 0; round < 60; round++) {
            Set<String> unique = new LinkedHashSet<>();
            int longest = 3 + random.nextInt(24);
            String start = List.of("", "ab", "/registry/").get(random.nextInt(3));
            while (unique.size() < 25) {
                unique.add(word(longest));
            }
            for (int i = 0; i < 2000; i++) {
                unique.add(start + word(longest));
            }
            KeyIndex index = new KeyIndex();
            List<byte[]> keys = new ArrayList<>();
            for (String each : unique) {
                keys.add(each.getBytes(UTF_8));
                index.put(keys.getLast(), ChangeWord.put(keys.size() + 1, false), keys.size());
            }
            for (int i = 0; i < keys.size(); i++) {
                assertThat(index.find(keys.get(i), keys.size() + 1))
                        .as("%s, seed %d", new String(keys.get(i), UTF_8), seed)
                        .isEqualTo(i + 1);
            }
            index.close();
        }
    }

    private String word(int longest) {
        StringBuilder word = new StringBuilder();
        for (int i = 1 + random.nextInt(longest); i > 0; i--) {
            word.append("\0ab".charAt(random.nextInt(3)));
        }
        return word.toString();
    }

    private void insertAndFind(List<Integer> order, String prefix) {
        KeyIndex index = new KeyIndex();
        List<byte[]> keys = new ArrayList<>();
        long revision = 1;
        for (int block : order) {
            revision++;
            for (int i = block * BLOCK; i < (block + 1) * BLOCK; i++) {
                byte[] key = (prefix + i).getBytes(UTF_8);
                index.put(key, ChangeWord.put(revision, false), keys.size() + 1);
                keys.add(key);
            }
        }
        for (int i = 0; i < keys.size(); i++) {
            assertThat(index.find(keys.get(i), revision))
                    .as("%s after blocks %s, seed %d", new String(keys.get(i), UTF_8), order, seed)
                    .isEqualTo(i + 1);
        }
        index.close();
    }
}
