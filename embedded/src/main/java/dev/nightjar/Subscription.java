/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.time.Duration;
import java.util.List;
import java.util.Objects;

/**
 * What to {@linkplain Store#subscribe subscribe to} or to {@linkplain Store#cache cache}. Start with a factory method;
 * each {@code with} method returns a modified copy.
 *
 * @param ranges from 1 to 128 ranges; they may overlap, and a key in several of them is delivered once
 * @param keysOnly whether values are omitted
 * @param previous whether events carry the entry that they replace
 * @param resumeAfter the revision of the copy that the subscriber already has; 0 means that it needs a snapshot
 * @param bookmarkInterval the time without a message after which a bookmark is sent, from 10 milliseconds to one hour
 */
public record Subscription(
        List<KeyRange> ranges, boolean keysOnly, boolean previous, long resumeAfter, Duration bookmarkInterval) {
    private static final int MAX_RANGES = 128;
    private static final Duration MIN_BOOKMARK_INTERVAL = Duration.ofMillis(10);
    private static final Duration DEFAULT_BOOKMARK_INTERVAL = Duration.ofSeconds(10);
    private static final Duration MAX_BOOKMARK_INTERVAL = Duration.ofHours(1);

    /**
     * Copies the list.
     *
     * @throws IllegalArgumentException if a component is outside its limits
     */
    public Subscription {
        ranges = List.copyOf(ranges);
        Objects.requireNonNull(bookmarkInterval, "bookmarkInterval");
        if (ranges.isEmpty() || ranges.size() > MAX_RANGES) {
            throw new IllegalArgumentException("expected from 1 to " + MAX_RANGES + " ranges, got " + ranges.size());
        }
        if (resumeAfter < 0) {
            throw new IllegalArgumentException("negative revision to resume after: " + resumeAfter);
        }
        if (bookmarkInterval.compareTo(MIN_BOOKMARK_INTERVAL) < 0
                || bookmarkInterval.compareTo(MAX_BOOKMARK_INTERVAL) > 0) {
            throw new IllegalArgumentException(
                    "the bookmark interval is not between 10 milliseconds and one hour: " + bookmarkInterval);
        }
    }

    /** Subscribes to the keys and values of some ranges, with a snapshot and a bookmark interval of 10 seconds. */
    public static Subscription of(List<KeyRange> ranges) {
        return new Subscription(ranges, false, false, 0, DEFAULT_BOOKMARK_INTERVAL);
    }

    /** Like {@link #of(List)}. */
    public static Subscription of(KeyRange... ranges) {
        return of(List.of(ranges));
    }

    /** Subscribes to one key, encoded as UTF-8. */
    public static Subscription key(String key) {
        return of(KeyRange.of(key));
    }

    /** Subscribes to the keys with a prefix, encoded as UTF-8. */
    public static Subscription prefix(String prefix) {
        return of(KeyRange.prefix(prefix));
    }

    /** Leaves all values empty, also in {@link Event#previous}. */
    public Subscription withKeysOnly() {
        return new Subscription(ranges, true, previous, resumeAfter, bookmarkInterval);
    }

    /** Fills {@link Event#previous}. */
    public Subscription withPrevious() {
        return new Subscription(ranges, keysOnly, true, resumeAfter, bookmarkInterval);
    }

    /**
     * Continues an earlier subscription to the same ranges of the same cluster, without a snapshot if history allows.
     *
     * @param revision the last {@linkplain SubscriptionMessage#resumeRevision resume revision} that was applied, or 0
     */
    public Subscription withResumeAfter(long revision) {
        return new Subscription(ranges, keysOnly, previous, revision, bookmarkInterval);
    }

    /** Sets the time without a message after which a {@linkplain SubscriptionMessage.Bookmark bookmark} is sent. */
    public Subscription withBookmarkInterval(Duration interval) {
        return new Subscription(ranges, keysOnly, previous, resumeAfter, interval);
    }
}
