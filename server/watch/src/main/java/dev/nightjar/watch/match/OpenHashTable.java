/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.match;

import java.util.Arrays;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A linear-probing hash table of elements that contain their own keys. It takes seven bytes per slot and no entry
 * objects.
 *
 * <p>The elements are kept in a dense array, and a slot holds only a position in it. New references are thus adjacent. If
 * they were scattered over the slots, each young collection would scan most of a large table.
 *
 * <p>The remaining bits of a slot are a tag taken from the hash, so a lookup rarely dereferences an element with another
 * key. Subclasses look up a key by iterating from {@link #firstCandidate} with {@link #nextCandidate}. Clients choose the
 * keys, so the hash must be seeded.
 */
public abstract class OpenHashTable<E> {
    private static final int INITIAL_CAPACITY = 4;

    /** The Fibonacci hashing constant. */
    private static final long GOLDEN_RATIO = 0x9e37_79b9_7f4a_7c15L;

    /** The low bits hold an element's position plus one, and the others its tag. 0 marks an empty slot. */
    private int[] slots = new int[INITIAL_CAPACITY];

    private @Nullable Object[] elements = new Object[maxSize(INITIAL_CAPACITY)];
    private int size;

    /** Returns the hash of an element's key. It need not be evenly distributed. */
    protected abstract long hash(E element);

    public final int size() {
        return size;
    }

    /** Adds an element whose key is not in the table. */
    public final void add(E element) {
        if (size == elements.length) {
            resize(slots.length * 2);
        }
        elements[size] = element;
        link(size++);
    }

    /** Removes an element by identity and reinserts the rest of its probe sequence. */
    public final void remove(E element) {
        int hole = slotOf(element);
        int position = positionAt(hole);
        slots[slotOf(element(size - 1))] += position - (size - 1); // the last element fills the gap
        size--;
        elements[position] = elements[size];
        elements[size] = null;
        slots[hole] = 0;
        for (int slot = next(hole); slots[slot] != 0; slot = next(slot)) {
            int moved = positionAt(slot);
            slots[slot] = 0;
            link(moved);
        }
        if (slots.length > INITIAL_CAPACITY && size * 4 < slots.length) {
            resize(slots.length / 2);
        }
    }

    final int capacity() {
        return slots.length;
    }

    protected final @Nullable E elementAt(int slot) {
        return slots[slot] == 0 ? null : element(positionAt(slot));
    }

    /**
     * Returns the element at a position below {@link #size}. Elements only move to lower positions, so a descending
     * iteration skips none, even if the table is modified. It may repeat one for each removal.
     */
    @SuppressWarnings("unchecked")
    public final E element(int position) {
        return (E) Objects.requireNonNull(elements[position]);
    }

    /** Visits all elements in no particular order. The visitor must not modify the table. */
    public final void forEach(Consumer<E> visitor) {
        for (int position = 0; position < size; position++) {
            visitor.accept(element(position));
        }
    }

    /** Returns the first slot that may hold a key with this hash, or -1. */
    protected final int firstCandidate(long hash) {
        return probe(home(hash), tag(hash));
    }

    /** Returns the next slot that may hold a key with this hash, or -1. */
    protected final int nextCandidate(int slot, long hash) {
        return probe(next(slot), tag(hash));
    }

    private int probe(int from, int tag) {
        for (int slot = from; slots[slot] != 0; slot = next(slot)) {
            if ((slots[slot] & -slots.length) == tag) {
                return slot;
            }
        }
        return -1;
    }

    @SuppressWarnings("ReferenceEquality")
    private int slotOf(E element) {
        long hash = hash(element);
        for (int slot = firstCandidate(hash); slot >= 0; slot = nextCandidate(slot, hash)) {
            if (elementAt(slot) == element) {
                return slot;
            }
        }
        throw new IllegalStateException("no such element in the table");
    }

    private int positionAt(int slot) {
        return (slots[slot] & (slots.length - 1)) - 1;
    }

    /** Uses the highest bits of the hash; the tag uses low ones. */
    private int home(long hash) {
        return (int) (spread(hash) >>> (1 + Long.numberOfLeadingZeros(slots.length)));
    }

    private int next(int slot) {
        return (slot + 1) & (slots.length - 1);
    }

    private int tag(long hash) {
        return (int) spread(hash) & -slots.length;
    }

    /**
     * Mixes all bits into the highest ones. The shift breaks up arithmetic progressions, such as consecutive IDs times
     * a seed, which form long probe sequences for some seeds.
     */
    private static long spread(long hash) {
        return (hash ^ (hash >>> Integer.SIZE)) * GOLDEN_RATIO;
    }

    /** Gives the element at a position a slot. */
    private void link(int position) {
        long hash = hash(element(position));
        int slot = home(hash);
        while (slots[slot] != 0) {
            slot = next(slot);
        }
        slots[slot] = tag(hash) | (position + 1);
    }

    private void resize(int capacity) {
        slots = new int[capacity];
        elements = Arrays.copyOf(elements, maxSize(capacity));
        for (int position = 0; position < size; position++) {
            link(position);
        }
    }

    private static int maxSize(int capacity) {
        return capacity / 4 * 3;
    }
}
