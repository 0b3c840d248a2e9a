/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.storage.RecordAddress;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What a key and a revision cost, and that a compaction gives the memory back. */
@Tag("memory")
class IndexMemoryTest {
    private final Random random = new Random(1);
    private final KeyIndex index = new KeyIndex();
    private long revision;

    @AfterEach
    void close() {
        index.close();
    }

    /** The step orders the keys: ascending, descending or scattered. None of them is the last in the index. */
    @ParameterizedTest
    @CsvSource({"4, 1", "4, -1", "4, 7919", "100, 1", "100, -1", "790, -1", "790, 7919", "1000, -1", "1001, 1"})
    void new_keys_take_no_more_than_their_estimate(int keyBytes, int step) {
        int keys = 30_011;
        put(index, keys);
        long before = index.offHeapBytes();
        for (int i = 0; i < keys; i++) {
            byte[] key = Arrays.copyOf(key(Math.floorMod(i * step, keys)), keyBytes);
            index.put(key, ChangeWord.put(++revision, false), addressOf(revision));
        }

        assertThat(index.offHeapBytes() - before).isLessThanOrEqualTo((long) keys * KeyIndex.keyBytes(keyBytes));
    }

    @ParameterizedTest
    @CsvSource({"1, true, 4", "1000, true, 5", "1000, false, 5.5", "50000, true, 7.5", "50000, false, 8"})
    void revision_takes_a_few_bytes(int keys, boolean inTurn, double maxBytes) {
        int updates = 2_000_000;
        for (int i = 0; i < keys; i++) {
            put(index, i);
        }
        long before = index.offHeapBytes();
        for (int i = 0; i < updates; i++) {
            put(index, inTurn ? i % keys : random.nextInt(keys));
        }
        assertThat((double) (index.offHeapBytes() - before) / updates).isLessThan(maxBytes);

        IndexCompaction.compactAll(index, revision, _ -> {});
        assertThat(index.offHeapBytes()).isEqualTo(before);
    }

    @ParameterizedTest
    @ValueSource(ints = {10, 1000})
    void scattered_survivors_of_a_compaction_keep_no_other_memory(int oneIn) {
        int keys = 300_007;
        for (int i = 0; i < keys; i++) {
            put(index, (int) (i * 7919L % keys));
        }
        for (int i = 0; i < keys; i++) {
            if (i % oneIn != 0) {
                index.delete(key(i), ++revision, addressOf(revision));
            } else {
                put(index, i);
            }
        }
        long compacted = ++revision;
        try (KeyIndex young = new KeyIndex()) {
            for (int i = 0; i < keys; i++) {
                int key = (int) (i * 7919L % keys);
                if (key % oneIn == 0) {
                    put(index, key);
                    put(young, key);
                    put(young, key);
                }
            }

            IndexCompaction.compactAll(index, compacted, _ -> {});

            assertThat(index.offHeapBytes()).isLessThanOrEqualTo(young.offHeapBytes() * 11 / 10);
            assertThat(index.count()).isEqualTo(young.count());
        }
        for (int i = 0; i < keys; i += oneIn) {
            assertThat(index.find(key(i), compacted)).isEqualTo(addressOf(keys + 1L + i));
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {500, 40_000})
    void moving_the_records_hardly_enlarges_their_history(int keys) {
        int updates = 1_000_000;
        for (int i = 1; i <= updates; i++) {
            put(index, i % keys);
        }
        long before = index.offHeapBytes();
        for (int i = 1; i <= updates; i++) {
            assertThat(index.relocate(key(i % keys), i, addressOf(i), RecordAddress.of(99, 50L * i)))
                    .isTrue();
        }
        index.freeMemory(Integer.MAX_VALUE);
        assertThat(index.offHeapBytes()).isLessThan(before * 11 / 10);
    }

    private void put(KeyIndex target, int key) {
        target.put(key(key), ChangeWord.put(++revision, false), addressOf(revision));
    }

    /** Small records, among which frame headers and rows take an irregular share. */
    private static long addressOf(long revision) {
        long position = 100 * revision + (long) (1000 * Math.sin(revision / 20.0));
        return RecordAddress.of(1 + (int) (position / SegmentLog.SEGMENT_BYTES), position % SegmentLog.SEGMENT_BYTES);
    }

    private static byte[] key(int number) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(number).array();
    }
}
