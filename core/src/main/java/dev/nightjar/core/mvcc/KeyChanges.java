/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordStore;
import dev.nightjar.core.storage.StoredRecord;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The changes of a few keys between two revisions, found by key: see {@link ChangeSource#scanKeys}. One thread.
 *
 * <p>The index has all changes from the compacted revision on, one for each key and revision: no transaction changes a
 * key twice.
 */
final class KeyChanges extends EntryWalk {

    /** More are found by a scan of the history: what is copied under the index's lock takes some ten microseconds. */
    static final int MOST_CHANGES = 2000;

    private final long fromRevision;
    private final long toRevision;
    private Found[] found = new Found[16];
    private int size;
    private boolean tooMany;

    private record Found(long revision, long address) {}

    KeyChanges(byte[] from, byte @Nullable [] end, long fromRevision, long toRevision) {
        super(from, end);
        this.fromRevision = fromRevision;
        this.toRevision = toRevision;
    }

    /** Finds the changes, under the index's lock; returns false if the keys or their changes are too many. */
    boolean find(KeyIndex index) {
        readChunk(index);
        return isDone() && !tooMany;
    }

    @Override
    void see(KeyIndex index, int page, int slot) {
        LeafPages pages = index.pages();
        long newest = ChangeWord.revision(pages.word(page, slot));
        if (newest < fromRevision || tooMany) {
            return;
        }
        int list = pages.history(page, slot);
        if (list != 0) {
            KeyHistory history = index.history();
            int first = history.floor(list, fromRevision - 1) + 1;
            int end = history.floor(list, toRevision) + 1;
            tooMany = size + end - first >= MOST_CHANGES;
            for (int i = first; i < end && !tooMany; i++) {
                add(history.word(list, i), history.address(list, i));
            }
        }
        if (newest <= toRevision && !tooMany) {
            add(newest, pages.address(page, slot));
            tooMany = size > MOST_CHANGES;
        }
    }

    private void add(long word, long address) {
        if (size == found.length) {
            found = Arrays.copyOf(found, 2 * size);
        }
        found[size++] = new Found(ChangeWord.revision(word), address);
    }

    /**
     * Shows what was found, in order, reading no more than it shows.
     *
     * @return the revision of the change at which the visitor stopped, or the one behind all
     */
    long show(RecordStore.Places records, ReadScope scope, ChangeHistory.Visitor visitor) {
        Arrays.sort(found, 0, size, Comparator.comparingLong(Found::revision));
        int next = 0;
        while (next < size) {
            long revision = found[next].revision;
            List<StoredRecord> together = new ArrayList<>();
            for (; next < size && found[next].revision == revision; next++) {
                together.add(RangeWalk.record(records, found[next].address));
            }
            together.sort(Comparator.comparingInt(StoredRecord::sub));
            for (StoredRecord record : together) {
                if (!visitor.visit(new Change(record, scope))) {
                    return revision;
                }
            }
        }
        return toRevision + 1;
    }
}
