/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/** Keys that are too long for an index page, by number. Guarded by the index's lock. */
final class LongKeys {

    private static final byte[] NONE = {};

    private final List<byte[]> keys = new ArrayList<>();
    private final List<Integer> free = new ArrayList<>();

    /** Any thread may read it. */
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
        int number = free.removeLast();
        keys.set(number, key);
        return number;
    }

    byte[] get(int number) {
        return keys.get(number);
    }

    void remove(int number) {
        bytes.addAndGet(-keys.set(number, NONE).length);
        free.add(number);
    }

    int count() {
        return keys.size() - free.size();
    }
}
