/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.auth;

import java.util.Arrays;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * An immutable map from names to users or roles, sorted in UTF-8 byte order. An update copies two arrays of references,
 * which takes a few microseconds for ten thousand names.
 */
final class NameTable<T> {
    private static final NameTable<?> EMPTY = new NameTable<>(new String[0], new Object[0]);

    private final String[] names;
    private final Object[] values;

    private NameTable(String[] names, Object[] values) {
        this.names = names;
        this.values = values;
    }

    @SuppressWarnings("unchecked") // the empty table has no values
    static <T> NameTable<T> empty() {
        return (NameTable<T>) EMPTY;
    }

    /** Creates a table from names that are already sorted. */
    static <T> NameTable<T> ofSorted(List<String> names, List<T> values) {
        return new NameTable<>(names.toArray(String[]::new), values.toArray());
    }

    List<String> names() {
        return List.of(names);
    }

    /** Returns the values in name order. */
    @SuppressWarnings("unchecked") // the array only holds values of type T
    List<T> values() {
        return (List<T>) List.of(values);
    }

    @SuppressWarnings("unchecked") // the array only holds values of type T
    @Nullable
    T get(String name) {
        int index = Arrays.binarySearch(names, name, NameTable::compare);
        return index < 0 ? null : (T) values[index];
    }

    /** Returns a copy with the entry added or replaced. */
    NameTable<T> with(String name, T value) {
        int index = Arrays.binarySearch(names, name, NameTable::compare);
        if (index >= 0) {
            Object[] changed = values.clone();
            changed[index] = value;
            return new NameTable<>(names, changed);
        }
        int position = -index - 1;
        String[] newNames = Arrays.copyOf(names, names.length + 1);
        Object[] newValues = Arrays.copyOf(values, names.length + 1);
        System.arraycopy(names, position, newNames, position + 1, names.length - position);
        System.arraycopy(values, position, newValues, position + 1, names.length - position);
        newNames[position] = name;
        newValues[position] = value;
        return new NameTable<>(newNames, newValues);
    }

    /** Returns a copy without the entry, which must exist. */
    NameTable<T> without(String name) {
        int position = Arrays.binarySearch(names, name, NameTable::compare);
        String[] newNames = Arrays.copyOf(names, names.length - 1);
        Object[] newValues = Arrays.copyOf(values, names.length - 1);
        System.arraycopy(names, position + 1, newNames, position, names.length - position - 1);
        System.arraycopy(values, position + 1, newValues, position, names.length - position - 1);
        return new NameTable<>(newNames, newValues);
    }

    /** Returns a copy with the function applied to each value. */
    @SuppressWarnings("unchecked") // the array only holds values of type T
    NameTable<T> map(UnaryOperator<T> function) {
        Object[] changed = new Object[values.length];
        Arrays.setAll(changed, i -> function.apply((T) values[i]));
        return new NameTable<>(names, changed);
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
