/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * What one member of a group should do next. It releases whatever else it owns.
 *
 * <p>A member's share depends only on its rank by age: the oldest get the remainder. A join therefore raises no share of
 * another member, and a leave lowers none, so no partition moves between two members that both stay.
 *
 * @param keep the partitions that it owns and keeps
 * @param claim the free partitions that it takes; members with the same view choose different ones
 */
record Assignment(Set<Integer> keep, List<Integer> claim) {
    record Member(long id, int partitions) {}

    /**
     * A pure function.
     *
     * @param members the oldest first, including {@code self}
     * @param owners the ID of each partition's owner
     */
    static Assignment of(long self, List<Member> members, SortedMap<Integer, Long> owners) {
        int partitions = members.get(0).partitions();
        List<Long> active = members.stream()
                .filter(member -> member.partitions() == partitions)
                .map(Member::id)
                .toList();
        int rank = active.indexOf(self);
        if (rank < 0) {
            return new Assignment(Set.of(), List.of());
        }
        Map<Long, List<Integer>> owned = new HashMap<>();
        owners.forEach((index, owner) ->
                owned.computeIfAbsent(owner, id -> new ArrayList<>()).add(index));
        int share = share(rank, active.size(), partitions);
        Set<Integer> keep =
                owned.getOrDefault(self, List.of()).stream().limit(share).collect(Collectors.toSet());
        if (!Set.copyOf(active).containsAll(owned.keySet())) {
            return new Assignment(keep, List.of()); // that owner may divide the work differently
        }
        int claimedByOlder = IntStream.range(0, rank)
                .map(older -> share(older, active.size(), partitions)
                        - owned.getOrDefault(active.get(older), List.of()).size())
                .filter(missing -> missing > 0)
                .sum();
        return new Assignment(
                keep,
                IntStream.range(0, partitions)
                        .filter(index -> !owners.containsKey(index))
                        .skip(claimedByOlder)
                        .limit(share - keep.size())
                        .boxed()
                        .toList());
    }

    private static int share(int rank, int members, int partitions) {
        return partitions / members + (rank < partitions % members ? 1 : 0);
    }
}
