/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.index.KeyHistory.Change;
import dev.nightjar.mvcc.storage.RecordAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.locks.ReentrantLock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KeyHistoryTest {

    private final Random random = new Random(Long.getLong("nightjar.seed", 1));
    private final SlabAllocator allocator = new SlabAllocator(new ReentrantLock());
    private final KeyHistory history = new KeyHistory(allocator);

    @AfterEach
    void close() {
        allocator.close();
    }

    @ParameterizedTest
    @CsvSource({"300, 20", "20, 2000", "1, 40000"})
    @Tag("full")
    @Tag("heavy")
    void lists_match_a_model(int count, int operationsPerDrop) {
        List<Model> lists = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            lists.add(new Model());
        }
        int operations = Boolean.getBoolean("nightjar.fullSize") ? 100_000 : 10_000;
        long revision = 0;
        for (int i = 1; i <= operations; i++) {
            Model list = lists.get((int) (count * Math.pow(random.nextDouble(), 3)));
            if (list.id == 0 || random.nextInt(4) > 0) {
                revision += 1 + random.nextInt(1 << random.nextInt(20));
                list.append(randomWord(revision), RecordAddress.of(1 + i / 5000, i % 5000 * 100L));
            } else {
                list.setAddress(list.changes.floorKey(list.anyRevision()), random.nextLong() >> random.nextInt(64));
            }
            list.id = history.defragment(list.id, list.anyRevision());
            if (i % Math.min(operationsPerDrop, operations * 2 / 5) == 0) {
                list.check();
                list.dropBelow(list.anyRevision());
            }
        }
        for (Model list : lists) {
            list.check();
            list.dropBelow(Long.MAX_VALUE);
            assertThat(list.id).isZero();
        }
        while (allocator.memoryBytes() > 0) {
            assertThat(allocator.freeEmptySlab()).as("no block has leaked").isTrue();
        }
    }

    @Test
    void densest_chunks_take_the_longest_deltas() {
        Model list = new Model();
        for (long revision = 1; revision <= 1000; revision++) {
            list.append(revision, revision);
        }
        for (long revision = 1; revision <= 1000; revision++) {
            list.setAddress(revision, random.nextLong());
        }
        list.check();
    }

    private long randomWord(long revision) {
        return switch (random.nextInt(10)) {
            case 0 -> ChangeWord.tombstone(revision);
            case 1 -> ChangeWord.withLength(ChangeWord.put(revision, true), random.nextInt(20_000));
            default -> ChangeWord.withLength(ChangeWord.put(revision, false), 100);
        };
    }

    /** A list and its expected content. */
    private final class Model {
        final TreeMap<Long, Change> changes = new TreeMap<>();
        int id;

        long anyRevision() {
            return random.nextLong(changes.firstKey(), changes.lastKey() + 2);
        }

        void append(long word, long address) {
            id = history.append(id, word, address);
            changes.put(ChangeWord.revision(word), new Change(word, address));
        }

        void setAddress(long revision, long address) {
            id = history.setAddress(id, revision, address);
            changes.computeIfPresent(revision, (_, old) -> new Change(old.word(), address));
        }

        void dropBelow(long revision) {
            List<Long> dropped = new ArrayList<>();
            while (history.floor(id, revision - 1) != null) {
                id = history.dropOldest(id, revision, dropped::add);
            }
            Map<Long, Change> older = changes.headMap(revision);
            assertThat(dropped)
                    .isEqualTo(older.values().stream().map(Change::address).toList());
            older.clear();
        }

        void check() {
            Change previous = null;
            for (Change change : changes.values()) {
                assertThat(history.floor(id, change.revision() - 1)).isEqualTo(previous);
                assertThat(history.floor(id, change.revision())).isEqualTo(change);
                previous = change;
            }
            checkRange(0, Long.MAX_VALUE);
            if (id != 0) {
                long from = anyRevision();
                checkRange(from, Math.max(from, anyRevision()));
            }
        }

        private void checkRange(long from, long to) {
            List<Change> visited = new ArrayList<>();
            history.forEach(id, from, to, (word, address) -> visited.add(new Change(word, address)));
            assertThat(visited)
                    .isEqualTo(List.copyOf(changes.subMap(from, true, to, true).values()));
        }
    }
}
