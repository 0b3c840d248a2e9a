/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import org.jspecify.annotations.Nullable;

/**
 * The history of the store as the watch engine reads it. All methods may be called from any thread but {@link #kept}.
 */
public interface ChangeSource extends ChangeHistory {

    /**
     * Shows the changes of a range of keys as {@link #scan} does, but found by key: that costs what it shows, however
     * much else was written. Holds the lock of the index for some ten microseconds, as a read does.
     *
     * @param from first key
     * @param end first key that is not wanted, null for none
     * @return as {@link #scan}; {@link #MANY} if the keys or their changes are too many to be found so: nothing was
     *     shown
     */
    long scanKeys(byte[] from, byte @Nullable [] end, long fromRevision, long toRevision, Visitor visitor);

    /** In place of a revision: these changes are for {@link #scan}. */
    long MANY = -2;

    /**
     * The encoded KeyValue that the change replaced; null if it created the key or that record is gone. Of a change
     * above the compacted revision it is always there; of one at or below as long as it is on disk, which is at least
     * until its segment is packed.
     */
    byte @Nullable [] previous(Change change);

    /** Length of what {@link #previous} would return, without reading it; -1 for null. */
    int previousLength(Change change);

    /**
     * The history as it is, with what is committed and not published yet, for a reader whom the next compaction would
     * overtake. Its files keep their disk space until it is closed; apply thread.
     */
    Kept kept();

    /** History from before a compaction. */
    interface Kept extends ChangeHistory, AutoCloseable {
        /** Any thread. Reads that have begun go on; later ones find all revisions compacted. */
        @Override
        void close();
    }
}
