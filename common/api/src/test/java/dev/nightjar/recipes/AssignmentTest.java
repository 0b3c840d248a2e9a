/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Members that act in a random order, on views that may be old. Use {@code -Dnightjar.seeds=10000} for more seeds. */
class AssignmentTest {
    private final List<Assignment.Member> members = new ArrayList<>();
    private final SortedMap<Integer, Long> owners = new TreeMap<>();
    private int claims;

    static LongStream seeds() {
        return SessionTest.seeds();
    }

    @ParameterizedTest(name = "seed {0}")
    @MethodSource("seeds")
    void shares_become_even_with_the_fewest_moves(long seed) {
        Random random = new Random(seed);
        int partitions = 1 + random.nextInt(40);
        for (long id = 1; id <= 60; id++) {
            int needed;
            if (members.size() > 1 && random.nextInt(5) < 2) {
                long leaving = members.remove(random.nextInt(members.size())).id();
                needed = Collections.frequency(owners.values(), leaving);
                owners.values().removeIf(owner -> owner == leaving);
            } else {
                members.add(new Assignment.Member(id, partitions));
                needed = partitions / members.size();
            }
            claims = 0;

            settle(random);

            assertThat(owners).hasSize(partitions);
            int least = partitions / members.size();
            assertThat(members)
                    .allSatisfy(member -> assertThat(Collections.frequency(owners.values(), member.id()))
                            .isBetween(least, least + 1));
            assertThat(claims).isEqualTo(needed);
        }
    }

    @ParameterizedTest(name = "seed {0}")
    @MethodSource("seeds")
    void two_numbers_of_partitions_never_have_owners_at_once(long seed) {
        Random random = new Random(seed);
        for (long id = 1; id <= 60; id++) {
            if (members.size() > 1 && random.nextBoolean()) {
                long leaving = members.remove(random.nextInt(members.size())).id();
                owners.values().removeIf(owner -> owner == leaving);
            } else {
                members.add(new Assignment.Member(id, random.nextBoolean() ? 6 : 10));
            }
            for (int steps = random.nextInt(5); steps > 0; steps--) {
                long self = members.get(random.nextInt(members.size())).id();
                act(self, Assignment.of(self, members, owners));
                assertThat(members.stream()
                                .filter(member -> owners.containsValue(member.id()))
                                .map(Assignment.Member::partitions)
                                .distinct())
                        .hasSizeLessThan(2);
            }
        }
        settle(random);
        assertThat(owners).hasSize(members.getFirst().partitions());
    }

    /** All members plan on the same view, and some of them act, until no plan changes anything. */
    private void settle(Random random) {
        boolean pending = true;
        while (pending) {
            pending = false;
            SortedMap<Integer, Long> view = new TreeMap<>(owners);
            for (Assignment.Member member : members) {
                Assignment plan = Assignment.of(member.id(), members, view);
                pending |= !plan.claim().isEmpty()
                        || plan.keep().size() < Collections.frequency(view.values(), member.id());
                if (random.nextBoolean()) {
                    act(member.id(), plan);
                }
            }
        }
    }

    private void act(long self, Assignment plan) {
        owners.entrySet()
                .removeIf(owner -> owner.getValue() == self && !plan.keep().contains(owner.getKey()));
        for (int index : plan.claim()) {
            assertThat(owners.put(index, self)).isNull();
            claims++;
        }
    }
}
