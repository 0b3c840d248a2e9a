/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.rows;

import java.util.Iterator;
import org.jspecify.annotations.Nullable;

/**
 * The in-memory representation of the rows of one type. Only the store modifies a table, at startup and on the apply
 * thread, so that every visible row is also in a frame. Implementations must allow concurrent reads.
 */
public interface RowTable {
    /** Returns the type of the rows. */
    int type();

    /** Returns the body of a row, or null if there is none. */
    byte @Nullable [] get(byte[] id);

    /** Adds or replaces a row and returns its previous body, or null. */
    byte @Nullable [] put(byte[] id, byte[] body);

    /** Removes a row and returns its body, or null. */
    byte @Nullable [] remove(byte[] id);

    /**
     * Returns a weakly consistent iterator. A row that exists throughout the iteration is returned exactly once, with
     * its old or new body; a row that is added or removed concurrently may or may not be returned.
     */
    Iterator<Row> rows();
}
