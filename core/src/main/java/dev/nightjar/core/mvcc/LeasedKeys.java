/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordStore;
import java.util.ArrayList;
import java.util.List;

/** A walk over the keys that are attached to a lease now. Used by one thread. */
public final class LeasedKeys extends EntryWalk {

    /** Is shown one key after the other. */
    @FunctionalInterface
    public interface Visitor {
        void visit(byte[] key, long lease);
    }

    private record Found(byte[] key, long address) {}

    private final List<Found> found = new ArrayList<>();

    LeasedKeys() {
        super(new byte[0], null);
    }

    @Override
    void see(KeyIndex index, int page, int slot) {
        long word = index.pages().word(page, slot);
        if (!ChangeWord.isTombstone(word) && ChangeWord.isLeased(word)) {
            found.add(new Found(index.pages().key(page, slot), index.pages().address(page, slot)));
        }
    }

    /** Shows what the last chunk had, for which the records are read. */
    void show(RecordStore.Places records, Visitor visitor) {
        for (Found key : found) {
            visitor.visit(key.key, RangeReader.view(records, key.address).lease());
        }
        found.clear();
    }
}
