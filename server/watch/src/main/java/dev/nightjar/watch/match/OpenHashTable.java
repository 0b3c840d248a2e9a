/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.match;

import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A linear-probing hash table of elements that contain their own keys. It takes five bytes per slot and no entry
 * objects.
 *
 * <p>Each slot has a one-byte tag taken from the hash, so a lookup rarely dereferences an element with another key.
 * Subclasses look up a key by iterating from {@link #firstCandidate} with {@link #nextCandidate}. Clients choose the
 * keys, so the hash must be seeded.
 */
public abstract class OpenHashTable<E> {
    private static final int INITIAL_CAPACITY = 4;

    /** The tag comes from below the 24 highest bits, which select the slot. */
    private static final int TAG_SHIFT = 32;

    /** The Fibonacci hashing constant. */
    private static final long GOLDEN_RATIO = 0x9e37_79b9_7f4a_7c15L;

    private @Nullable Object[] slots = new Object[INITIAL_CAPACITY];

    /** 0 marks an empty slot. */
    private byte[] tags = new byte[INITIAL_CAPACITY];

    private int size;

    /** Returns the hash of an element's key. It need not be evenly distributed. */
    protected abstract long hash(E element);

    public final int size() {
        return size;
    }

    /** Adds an element whose key is not in the table. */
    public final void add(E element) {
        if ((size + 1) * 4L > slots.length * 3L) {
            resize(slots.length * 2);
        }
        put(element);
        size++;
    }

    /** Removes an element by identity and reinserts the rest of its probe sequence. */
    @SuppressWarnings("ReferenceEquality")
    public final void remove(E element) {
        int hole = home(hash(element));
        while (slots[hole] != element) {
            if (tags[hole] == 0) {
                throw new IllegalStateException("no such element in the table");
            }
            hole = next(hole);
        }
        clear(hole);
        size--;
        int slot = next(hole);
        for (E moved = elementAt(slot); moved != null; moved = elementAt(slot)) {
            clear(slot);
            put(moved);
            slot = next(slot);
        }
        if (slots.length > INITIAL_CAPACITY && size * 4 < slots.length) {
            resize(slots.length / 2);
        }
    }

    /** Returns the number of slots. An iteration by slot may skip or repeat elements if the table is modified. */
    public final int capacity() {
        return slots.length;
    }

    @SuppressWarnings("unchecked")
    public final @Nullable E elementAt(int slot) {
        return (E) slots[slot];
    }

    /** Visits all elements in no particular order. The visitor must not modify the table. */
    public final void forEach(Consumer<E> visitor) {
        for (int slot = 0; slot < slots.length; slot++) {
            E element = elementAt(slot);
            if (element != null) {
                visitor.accept(element);
            }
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

    private int probe(int from, byte tag) {
        int slot = from;
        while (tags[slot] != tag) {
            if (tags[slot] == 0) {
                return -1;
            }
            slot = next(slot);
        }
        return slot;
    }

    /** Uses the highest bits, so that resizing keeps each element at about the same relative position. */
    private int home(long hash) {
        return (int) (spread(hash) >>> (1 + Long.numberOfLeadingZeros(slots.length)));
    }

    private int next(int slot) {
        return (slot + 1) & (slots.length - 1);
    }

    private static byte tag(long hash) {
        return (byte) ((spread(hash) >>> TAG_SHIFT) | 1);
    }

    /**
     * Mixes all bits into the highest ones. The shift breaks up arithmetic progressions, such as consecutive IDs times
     * a seed, which form long probe sequences for some seeds.
     */
    private static long spread(long hash) {
        return (hash ^ (hash >>> Integer.SIZE)) * GOLDEN_RATIO;
    }

    private void put(E element) {
        long hash = hash(element);
        int slot = home(hash);
        while (tags[slot] != 0) {
            slot = next(slot);
        }
        slots[slot] = element;
        tags[slot] = tag(hash);
    }

    private void clear(int slot) {
        slots[slot] = null;
        tags[slot] = 0;
    }

    @SuppressWarnings("unchecked")
    private void resize(int capacity) {
        @Nullable Object[] old = slots;
        slots = new Object[capacity];
        tags = new byte[capacity];
        for (Object element : old) {
            if (element != null) {
                put((E) element);
            }
        }
    }
}
