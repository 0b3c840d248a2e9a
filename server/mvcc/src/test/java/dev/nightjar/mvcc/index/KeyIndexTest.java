/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import java.lang.ref.WeakReference;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class KeyIndexTest {

    private final long seed = Long.getLong("nightjar.seed", 1);
    private final Random random = new Random(seed);
    private final KeyIndex index = new KeyIndex();
    private final TreeMap<byte[], Long> expected = new TreeMap<>(Arrays::compareUnsigned);
    private long revision = 1;

    @AfterEach
    void close() {
        index.close();
    }

    @Test
    void keys_in_order_fill_their_pages() {
        putAll(30_000, i -> "/registry/pods/%08d".formatted(i));
        check();
        // Ascending inserts leave full pages; half-full pages would need twice the memory.
        assertThat(index.offHeapBytes() / 30_000).isLessThan(70);
    }

    @Test
    void keys_in_reverse_order_are_found() {
        putAll(20_000, i -> "/registry/pods/%08d".formatted(20_000 - i));
        check();
    }

    @Test
    void keys_in_random_order_stay_within_the_memory_bound() {
        putAll(30_000, i -> "/registry/pods/ns-%04d/app-%010d-x7f3a".formatted(i * 7919 % 200, i * 104_729L % 30_011));
        check();
        assertThat(index.offHeapBytes() / 30_000).isLessThan(110);
    }

    @Test
    void closed_index_keeps_no_keys_on_the_heap() {
        KeyIndex closed = new KeyIndex();
        closed.put(new byte[KeyIndex.MAX_INLINE_KEY_BYTES + 1], ChangeWord.put(2, false), 1);
        WeakReference<byte[]> key =
                new WeakReference<>(closed.pages().longKeys().get(0));

        closed.close();
        System.gc();

        assertThat(key.get()).isNull();
        assertThat(closed.heapBytes()).isZero();
    }

    @Test
    void index_moves_to_other_memory_and_back() {
        putAll(10_000, i -> "k" + i % 7000);
        ByteBuffer original = index.pages().slab(index.editor().page);
        index.spill(arena -> arena.allocate(index.offHeapBytes()));
        assertThatIllegalStateException().as("freed").isThrownBy(original::get);
        check();
        index.unspill();
        assertThat(index.nativeBytes()).isEqualTo(index.offHeapBytes());
        putAll(10_000, i -> "k" + i);
        check();
    }

    @Test
    void binary_keys_of_all_lengths_are_found() {
        for (int i = 0; i < 6000; i++) {
            int length = random.nextInt(50) == 0 ? 990 + random.nextInt(30) : 1 + random.nextInt(12);
            byte[] key = new byte[length];
            for (int at = 0; at < length; at++) {
                key[at] = switch (random.nextInt(3)) {
                    case 0 -> 0;
                    case 1 -> (byte) 0xff;
                    default -> (byte) random.nextInt();
                };
            }
            put(key);
        }
        check();
    }

    @Test
    void key_without_the_common_prefix_splits_a_page_of_long_keys() {
        byte[] prefix = new byte[900];
        Arrays.fill(prefix, (byte) 'p');
        for (int i = 0; i < 200; i++) {
            byte[] key = Arrays.copyOf(prefix, 910);
            key[905] = (byte) random.nextInt(256);
            key[909] = (byte) i;
            put(key);
        }
        put("a".getBytes(UTF_8));
        put("z".getBytes(UTF_8));
        byte[] middle = Arrays.copyOf(prefix, 450);
        put(middle);
        check();
    }

    @Test
    void long_keys_are_stored_on_the_heap_and_freed_by_compaction() {
        for (int i = 0; i < 300; i++) {
            byte[] key = new byte[LeafPages.MAX_INLINE_KEY_BYTES - 5 + random.nextInt(10_000)];
            key[random.nextInt(key.length)] = (byte) random.nextInt();
            put(key);
        }
        assertThat(index.pages().longKeys().count()).isPositive();
        check();
        new ArrayList<>(expected.keySet()).forEach(this::delete);
        compactTo(revision + 1);
        assertThat(index.pages().longKeys().count()).isZero();
    }

    @Test
    @Tag("full")
    void compaction_merges_pages_and_nodes_until_the_tree_is_empty() {
        putAll(60_000, i -> "%08d".formatted(i * 31L % 60_013));
        assertThat(index.root().hasLeafChildren).isFalse();
        List<byte[]> keys = new ArrayList<>(expected.keySet());
        Collections.shuffle(keys, random);
        while (!keys.isEmpty()) {
            List<byte[]> removed = keys.subList(Math.max(0, keys.size() - 9_000), keys.size());
            removed.forEach(this::delete);
            removed.clear();
            compactTo(revision + 1);
            check();
        }
        assertThat(index.root().hasLeafChildren).isTrue();
        assertThat(index.root().size).isEqualTo(1);
        index.freeMemory(Integer.MAX_VALUE);
        assertThat(index.offHeapBytes()).isEqualTo(SlabAllocator.SLAB_BYTES);
        putAll(60_000, i -> "%08d".formatted(i * 31L % 60_013));
        check();
    }

    @Test
    void random_puts_deletes_and_compactions_match_a_sorted_map() {
        List<byte[]> keys = new ArrayList<>();
        for (int i = 0; i < 5_000; i++) {
            keys.add(("/k/" + random.nextInt(100_000)).getBytes(UTF_8));
        }
        for (int round = 0; round < 30; round++) {
            for (int i = 0; i < 1_000; i++) {
                byte[] key = keys.get(random.nextInt(keys.size()));
                if (random.nextInt(3) > 0) {
                    put(key);
                } else if (expected.containsKey(key)) {
                    delete(key);
                }
            }
            if (round % 3 == 2) {
                compactTo(revision);
            }
            check();
        }
    }

    @Test
    void compaction_keeps_the_visible_put_and_a_tombstone_at_its_revision() {
        byte[] key = {1};
        index.put(key, ChangeWord.put(5, false), 50);
        index.put(key, ChangeWord.put(7, true), 70);
        assertThat(index.previousAddress()).isEqualTo(50);
        assertThat(ChangeWord.isLeased(index.previousWord())).isFalse();
        index.delete(key, 9, 90);
        assertThat(index.previousAddress()).isEqualTo(70);
        assertThat(ChangeWord.isLeased(index.previousWord())).isTrue();

        assertThat(index.find(key, 4)).isZero();
        assertThat(index.find(key, 6)).isEqualTo(50);
        assertThat(index.find(key, 8)).isEqualTo(70);
        assertThat(index.find(key, 9)).isZero();

        assertThat(compactTo(7)).containsExactly(50L);
        assertThat(index.find(key, 8)).isEqualTo(70);
        assertThat(compactTo(9)).containsExactly(70L);
        assertThat(index.pages().count(index.root().pages[0]))
                .as("tombstone at 9")
                .isEqualTo(1);
        assertThat(compactTo(10)).containsExactly(90L);
        assertThat(index.pages().count(index.root().pages[0])).isZero();
        assertThat(index.historyOf(key)).isZero();
    }

    @Test
    void old_tombstone_of_a_recreated_key_is_compacted() {
        byte[] key = {1};
        index.put(key, ChangeWord.put(5, false), 50);
        index.delete(key, 7, 70);
        index.put(key, ChangeWord.put(9, false), 90);
        assertThat(index.createRevision()).isEqualTo(9);
        assertThat(index.version()).isEqualTo(1);
        assertThat(index.previousAddress()).isZero();
        assertThat(compactTo(7)).containsExactly(50L);
        assertThat(compactTo(8)).containsExactly(70L);
        assertThat(index.historyOf(key)).isZero();
        assertThat(index.find(key, 9)).isEqualTo(90);
    }

    @Test
    void last_change_of_a_transaction_is_the_state_at_its_revision() {
        byte[] key = {1};
        index.put(key, ChangeWord.put(5, false), 50);
        index.put(key, ChangeWord.put(6, false), 60);
        index.delete(key, 6, 61);
        assertThat(index.previousAddress()).isEqualTo(60);
        assertThat(index.find(key, 5)).isEqualTo(50);
        assertThat(index.find(key, 6)).isZero();
        assertThat(index.count()).isZero();
    }

    @Test
    void version_saturates_at_four_bytes() {
        byte[] key = {1};
        index.restore(key, ChangeWord.put(5, false), 50, 2, 0xffff_fffdL);
        index.put(key, ChangeWord.put(6, false), 60);
        assertThat(Integer.toUnsignedLong(index.version())).isEqualTo(0xffff_fffeL);
        index.put(key, ChangeWord.put(7, false), 70);
        assertThat(index.version()).isEqualTo(KeyIndex.SATURATED_VERSION);
        index.put(key, ChangeWord.put(8, false), 80);
        assertThat(index.version()).isEqualTo(KeyIndex.SATURATED_VERSION);
        assertThat(index.createRevision()).isEqualTo(2);
    }

    @Test
    void record_length_is_unknown_if_the_version_is_saturated() {
        byte[] key = {1};
        index.restore(key, ChangeWord.withLength(ChangeWord.put(5, true), 300), 50, 2, 0xffff_ffffL);
        int page = index.root().pages[0];
        assertThat(index.pages().word(page, 0)).isEqualTo(ChangeWord.put(5, true));
        index.put(key, ChangeWord.put(6, true), 60);
        index.setLength(300);
        assertThat(index.pages().word(page, 0)).isEqualTo(ChangeWord.put(6, true));
    }

    @Test
    void history_of_one_key_grows_and_shrinks() {
        byte[] key = {1};
        for (int i = 1; i <= 10_000; i++) {
            index.put(key, ChangeWord.put(i, false), i);
        }
        for (int i = 1; i <= 10_000; i++) {
            assertThat(index.find(key, i)).isEqualTo(i);
        }
        assertThat(compactTo(9_000)).hasSize(8_999);
        assertThat(index.find(key, 9_000)).isEqualTo(9_000);
        assertThat(index.find(key, 8_999)).isZero();
    }

    // ---- helpers

    private void putAll(int count, IntFunction<String> name) {
        for (int i = 0; i < count; i++) {
            put(name.apply(i).getBytes(UTF_8));
        }
    }

    private void put(byte[] key) {
        revision++;
        index.put(key, ChangeWord.put(revision, false), revision);
        Long before = expected.put(key, revision);
        if (index.previousAddress() != (before == null ? 0 : before)) {
            throw new AssertionError("expected previous address " + before);
        }
    }

    private void delete(byte[] key) {
        revision++;
        index.delete(key, revision, revision);
        assertThat(index.previousAddress()).isEqualTo(expected.remove(key));
    }

    private List<Long> compactTo(long target) {
        IndexCompaction compaction = new IndexCompaction(index, target);
        List<Long> dropped = new ArrayList<>();
        while (!compaction.isDone()) {
            compaction.step();
            Arrays.stream(compaction.dropped()).forEach(dropped::add);
        }
        Collections.sort(dropped);
        return dropped;
    }

    private void check() {
        try {
            assertThat(index.count()).isEqualTo(expected.size());
            checkScan(new byte[0], null, expected);
            List<byte[]> keys = new ArrayList<>(expected.keySet());
            for (int i = 0; i < 50 && !keys.isEmpty(); i++) {
                byte[] from = keys.get(random.nextInt(keys.size()));
                byte[] to = keys.get(random.nextInt(keys.size()));
                assertThat(index.find(from, revision)).isEqualTo(expected.get(from));
                if (Arrays.compareUnsigned(from, to) <= 0) {
                    checkScan(from, to, expected.subMap(from, true, to, false));
                }
                assertThat(index.count(from, null))
                        .isEqualTo(expected.tailMap(from, true).size());
            }
        } catch (AssertionError e) {
            throw new AssertionError("replay with -Dnightjar.seed=" + seed, e);
        }
    }

    private void checkScan(byte[] from, byte @Nullable [] to, NavigableMap<byte[], Long> inRange) {
        KeyScan scan = new KeyScan(index, from, to, revision, Long.MAX_VALUE).withKeys();
        while (!scan.isDone()) {
            scan.readChunk();
        }
        assertThat(scan.count()).isEqualTo(inRange.size());
        assertThat(index.count(from, to)).isEqualTo(inRange.size());
        int i = 0;
        for (Map.Entry<byte[], Long> entry : inRange.entrySet()) {
            if (!Arrays.equals(scan.key(i), entry.getKey()) || scan.address(i) != entry.getValue()) {
                throw new AssertionError("entry " + i + " differs");
            }
            i++;
        }
    }

    @Test
    void record_length_is_stored_unless_it_is_too_large() {
        byte[] key = "a".getBytes(UTF_8);
        index.put(key, ChangeWord.put(5, true), 50);
        index.setLength((1 << 14) - 1);
        int page = index.root().pages[0];
        assertThat(ChangeWord.length(index.wordOf(key, 5))).isEqualTo((1 << 14) - 1);
        assertThat(ChangeWord.revision(index.pages().word(page, 0))).isEqualTo(5);
        assertThat(ChangeWord.isLeased(index.pages().word(page, 0))).isTrue();

        index.put(key, ChangeWord.put(7, false), 70);
        index.setLength(1 << 14);
        assertThat(ChangeWord.length(index.wordOf(key, 7))).as("too long").isZero();
        assertThat(ChangeWord.length(index.wordOf(key, 5))).as("older").isEqualTo((1 << 14) - 1);
        assertThat(index.previousWord()).isEqualTo(ChangeWord.withLength(ChangeWord.put(5, true), (1 << 14) - 1));
    }
}
