/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * What to {@linkplain Store#subscribe subscribe to} or to {@linkplain Store#cache cache}. Start with a factory method;
 * each {@code with} method returns a modified copy.
 *
 * @param ranges from 1 to 128 together with the patterns; a key that several of them select is delivered once
 * @param patterns see {@link #pattern(String)}
 * @param keysOnly whether values are omitted
 * @param previous whether events carry the entry that they replace
 * @param resumeToken identifies the copy that the subscriber already has; empty if it needs a snapshot
 * @param bookmarkInterval how long the subscription may be idle before a bookmark is sent, from 10 milliseconds to one
 *     hour
 * @param times whether events carry the time of their revision
 * @param authors whether events carry the author of their revision
 */
public record Subscription(
        List<KeyRange> ranges,
        List<Bytes> patterns,
        boolean keysOnly,
        boolean previous,
        String resumeToken,
        Duration bookmarkInterval,
        boolean times,
        boolean authors) {
    private static final int MAX_RANGES = 128;
    private static final Duration MIN_BOOKMARK_INTERVAL = Duration.ofMillis(10);
    private static final Duration DEFAULT_BOOKMARK_INTERVAL = Duration.ofSeconds(10);
    private static final Duration MAX_BOOKMARK_INTERVAL = Duration.ofHours(1);

    /**
     * Copies the lists.
     *
     * @throws IllegalArgumentException if a component is outside its limits
     */
    public Subscription {
        ranges = List.copyOf(ranges);
        patterns = List.copyOf(patterns);
        Objects.requireNonNull(resumeToken, "resumeToken");
        Objects.requireNonNull(bookmarkInterval, "bookmarkInterval");
        int count = ranges.size() + patterns.size();
        if (count == 0 || count > MAX_RANGES) {
            throw new IllegalArgumentException(
                    "expected from 1 to " + MAX_RANGES + " ranges and patterns, got " + count);
        }
        if (bookmarkInterval.compareTo(MIN_BOOKMARK_INTERVAL) < 0
                || bookmarkInterval.compareTo(MAX_BOOKMARK_INTERVAL) > 0) {
            throw new IllegalArgumentException(
                    "the bookmark interval is not between 10 milliseconds and one hour: " + bookmarkInterval);
        }
    }

    /** Subscribes to the keys and values of some ranges, with a snapshot and a bookmark interval of 10 seconds. */
    public static Subscription of(List<KeyRange> ranges) {
        return of(ranges, List.of());
    }

    /** Like {@link #of(List)}, for some ranges and some {@linkplain #pattern(String) patterns}. */
    public static Subscription of(List<KeyRange> ranges, List<Bytes> patterns) {
        return new Subscription(ranges, patterns, false, false, "", DEFAULT_BOOKMARK_INTERVAL, false, false);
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

    /**
     * Subscribes to the keys that match a pattern, such as <code>services/*&#47;config</code>, encoded as UTF-8.
     *
     * <p>{@code *} matches any bytes within one segment between slashes. {@code **} is a whole segment, and matches any
     * number of segments. {@code \*} and {@code \\} are literal, and {@code \xHH} is any byte. The user needs permission
     * to read all keys that start with the bytes before the first wildcard.
     *
     * <p>The subscription fails with an {@link InvalidRequestException} if the pattern is malformed, or has more than 16
     * wildcards or more than 1,024 other bytes, including the store's namespace.
     */
    public static Subscription pattern(String pattern) {
        return of(List.of(), List.of(Bytes.of(pattern)));
    }

    /** Returns the part of a {@linkplain #pattern(String) pattern} that matches exactly this text. */
    public static String quote(String text) {
        return text.replace("\\", "\\\\").replace("*", "\\*");
    }

    /**
     * Adds the keys that match a {@linkplain #pattern(String) pattern}.
     *
     * @throws IllegalArgumentException if there are 128 ranges and patterns already
     */
    public Subscription withPattern(String pattern) {
        List<Bytes> all = new ArrayList<>(patterns);
        all.add(Bytes.of(pattern));
        return new Subscription(ranges, all, keysOnly, previous, resumeToken, bookmarkInterval, times, authors);
    }

    /** Leaves all values empty, also in {@link Event#previous}. */
    public Subscription withKeysOnly() {
        return new Subscription(ranges, patterns, true, previous, resumeToken, bookmarkInterval, times, authors);
    }

    /** Fills {@link Event#previous}. */
    public Subscription withPrevious() {
        return new Subscription(ranges, patterns, keysOnly, true, resumeToken, bookmarkInterval, times, authors);
    }

    /** Fills {@link Event#time} for the revisions that have one. */
    public Subscription withTimes() {
        return new Subscription(ranges, patterns, keysOnly, previous, resumeToken, bookmarkInterval, true, authors);
    }

    /**
     * Fills {@link Event#author} for the revisions that have one. Nightjar fails the subscription with an
     * {@link AuthException} unless the user may also write every range.
     */
    public Subscription withAuthors() {
        return new Subscription(ranges, patterns, keysOnly, previous, resumeToken, bookmarkInterval, times, true);
    }

    /**
     * Continues an earlier subscription without a snapshot. The subscription starts with a reset instead if the token
     * belongs to a different history (for example after a restore), or was issued for other keys or options; only the
     * bookmark interval, times and authors may differ. A malformed token fails the subscription with an
     * {@link InvalidRequestException}.
     *
     * @param token the last {@linkplain SubscriptionMessage#resumeToken resume token} that was applied, or empty
     */
    public Subscription withResumeToken(String token) {
        return new Subscription(ranges, patterns, keysOnly, previous, token, bookmarkInterval, times, authors);
    }

    /**
     * Sets how long the subscription may be idle before a {@linkplain SubscriptionMessage.Bookmark bookmark} is sent.
     */
    public Subscription withBookmarkInterval(Duration interval) {
        return new Subscription(ranges, patterns, keysOnly, previous, resumeToken, interval, times, authors);
    }
}
