/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.bbolt;

import java.util.Iterator;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What a bucket is to hold.
 *
 * @param name its name
 * @param pairs begins a walk over the pairs, which has to be the same each time
 */
public record Bucket(String name, Supplier<Walk> pairs) {

    /** A walk over pairs, ascending by key. One thread. */
    @FunctionalInterface
    public interface Walk {
        /** The next few, perhaps none; null at the end. Good until the next call. */
        @Nullable
        List<? extends Pair> next();
    }

    /** A bucket whose pairs are in memory. */
    public static Bucket of(String name, List<Pair> pairs) {
        return new Bucket(name, () -> {
            Iterator<List<Pair>> all = List.of(pairs).iterator();
            return () -> all.hasNext() ? all.next() : null;
        });
    }

    /** A key and its value, as they are written. */
    public interface Pair {
        /** Not empty. */
        byte[] key();

        int valueLength();

        /** Writes the value to a place in {@code target}. */
        void writeValue(byte[] target, int at);

        /** A pair that is in memory. */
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
                public void writeValue(byte[] target, int at) {
                    System.arraycopy(value, 0, target, at, value.length);
                }
            };
        }
    }
}
