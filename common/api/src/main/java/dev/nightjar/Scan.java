/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * The entries of a range at one revision, in ascending key order. Holds nothing on the server, so it need not be
 * closed. Thread-safe, but its iterators are not.
 *
 * <p>An iterator reads a few megabytes at a time, each time within the request timeout. It throws the exceptions of
 * {@link Store#range(Op.Range)}, including {@link CompactedException} if the revision is compacted meanwhile. After an
 * {@link UnavailableException} it can be used again.
 */
public interface Scan extends Iterable<KeyValue> {
    /** Returns the revision of the entries. To follow them without a gap, watch from the next one. */
    long revision();

    /** Returns the entries as a lazy, sequential stream. */
    default Stream<KeyValue> stream() {
        return StreamSupport.stream(spliterator(), false);
    }
}
