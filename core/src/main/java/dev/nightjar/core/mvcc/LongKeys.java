/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/** On-heap storage, by id, for keys that are too long for a page. */
final class LongKeys {

    private static final byte[] NONE = {};

    private final List<byte[]> keys = new ArrayList<>();
    private final List<Integer> free = new ArrayList<>();

    /** Readable without the index's lock. */
    private final AtomicLong bytes = new AtomicLong();

    long bytes() {
        return bytes.get();
    }

    int add(byte[] key) {
        bytes.addAndGet(key.length);
        if (free.isEmpty()) {
            keys.add(key);
            return keys.size() - 1;
        }
        int id = free.removeLast();
        keys.set(id, key);
        return id;
    }

    byte[] get(int id) {
        return keys.get(id);
    }

    void remove(int id) {
        bytes.addAndGet(-keys.set(id, NONE).length);
        free.add(id);
    }

    int count() {
        return keys.size() - free.size();
    }
}
