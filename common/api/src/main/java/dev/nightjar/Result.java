/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.util.List;
import java.util.Optional;

/** The result of an {@link Op} of the same name. */
public sealed interface Result {
    /** Returns the revision of the store after the operation. If the operation changed a key, this is its revision. */
    long revision();

    /**
     * The result of a read.
     *
     * @param revision the current revision of the store, even if an earlier one was read; to follow a read of the
     *     current state without a gap, watch from {@code revision + 1}
     * @param entries the entries, in the requested order
     * @param count the number of keys in the range, regardless of the limit
     * @param more whether the limit truncated the result
     */
    record Range(long revision, List<KeyValue> entries, long count, boolean more) implements Result {
        /** Copies the list. */
        public Range {
            entries = List.copyOf(entries);
        }
    }

    /**
     * The result of a put.
     *
     * @param revision the revision of the write
     * @param previous the replaced entry, if there was one and it was {@linkplain Op.Put#withPrevious requested}
     */
    record Put(long revision, Optional<KeyValue> previous) implements Result {}

    /**
     * The result of a deletion.
     *
     * @param revision the revision of the deletion, or the current one if no key matched
     * @param deleted the number of deleted keys
     * @param previous the deleted entries, if they were {@linkplain Op.Delete#withPrevious requested}
     */
    record Delete(long revision, long deleted, List<KeyValue> previous) implements Result {
        /** Copies the list. */
        public Delete {
            previous = List.copyOf(previous);
        }
    }

    /**
     * The result of a transaction.
     *
     * @param revision the revision of its writes, or the current one if it changed nothing
     * @param succeeded whether all conditions held
     * @param results one for each operation of the branch that ran, in order
     */
    record Txn(long revision, boolean succeeded, List<Result> results) implements Result {
        /** Copies the list. */
        public Txn {
            results = List.copyOf(results);
        }
    }
}
