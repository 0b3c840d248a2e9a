/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.match;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.range.KeyText;
import dev.nightjar.mvcc.range.RangeSets;
import dev.nightjar.watch.MemoryStore;
import dev.nightjar.watch.model.WatchLimits;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The work that a dispatch round does for many sets with one range in common and one of their own. */
class RangeSetMatchingTest {
    private static final int NODES = 10_000;
    private static final long LARGE = 1 << 30;

    private static final class Member extends WatchedRange.Member<Member> {
        Member(String ranges) {
            super(RangeSets.selector(ranges));
        }
    }

    private final MemoryStore store = new MemoryStore();
    private final RangeIndex<Member> index = new RangeIndex<>(1234567890123456789L);
    private final List<Member> nodes = IntStream.range(0, NODES)
            .mapToObj(node -> add("global/..global0,node/%d/..node/%d0".formatted(node, node)))
            .toList();

    private Member add(String ranges) {
        Member member = new Member(ranges);
        index.add(member);
        return member;
    }

    /** Matches one put per key, and asserts that this takes fewer than four (range, change) pairs. */
    private MatchCollector<Member> match(long heldBytes, String... keys) {
        MatchCollector<Member> collector = new MatchCollector<>(new WatchLimits.Revision(LARGE, heldBytes, LARGE, 1));
        for (String key : keys) {
            collector.match(
                    index, store.write(List.of(new MemoryStore.Op(key, ""))).getFirst());
            store.publish();
        }
        assertThat(collector.isStepFull()).isFalse();
        collector.combineParts();
        return collector;
    }

    @Test
    void key_between_the_ranges_visits_no_set() {
        List<WatchedRange<?>> visited = new ArrayList<>();
        index.match(KeyText.bytes("leases/x").toByteArray(), visited::add, visited::add);
        assertThat(visited).isEmpty();
    }

    @Test
    void patterns_use_up_a_step_even_if_they_do_not_match() {
        add("a,**/*z");
        var collector = new MatchCollector<Member>(new WatchLimits.Revision(LARGE, LARGE, LARGE, 1));
        collector.match(
                index,
                store.write(List.of(new MemoryStore.Op("k".repeat(300), ""))).getFirst());
        assertThat(collector.isStepFull()).isTrue();
    }

    @Test
    void key_in_an_own_range_visits_one_set() {
        assertThat(match(LARGE, "node/77/x").ranges())
                .containsExactly(nodes.get(77).range());
    }

    @Test
    void common_range_is_matched_once_and_its_matches_are_shared() {
        List<WatchedRange<Member>> matched =
                match(LARGE, "global/a", "node/77/x", "global/b").ranges();
        assertThat(matched).hasSize(NODES);
        assertThat(matched.stream().map(WatchedRange::matches).distinct())
                .as("of node 77, and of all others")
                .hasSize(2);
    }

    @Test
    void sets_with_the_same_changed_ranges_share_the_merged_matches() {
        Member one = add("a,b,one");
        Member two = add("a,b,two");
        match(LARGE, "a", "b");
        assertThat(one.range().matches()).isNotNull().isSameAs(two.range().matches());
    }

    @Test
    void sets_beyond_the_memory_limit_for_merges_are_cut_off() {
        match(1, "global/a", "node/1/x", "node/2/x");
        assertThat(Objects.requireNonNull(nodes.get(1).range().matches()).cutoffRevision())
                .isZero();
        assertThat(Objects.requireNonNull(nodes.get(2).range().matches()).cutoffRevision())
                .isEqualTo(2);
    }

    @Test
    void equal_sets_are_indexed_once_and_removed_with_their_last_member() {
        Member twin = add("node/5/..node/50,global/a,global/..global0");
        assertThat(twin.range()).isSameAs(nodes.get(5).range());
        nodes.forEach(index::remove);
        assertThat(match(LARGE, "global/a").ranges()).containsExactly(twin.range());
        index.remove(twin);
        assertThat(index.hasNoRanges()).isTrue();
    }
}
