/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Bytes;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;

/** etcd's layout of a lock or election: a key {@code name/<lease id in hex>} for each contender, the oldest first. */
record QueueLayout(Bytes name) {
    QueueLayout {
        if (name.isEmpty()) {
            throw new IllegalArgumentException("the name is empty");
        }
    }

    KeyRange range() {
        return KeyRange.prefix(child(""));
    }

    Bytes key(long leaseId) {
        return child(Long.toHexString(leaseId));
    }

    private Bytes child(String suffix) {
        byte[] tail = ("/" + suffix).getBytes(StandardCharsets.US_ASCII);
        return Bytes.of(ByteBuffer.allocate(name.size() + tail.length)
                .put(name.asByteBuffer())
                .put(tail)
                .array());
    }

    /** Orders the entries of {@link #range}, without those of nested names. */
    List<KeyValue> contenders(Collection<KeyValue> entries) {
        return entries.stream()
                .filter(entry -> new String(entry.key().toByteArray(), StandardCharsets.ISO_8859_1).lastIndexOf('/')
                        == name.size())
                .sorted(Comparator.comparingLong(KeyValue::createRevision))
                .toList();
    }
}
