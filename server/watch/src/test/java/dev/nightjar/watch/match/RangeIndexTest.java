/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.match;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.range.KeySelector;
import dev.nightjar.mvcc.range.KeyText;
import dev.nightjar.watch.Seeds;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RangeIndexTest {
    private static final class Member extends WatchedRange.Member<Member> {
        Member(KeyRange range) {
            super(KeySelector.of(range));
        }
    }

    private static KeyRange range(String key, String end) {
        return Objects.requireNonNull(
                KeyRange.of(KeyText.bytes(key).toByteArray(), KeyText.bytes(end).toByteArray()));
    }

    @Test
    void range_kind_is_derived_from_the_range_end() {
        assertThat(range("foo", "").kind()).isEqualTo(KeyRange.Kind.SINGLE);
        assertThat(range("foo", "fop").kind()).isEqualTo(KeyRange.Kind.PREFIX);
        assertThat(range("a\\xff", "b").kind()).isEqualTo(KeyRange.Kind.PREFIX);
        assertThat(range("a\\xff\\xff", "b").kind()).isEqualTo(KeyRange.Kind.PREFIX);
        assertThat(range("a\\x7f", "a\\x80").kind()).isEqualTo(KeyRange.Kind.PREFIX);
        assertThat(range("foo", "\\x00").kind()).isEqualTo(KeyRange.Kind.OPEN);
        assertThat(range("foo", "fooo").kind()).isEqualTo(KeyRange.Kind.INTERVAL);
        assertThat(range("foo", "foq").kind()).isEqualTo(KeyRange.Kind.INTERVAL);
        assertThat(range("foo", "fop\\x00").kind()).isEqualTo(KeyRange.Kind.INTERVAL);
        assertThat(range("\\xff", "\\xff\\xff").kind()).isEqualTo(KeyRange.Kind.INTERVAL);
        assertThat(KeyRange.of(new byte[] {(byte) 0x80}, new byte[] {0x7f}))
                .as("bytes are unsigned")
                .isNull();
    }

    @Test
    void index_agrees_with_a_linear_search() {
        for (long seed : Seeds.some(20)) {
            try {
                againstLinearSearch(new Random(seed));
            } catch (AssertionError | RuntimeException e) {
                throw Seeds.failed(seed, "RangeIndexTest", e);
            }
        }
    }

    private static void againstLinearSearch(Random random) {
        RangeIndex<Member> index = new RangeIndex<>(1234567890123456789L);
        List<Member> model = new ArrayList<>();
        int maxSize = 1 + random.nextInt(300);
        for (int step = 0; step < 3000; step++) {
            if (model.size() < maxSize && random.nextInt(5) < 3) {
                KeyRange range = randomRange(random);
                if (range != null) {
                    Member member = new Member(range);
                    index.add(member);
                    model.add(member);
                }
            } else if (!model.isEmpty()) {
                Member member = model.remove(random.nextInt(model.size()));
                index.remove(member);
                if (random.nextBoolean()) {
                    index.add(member);
                    model.add(member);
                }
            }
            assertSame(index, model, randomKey(random, 4));
        }
        model.forEach(index::remove);
        assertThat(index.size()).isZero();
        assertThat(index.hasNoRanges()).as("no range is left").isTrue();
    }

    private static void assertSame(RangeIndex<Member> index, List<Member> model, byte[] key) {
        Set<Member> found = new HashSet<>();
        index.match(key, watched -> {
            assertThat(watched.contains(key)).isTrue();
            for (Member member = watched.first; member != null; member = member.next) {
                assertThat(found.add(member)).as("visited once").isTrue();
            }
        });
        Set<Member> expected = new HashSet<>();
        model.stream().filter(member -> member.range.contains(key)).forEach(expected::add);
        assertThat(found).isEqualTo(expected);
    }

    private static @Nullable KeyRange randomRange(Random random) {
        byte[] key = randomKey(random, 4);
        return switch (random.nextInt(8)) {
            case 0 -> KeyRange.of(key, new byte[] {0});
            case 1, 2 -> KeyRange.of(key, randomKey(random, 4));
            case 3, 4 -> {
                byte[] end = key.clone();
                end[end.length - 1]++;
                yield KeyRange.of(key, end);
            }
            default -> KeyRange.of(key, new byte[0]);
        };
    }

    private static byte[] randomKey(Random random, int longest) {
        byte[] alphabet = {0, 'a', 'b', 0x7f, (byte) 0x80, (byte) 0xff};
        byte[] key = new byte[1 + random.nextInt(longest)];
        for (int i = 0; i < key.length; i++) {
            key[i] = alphabet[random.nextInt(alphabet.length)];
        }
        return key;
    }

    @Test
    void members_of_equal_ranges_share_one_watched_range() {
        RangeIndex<Member> index = new RangeIndex<>(1234567890123456789L);
        Member one = new Member(range("foo", "fop"));
        Member two = new Member(range("foo", "fop"));
        index.add(one);
        index.add(two);
        assertThat(two.range).isSameAs(one.range);
        index.remove(one);
        assertThat(one.range.kind()).as("a removed member keeps its range").isEqualTo(KeyRange.Kind.PREFIX);
        index.add(one);
        assertThat(one.range).isSameAs(two.range);
    }

    /** Returns the range end of a prefix. */
    private static String endOf(String prefix) {
        int last = prefix.length() - 1;
        return prefix.substring(0, last) + (char) (prefix.charAt(last) + 1);
    }

    @Test
    void partitioned_key_table_supports_lookup_and_removal() {
        RangeIndex<Member> index = new RangeIndex<>(1234567890123456789L);
        List<Member> members = new ArrayList<>();
        for (int i = 0; i < 10_000; i++) {
            members.add(new Member(range("key/" + i, "")));
            index.add(members.get(i));
        }
        for (int i = 0; i < 10_000; i += 2) {
            index.remove(members.get(i));
        }
        for (int i = 0; i < 10_000; i++) {
            List<WatchedRange<Member>> found = new ArrayList<>();
            index.match(("key/" + i).getBytes(StandardCharsets.UTF_8), found::add);
            assertThat(found).isEqualTo(i % 2 == 0 ? List.of() : List.of(members.get(i).range));
        }
        for (int i = 1; i < 10_000; i += 2) {
            index.remove(members.get(i));
        }
        assertThat(index.hasNoRanges()).isTrue();
    }

    @Test
    void prefix_tree_has_nodes_only_at_branches() {
        PrefixTree<WatchedRange<Member>> tree = new PrefixTree<>();
        List<WatchedRange<Member>> ranges = new ArrayList<>();
        for (String prefix : new String[] {"pods/a", "pods/b", "pods/bb", "nodes/x", "p"}) {
            WatchedRange<Member> watched = new WatchedRange<>(range(prefix, endOf(prefix)));
            assertThat(tree.insert(watched)).isSameAs(watched);
            ranges.add(watched);
        }
        assertThat(tree.nodeCount()).as("root, p, pods/, pods/b").isEqualTo(4);
        tree.remove(ranges.get(2));
        assertThat(tree.nodeCount()).isEqualTo(3);
        tree.remove(ranges.get(4));
        assertThat(tree.nodeCount()).isEqualTo(2);
        tree.remove(ranges.get(0));
        assertThat(tree.nodeCount()).isEqualTo(1);
        assertThatThrownBy(() -> tree.remove(ranges.get(0))).isInstanceOf(IllegalStateException.class);
        tree.remove(ranges.get(1));
        tree.remove(ranges.get(3));
        assertThat(tree.isEmpty()).isTrue();
    }

    @Test
    void interval_tree_stays_shallow_for_sorted_input() {
        RangeIndex<Member> index = new RangeIndex<>(1234567890123456789L);
        List<Member> members = new ArrayList<>();
        for (int i = 0; i < 100_000; i++) {
            String key = "%08d".formatted(i);
            Member member = new Member(range(key, key + "5"));
            index.add(member);
            members.add(member);
        }
        int[] found = new int[1];
        index.match("000777773".getBytes(StandardCharsets.UTF_8), watched -> found[0]++);
        assertThat(found[0]).isEqualTo(1);
        members.forEach(index::remove);
        assertThat(index.hasNoRanges()).isTrue();
    }

    @Test
    void hash_table_matches_a_list_under_random_adds_and_removes() {
        Random random = new Random(1);
        IdTable table = new IdTable(random.nextLong() | 1);
        List<AtomicLong> model = new ArrayList<>();
        for (int step = 0; step < 20_000; step++) {
            long id = random.nextBoolean() ? random.nextInt(500) : random.nextInt(500) * (1L << 40);
            AtomicLong existing = table.get(id);
            assertThat(model.stream().anyMatch(element -> element.get() == id)).isEqualTo(existing != null);
            if (existing == null && (step / 4000) % 2 == 0) {
                AtomicLong added = new AtomicLong(id);
                table.add(added);
                model.add(added);
            } else if (existing != null) {
                table.remove(existing);
                model.remove(existing);
                assertThatThrownBy(() -> table.remove(existing)).isInstanceOf(IllegalStateException.class);
            }
            assertThat(table.size()).isEqualTo(model.size());
        }
        Set<AtomicLong> visited = new HashSet<>();
        table.forEach(visited::add);
        assertThat(visited).containsExactlyInAnyOrderElementsOf(model);
    }

    /** The multipliers are close to 0, 1/2, 1/3 and 1/7 of the hash range. */
    @ParameterizedTest
    @ValueSource(longs = {1, 0x8000_0000_0000_0001L, 0x5555_5555_5555_5555L, 0x2492_4924_9249_2493L})
    void consecutive_ids_have_short_probe_sequences_with_an_unlucky_seed(long multiplier) {
        IdTable table = new IdTable(multiplier);
        for (long id = 0; id < 16_000; id++) {
            table.add(new AtomicLong(id));
        }

        int run = 0;
        int longestRun = 0;
        for (int slot = 0; slot < table.capacity(); slot++) {
            run = table.elementAt(slot) == null ? 0 : run + 1;
            longestRun = Math.max(longestRun, run);
        }
        assertThat(longestRun).as("longest run of occupied slots").isLessThan(100);
    }

    private static final class IdTable extends OpenHashTable<AtomicLong> {
        private final long multiplier;

        IdTable(long multiplier) {
            this.multiplier = multiplier;
        }

        @Nullable
        AtomicLong get(long id) {
            for (int slot = firstCandidate(id * multiplier); slot >= 0; slot = nextCandidate(slot, id * multiplier)) {
                AtomicLong element = elementAt(slot);
                if (element != null && element.get() == id) {
                    return element;
                }
            }
            return null;
        }

        @Override
        protected long hash(AtomicLong element) {
            return element.get() * multiplier;
        }
    }
}
