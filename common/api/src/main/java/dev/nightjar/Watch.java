/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.util.Objects;
import java.util.Set;

/**
 * What to watch. Start with a factory method; each {@code with} method returns a modified copy.
 *
 * @param range the keys to watch
 * @param startRevision the first revision to deliver, inclusive; 0 means the next write
 * @param types the kinds of event to deliver
 * @param previous whether events carry the entry that they replace
 * @param progress whether an idle watch receives empty batches that report the current revision
 */
public record Watch(KeyRange range, long startRevision, Set<Event.Type> types, boolean previous, boolean progress) {
    /** Checks that no component is null or negative. */
    public Watch {
        Objects.requireNonNull(range, "range");
        types = Set.copyOf(types);
        if (startRevision < 0) {
            throw new IllegalArgumentException("negative start revision: " + startRevision);
        }
    }

    /** Watches all future changes in a range. */
    public static Watch of(KeyRange range) {
        return new Watch(range, 0, Set.of(Event.Type.values()), false, false);
    }

    /** Watches all future changes of one key, encoded as UTF-8. */
    public static Watch key(String key) {
        return of(KeyRange.of(key));
    }

    /** Watches all future changes of the keys with a prefix, encoded as UTF-8. */
    public static Watch prefix(String prefix) {
        return of(KeyRange.prefix(prefix));
    }

    /** Starts at a revision, inclusive, which may be in the past or the future. */
    public Watch withStartRevision(long revision) {
        return new Watch(range, revision, types, previous, progress);
    }

    /** Delivers only one kind of event. */
    public Watch withOnly(Event.Type type) {
        return new Watch(range, startRevision, Set.of(type), previous, progress);
    }

    /** Fills {@link Event#previous}. */
    public Watch withPrevious() {
        return new Watch(range, startRevision, types, true, progress);
    }

    /** Sends an empty batch after each {@code watch-progress-notify-interval} (a server flag) without events. */
    public Watch withProgress() {
        return new Watch(range, startRevision, types, previous, true);
    }
}
