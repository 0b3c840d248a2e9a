/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.bbolt;

import java.util.Iterator;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The content of a bucket to be written.
 *
 * @param pairs opens a cursor; every cursor must yield the same pairs
 */
public record Bucket(String name, Supplier<Cursor> pairs) {

    /** Iterates over pairs in ascending key order. Not thread-safe. */
    @FunctionalInterface
    public interface Cursor {
        /** Returns the next batch, possibly empty, or null at the end. The batch is valid until the next call. */
        @Nullable
        List<? extends Pair> next();
    }

    /** Returns a bucket of pairs that are already sorted. */
    public static Bucket of(String name, List<Pair> pairs) {
        return new Bucket(name, () -> {
            Iterator<List<Pair>> all = List.of(pairs).iterator();
            return () -> all.hasNext() ? all.next() : null;
        });
    }

    /** A key and its value. */
    public interface Pair {
        /** Returns the key, which is not empty. */
        byte[] key();

        /**
         * Returns the name of a later bucket that gets this pair, or null for the cursor's own. This lets one pass over a
         * source fill two buckets.
         */
        default @Nullable String bucket() {
            return null;
        }

        int valueLength();

        void writeValue(byte[] target, int pos);

        static Pair of(byte[] key, byte[] value) {
            return new Pair() {
                @Override
                public byte[] key() {
                    return key;
                }

                @Override
                public int valueLength() {
                    return value.length;
                }

                @Override
                public void writeValue(byte[] target, int pos) {
                    System.arraycopy(value, 0, target, pos, value.length);
                }
            };
        }
    }
}
