/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc.index;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class KeyHistoryTest {

    private final long seed = Long.getLong("nightjar.seed", 1);
    private final Random random = new Random(seed);
    private final KeyHistory history = new KeyHistory();

    @AfterEach
    void close() {
        history.close();
    }

    /** A list's id and expected content. */
    private static final class Expected {
        int id;
        final List<Long> revisions = new ArrayList<>();
    }

    private static long addressOf(long revision) {
        return ~revision;
    }

    private void push(Expected list, long revision) {
        list.id = history.append(list.id, ChangeWord.put(revision, false), addressOf(revision));
        list.revisions.add(revision);
    }

    private void drop(Expected list, int dropped) {
        list.id = history.dropFirst(list.id, dropped);
        list.revisions.subList(0, dropped).clear();
    }

    private void check(Expected list) {
        assertThat(list.id == 0).as("seed %d", seed).isEqualTo(list.revisions.isEmpty());
        if (list.id == 0) {
            return;
        }
        assertThat(history.count(list.id)).as("seed %d", seed).isEqualTo(list.revisions.size());
        for (int i = 0; i < list.revisions.size(); i++) {
            long revision = list.revisions.get(i);
            assertThat(ChangeWord.revision(history.word(list.id, i)))
                    .as("seed %d", seed)
                    .isEqualTo(revision);
            assertThat(history.address(list.id, i)).as("seed %d", seed).isEqualTo(addressOf(revision));
        }
        int at = random.nextInt(list.revisions.size());
        assertThat(history.floor(list.id, list.revisions.get(at)))
                .as("seed %d", seed)
                .isEqualTo(at);
        assertThat(history.floor(list.id, list.revisions.get(at) - 1))
                .as("seed %d", seed)
                .isEqualTo(at - 1);
    }

    @Test
    void lists_match_a_model_under_random_appends_and_drops() {
        List<Expected> lists = new ArrayList<>();
        long revision = 1;
        for (int i = 0; i < 300; i++) {
            lists.add(new Expected());
        }
        for (int round = 0; round < 30_000; round++) {
            Expected list = lists.get((int) (lists.size() * Math.pow(random.nextDouble(), 3)));
            if (list.id != 0 && random.nextInt(20) == 0) {
                drop(list, random.nextInt(list.revisions.size() + 1));
            } else {
                push(list, ++revision);
            }
        }
        lists.forEach(this::check);
        assertThat(history.size())
                .isEqualTo(lists.stream().filter(l -> l.id != 0).count());
        for (Expected list : lists) {
            if (list.id != 0) {
                drop(list, list.revisions.size());
            }
        }
        assertThat(history.size()).isZero();
    }

    @Test
    void dedicated_slab_is_freed_when_its_list_shrinks() {
        Expected other = new Expected();
        push(other, 1);
        Expected list = new Expected();
        for (int i = 0; i < 3 * KeyHistory.MAX_SHARED_CAPACITY; i++) {
            push(list, 2 + i);
        }
        check(list);
        long dedicatedBytes = 4L * KeyHistory.MAX_SHARED_CAPACITY * KeyHistory.PAIR_BYTES + KeyHistory.HEADER_BYTES;
        long totalBytes = history.memoryBytes();
        assertThat(totalBytes).isGreaterThan(dedicatedBytes);

        drop(list, 3 * KeyHistory.MAX_SHARED_CAPACITY - 3);
        check(list);
        check(other);
        assertThat(history.memoryBytes()).isEqualTo(totalBytes - dedicatedBytes);
    }

    @Test
    void freed_blocks_are_reused() {
        List<Expected> lists = new ArrayList<>();
        for (int i = 0; i < 50_000; i++) {
            lists.add(new Expected());
            push(lists.get(i), i + 1);
        }
        long allocated = history.memoryBytes();
        // One header and one pair per list, with no waste within slabs.
        assertThat(allocated).isLessThan(50_000 * 25 + KeyHistory.SLAB_BYTES);
        for (int round = 0; round < 10; round++) {
            for (Expected list : lists) {
                drop(list, 1);
            }
            for (Expected list : lists) {
                push(list, 100_000 + round);
            }
        }
        lists.forEach(this::check);
        assertThat(history.memoryBytes()).isEqualTo(allocated);
    }

    @Test
    void address_update_affects_only_the_given_change() {
        int id = 0;
        for (int i = 1; i <= 5; i++) {
            id = history.append(id, ChangeWord.put(10L * i, false), i);
        }
        history.setAddress(id, 2, 333);
        assertThat(history.address(id, 2)).isEqualTo(333);
        assertThat(history.address(id, 1)).isEqualTo(2);
        assertThat(history.address(id, 3)).isEqualTo(4);
        assertThat(history.floor(id, 9)).isEqualTo(-1);
        assertThat(history.floor(id, 49)).isEqualTo(3);
        assertThat(history.floor(id, 1000)).isEqualTo(4);
    }
}
