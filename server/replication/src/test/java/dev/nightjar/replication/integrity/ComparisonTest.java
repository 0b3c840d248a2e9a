/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.integrity;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.replication.integrity.HashExchange.Comparison;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ComparisonTest {
    private static Comparison comparison(int members, long... digests) {
        Map<MemberId, Long> byMember = new HashMap<>();
        for (long digest : digests) {
            byMember.put(new MemberId(byMember.size() + 1), digest);
        }
        return new Comparison(byMember, members);
    }

    private static List<Long> corruptMembers(int members, long... digests) {
        return comparison(members, digests).corruptMembers().stream()
                .map(MemberId::value)
                .toList();
    }

    @Test
    void no_member_is_corrupt_if_all_reported_hashes_match() {
        assertThat(corruptMembers(3, 7, 7, 7)).isEmpty();
        assertThat(corruptMembers(3, 7, 7)).isEmpty();
        assertThat(corruptMembers(3, 7)).isEmpty();
    }

    @Test
    void members_that_differ_from_the_majority_are_corrupt() {
        assertThat(corruptMembers(3, 7, 8, 7)).containsExactly(2L);
        assertThat(corruptMembers(3, 8, 7, 7)).containsExactly(1L);
        assertThat(corruptMembers(5, 7, 8, 7, 9, 7)).containsExactly(2L, 4L);
        assertThat(corruptMembers(4, 7, 7, HashExchange.MISSING_REVISION, 7)).containsExactly(3L);
    }

    @Test
    void corrupt_member_is_unknown_without_a_majority() {
        assertThat(corruptMembers(2, 7, 8)).containsExactly(0L);
        assertThat(corruptMembers(3, 7, 8)).containsExactly(0L);
        assertThat(corruptMembers(3, 7, 8, 9)).containsExactly(0L);
        assertThat(corruptMembers(4, 7, 7, 8, 8)).containsExactly(0L);
        assertThat(corruptMembers(5, 7, 7, 8)).containsExactly(0L);
    }

    @Test
    void replica_is_outvoted_only_by_a_majority_of_the_other_members() {
        MemberId replica = new MemberId(1);
        assertThat(comparison(2, 8, 7).isOutvoted(replica)).as("a sole voter").isTrue();
        assertThat(comparison(4, 8, 7, 7).isOutvoted(replica)).isTrue();
        assertThat(comparison(4, 8, 7).isOutvoted(replica))
                .as("two voters did not respond")
                .isFalse();
        assertThat(comparison(4, 7, 7, 7, 8).isOutvoted(replica))
                .as("a corrupt voter")
                .isFalse();
    }
}
