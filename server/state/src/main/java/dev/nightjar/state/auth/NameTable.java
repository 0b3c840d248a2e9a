/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.auth;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * An immutable map from names to users or roles, sorted in UTF-8 byte order. An update copies two lists of references,
 * which takes a few microseconds for ten thousand names.
 */
final class NameTable<T> {
    private final List<String> names;
    private final List<T> values;

    /** Takes ownership of both lists. The names must be sorted by {@link #compare}. */
    NameTable(List<String> names, List<T> values) {
        this.names = names;
        this.values = values;
    }

    static <T> NameTable<T> empty() {
        return new NameTable<>(List.of(), List.of());
    }

    List<String> names() {
        return List.copyOf(names);
    }

    /** Returns the values in name order. */
    List<T> values() {
        return List.copyOf(values);
    }

    @Nullable
    T get(String name) {
        int index = search(name);
        return index < 0 ? null : values.get(index);
    }

    /** Returns a copy with the entry added or replaced. */
    NameTable<T> with(String name, T value) {
        int index = search(name);
        NameTable<T> copy = copy();
        if (index >= 0) {
            copy.values.set(index, value);
        } else {
            copy.names.add(-index - 1, name);
            copy.values.add(-index - 1, value);
        }
        return copy;
    }

    /** Returns a copy without the entry, which must exist. */
    NameTable<T> without(String name) {
        int index = search(name);
        NameTable<T> copy = copy();
        copy.names.remove(index);
        copy.values.remove(index);
        return copy;
    }

    /** Returns a copy with the function applied to each value. */
    NameTable<T> map(UnaryOperator<T> function) {
        NameTable<T> copy = copy();
        copy.values.replaceAll(function);
        return copy;
    }

    private NameTable<T> copy() {
        return new NameTable<>(new ArrayList<>(names), new ArrayList<>(values));
    }

    private int search(String name) {
        return Collections.binarySearch(names, name, NameTable::compare);
    }

    /** Compares in UTF-8 byte order, in which surrogate pairs sort after all other characters. */
    static int compare(String left, String right) {
        int common = Math.min(left.length(), right.length());
        for (int i = 0; i < common; i++) {
            char a = left.charAt(i);
            char b = right.charAt(i);
            if (a != b) {
                boolean surrogate = Character.isSurrogate(a);
                return surrogate == Character.isSurrogate(b) ? a - b : surrogate ? 1 : -1;
            }
        }
        return left.length() - right.length();
    }
}
