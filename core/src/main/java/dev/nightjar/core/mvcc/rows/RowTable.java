/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc.rows;

import java.util.Iterator;
import org.jspecify.annotations.Nullable;

/**
 * The rows of one type, in a form that suits whoever reads them. The store changes them, at its start and on the apply
 * thread: nobody may see what no frame has. Any thread may read.
 */
public interface RowTable {
    /** The rows' type. */
    int type();

    /** The body of a row, null if there is none. */
    byte @Nullable [] get(byte[] id);

    /** Adds or replaces a row; returns the body that it had. */
    byte @Nullable [] put(byte[] id, byte[] body);

    /** Removes a row; returns the body that it had. */
    byte @Nullable [] remove(byte[] id);

    /**
     * Walks over all rows, which may change meanwhile: one that is there from the beginning to the end comes once, with
     * an old or a new body; one that comes or goes may be shown or not.
     */
    Iterator<Row> rows();
}
