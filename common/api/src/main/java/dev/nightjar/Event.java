/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.time.Instant;
import java.util.Optional;

/**
 * One change of one key.
 *
 * @param type the kind of change
 * @param entry the key after a put; for a deletion only its key and {@code modRevision} are set
 * @param previous the key before the change, if it existed, was {@linkplain Watch#withPrevious requested}, and has not
 *     been compacted; a {@link LocalCache} always provides it
 * @param time the leader's wall clock at the revision, to the millisecond, if it was {@linkplain Subscription#withTimes
 *     requested}. It does not decrease from one event to the next, except when clocks that were more than two days
 *     ahead are corrected. Empty for the events of a watch, if the server is etcd, and for revisions that etcd wrote
 * @param author who caused the revision, if that was {@linkplain Subscription#withAuthors requested} and is known;
 *     empty in the same cases as the time
 */
public record Event(
        Type type, KeyValue entry, Optional<KeyValue> previous, Optional<Instant> time, Optional<Author> author) {
    /** Creates an event without a time and an author. */
    public Event(Type type, KeyValue entry, Optional<KeyValue> previous) {
        this(type, entry, previous, Optional.empty(), Optional.empty());
    }

    /** The kind of a change. */
    public enum Type {
        /** The key was created or updated. */
        PUT,
        /** The key was deleted, directly or with its lease. */
        DELETE
    }

    /** Returns the key that changed. */
    public Bytes key() {
        return entry.key();
    }

    /** Returns the new value; empty for a deletion. */
    public Bytes value() {
        return entry.value();
    }

    /** Returns the revision of the change. */
    public long revision() {
        return entry.modRevision();
    }
}
