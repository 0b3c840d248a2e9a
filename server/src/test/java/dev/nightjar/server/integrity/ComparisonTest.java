/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.integrity;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.integrity.HashExchange.Comparison;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ComparisonTest {
    private static List<Long> wrong(int members, long... digests) {
        Map<MemberId, Long> byMember = new HashMap<>();
        for (long digest : digests) {
            byMember.put(new MemberId(byMember.size() + 1), digest);
        }
        return new Comparison(byMember, members)
                .wrong().stream().map(MemberId::value).toList();
    }

    @Test
    void nobody_is_wrong_if_all_who_can_say_have_the_same() {
        assertThat(wrong(3, 7, 7, 7)).isEmpty();
        assertThat(wrong(3, 7, 7)).isEmpty();
        assertThat(wrong(3, 7)).isEmpty();
    }

    @Test
    void whoever_differs_from_a_majority_of_the_cluster_is_wrong() {
        assertThat(wrong(3, 7, 8, 7)).containsExactly(2L);
        assertThat(wrong(3, 8, 7, 7)).containsExactly(1L);
        assertThat(wrong(5, 7, 8, 7, 9, 7)).containsExactly(2L, 4L);
        assertThat(wrong(4, 7, 7, HashExchange.LACKING, 7)).containsExactly(3L);
    }

    @Test
    void without_a_majority_nobody_knows_who_is_wrong() {
        assertThat(wrong(2, 7, 8)).containsExactly(0L);
        assertThat(wrong(3, 7, 8)).containsExactly(0L);
        assertThat(wrong(3, 7, 8, 9)).containsExactly(0L);
        assertThat(wrong(4, 7, 7, 8, 8)).containsExactly(0L);
        assertThat(wrong(5, 7, 7, 8)).containsExactly(0L);
    }
}
