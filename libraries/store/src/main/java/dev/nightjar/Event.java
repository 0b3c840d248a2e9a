/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.util.Optional;

/**
 * One change of one key.
 *
 * @param type the kind of change
 * @param entry the key after a put; for a deletion only its key and {@code modRevision} are set
 * @param previous the key before the change, if it existed, was {@linkplain Watch#withPrevious requested}, and has not
 *     been compacted; a {@link LocalCache} always provides it
 */
public record Event(Type type, KeyValue entry, Optional<KeyValue> previous) {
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
