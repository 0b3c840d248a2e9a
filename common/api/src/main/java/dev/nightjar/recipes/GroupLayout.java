/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Bytes;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * The keys of a {@link PartitionGroup}, each attached to the lease of its member. Keys of another form are ignored.
 *
 * <pre>
 *   members/LEASE   the member's number of partitions
 *   owners/INDEX    the member's label
 * </pre>
 */
record GroupLayout(String prefix) {
    private static final Pattern NUMBER = Pattern.compile("0|[1-9][0-9]{0,3}");

    KeyRange members() {
        return KeyRange.prefix(prefix + "members/");
    }

    KeyRange owners() {
        return KeyRange.prefix(prefix + "owners/");
    }

    Bytes member(long leaseId) {
        return Bytes.of(prefix + "members/" + Long.toHexString(leaseId));
    }

    Bytes owner(int index) {
        return Bytes.of(prefix + "owners/" + index);
    }

    /** Returns the members among the entries of {@link #members()}, the oldest first. */
    List<Assignment.Member> members(Collection<KeyValue> entries) {
        return entries.stream()
                .filter(entry -> entry.leaseId() != 0
                        && entry.key().equals(member(entry.leaseId()))
                        && NUMBER.matcher(entry.value().toString()).matches())
                .sorted(Comparator.comparingLong(KeyValue::createRevision))
                .map(entry -> new Assignment.Member(
                        entry.leaseId(), Integer.parseInt(entry.value().toString())))
                .toList();
    }

    /** Returns the owned partitions among the entries of {@link #owners()}. */
    SortedMap<Integer, KeyValue> owners(Iterable<KeyValue> entries) {
        int start = (prefix + "owners/").length();
        SortedMap<Integer, KeyValue> owners = new TreeMap<>();
        for (KeyValue entry : entries) {
            String index = entry.key().toString().substring(start);
            if (entry.leaseId() != 0 && NUMBER.matcher(index).matches()) {
                owners.put(Integer.valueOf(index), entry);
            }
        }
        return owners;
    }
}
