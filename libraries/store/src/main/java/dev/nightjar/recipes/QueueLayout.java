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

/** etcd's layout of a lock or election: a key {@code name/<lease id in hex>} for each contender, the oldest first. */
record QueueLayout(String name) {
    QueueLayout {
        if (name.isEmpty()) {
            throw new IllegalArgumentException("the name is empty");
        }
    }

    KeyRange range() {
        return KeyRange.prefix(name + "/");
    }

    Bytes key(long leaseId) {
        return Bytes.of(name + "/" + Long.toHexString(leaseId));
    }

    /** Orders the entries of {@link #range}, without those of nested names. */
    List<KeyValue> contenders(Collection<KeyValue> entries) {
        return entries.stream()
                .filter(entry -> entry.key().toString().lastIndexOf('/') == name.length())
                .sorted(Comparator.comparingLong(KeyValue::createRevision))
                .toList();
    }
}
