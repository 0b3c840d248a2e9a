/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.match;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.range.KeySelector;
import dev.nightjar.mvcc.range.RangeSets;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class PatternTreeTest {
    private static final List<String> NAMES = List.of("", "a", "b", "ab", "aba", "ba");
    private static final List<String> SEGMENTS = List.of("", "a", "b", "ab", "*", "*", "**", "a*", "*a", "*b*", "a*a");

    private static final class Member extends WatchedRange.Member<Member> {
        final KeySelector keys;

        Member(KeySelector keys) {
            super(keys);
            this.keys = keys;
        }
    }

    private final RangeIndex<Member> index = new RangeIndex<>(1);

    private Member add(List<String> patterns) {
        var member = new Member(KeySelector.of(
                List.of(), patterns.stream().map(RangeSets::pattern).toList()));
        index.add(member);
        return member;
    }

    private List<Member> match(String key) {
        List<Member> found = new ArrayList<>();
        index.match(key.getBytes(StandardCharsets.UTF_8), range -> {
            for (Member member = range.first(); member != null; member = member.next()) {
                found.add(member);
            }
        });
        return found;
    }

    private static String path(Random random, List<String> segments) {
        String path = String.join(
                "/",
                random.ints(1 + random.nextInt(4), 0, segments.size())
                        .mapToObj(segments::get)
                        .toList());
        return path.isEmpty() ? "a" : path;
    }

    @Test
    void finds_each_matching_member_once_while_members_come_and_go() {
        Random random = new Random(1);
        List<Member> members = new ArrayList<>();
        for (int step = 0; step < 3000; step++) {
            if (random.nextInt(200) < members.size()) {
                index.remove(members.remove(random.nextInt(members.size())));
            } else {
                members.add(add(random.ints(1 + random.nextInt(2))
                        .mapToObj(_ -> path(random, SEGMENTS))
                        .toList()));
            }
            String key = path(random, NAMES);
            assertThat(match(key))
                    .as("step %d, key %s", step, key)
                    .containsExactlyInAnyOrderElementsOf(members.stream()
                            .filter(member -> member.keys.contains(key.getBytes(StandardCharsets.UTF_8)))
                            .toList());
        }
        members.forEach(index::remove);
        assertThat(index.hasNoRanges()).isTrue();
    }

    /** Backtracking would take exponential time for these. */
    @Test
    @Timeout(60)
    void long_keys_match_in_linear_time() {
        add(List.of("*a".repeat(16) + "b", "**/a/".repeat(16) + "b"));
        assertThat(match("a".repeat(1 << 18))).isEmpty();
        assertThat(match("a/".repeat(1 << 17) + "b")).hasSize(1);
    }
}
