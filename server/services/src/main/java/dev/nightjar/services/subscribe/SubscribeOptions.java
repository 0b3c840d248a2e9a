/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import dev.nightjar.base.KeyPattern;
import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.range.KeySelector;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.auth.Access;
import dev.nightjar.state.auth.AuthView;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.state.auth.RequestPermissions;
import io.grpc.Status;
import io.grpc.StatusException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A valid request. */
record SubscribeOptions(
        KeySelector keys,
        EventFormat format,
        boolean prevKv,
        long bookmarkIntervalNanos,
        long changesAfter,
        @Nullable ResumeToken resumeToken) {
    /** The largest number of ranges or patterns in a request. */
    static final int MAX_RANGES = 128;

    private static final long MIN_BOOKMARK_MILLIS = 10;
    private static final long MAX_BOOKMARK_MILLIS = 3_600_000;
    private static final long DEFAULT_BOOKMARK_MILLIS = 10_000;

    /**
     * Validates a request.
     *
     * @param maxKeyBytes the limit for all keys and range ends together
     * @throws StatusException with {@code INVALID_ARGUMENT} and a description that starts with the field's name
     */
    static SubscribeOptions of(SubscribeRequest request, int maxKeyBytes) throws StatusException {
        KeySelector keys = parseKeys(request, maxKeyBytes);
        ResumeToken token = ResumeToken.parse(request.getResumeToken());
        if (token == null && !request.getResumeToken().isEmpty()) {
            throw invalid("resume_token", "malformed; pass the token of a response unchanged, or none for a snapshot");
        }
        if (request.getChangesAfter() < 0) {
            throw invalid("changes_after", "must not be negative, got " + request.getChangesAfter());
        }
        long millis = request.getBookmarkIntervalMs() == 0 ? DEFAULT_BOOKMARK_MILLIS : request.getBookmarkIntervalMs();
        if (millis < MIN_BOOKMARK_MILLIS || millis > MAX_BOOKMARK_MILLIS) {
            throw invalid(
                    "bookmark_interval_ms",
                    "must be 0 or from " + MIN_BOOKMARK_MILLIS + " to " + MAX_BOOKMARK_MILLIS + ", got " + millis);
        }
        return new SubscribeOptions(
                keys,
                new EventFormat(request.getKeysOnly(), request.getTimes(), request.getAuthors()),
                request.getPrevKv(),
                TimeUnit.MILLISECONDS.toNanos(millis),
                request.getChangesAfter(),
                token);
    }

    private static KeySelector parseKeys(SubscribeRequest request, int maxKeyBytes) throws StatusException {
        int count = request.getRangesCount();
        if (count == 0 || count > MAX_RANGES) {
            throw invalid("ranges", "must have from 1 to " + MAX_RANGES + " elements, got " + count);
        }
        List<KeyRange> ranges = new ArrayList<>();
        List<KeyPattern> patterns = new ArrayList<>();
        long keyBytes = 0;
        for (int i = 0; i < count; i++) {
            byte[] key = request.getRanges(i).getKey().toByteArray();
            byte[] end = request.getRanges(i).getRangeEnd().toByteArray();
            if (!request.getRanges(i).getPattern().isEmpty()) {
                if (key.length + end.length > 0) {
                    throw invalid("ranges[" + i + "].pattern", "cannot be combined with key or range_end");
                }
                patterns.add(parsePattern(request, i));
                continue;
            }
            if (key.length == 0) {
                throw invalid("ranges[" + i + "].key", "must not be empty; the smallest key is one zero byte");
            }
            keyBytes += key.length + end.length;
            if (keyBytes > maxKeyBytes) {
                throw invalid(
                        "ranges[" + i + (end.length > key.length ? "].range_end" : "].key"),
                        "the keys of all ranges together must not exceed " + maxKeyBytes + " bytes");
            }
            KeyRange range = KeyRange.of(key, end);
            if (range == null) {
                throw invalid(
                        "ranges[" + i + "].range_end",
                        "must be greater than key, empty for a single key, or one zero byte for no upper bound");
            }
            ranges.add(range);
        }
        return KeySelector.of(ranges, patterns);
    }

    private static KeyPattern parsePattern(SubscribeRequest request, int index) throws StatusException {
        try {
            return KeyPattern.parse(
                    request.getPatternPrefix().toByteArray(),
                    request.getRanges(index).getPattern().toByteArray());
        } catch (IllegalArgumentException e) {
            throw invalid("ranges[" + index + "].pattern", String.valueOf(e.getMessage()));
        }
    }

    private static StatusException invalid(String field, String problem) {
        return Status.INVALID_ARGUMENT.withDescription(field + ": " + problem).asException();
    }

    boolean keysOnly() {
        return format.keysOnly();
    }

    boolean changesOnly() {
        return changesAfter != 0;
    }

    /** Returns a hash of what is subscribed. It does not depend on how the request orders or divides the ranges. */
    long fingerprint() {
        MessageDigest digest;
        try {
            digest = MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
        digest.update((byte) ((keysOnly() ? 1 : 0) | (prevKv ? 2 : 0) | (changesOnly() ? 4 : 0)));
        for (KeyRange range : keys.ranges().ranges()) {
            byte[] end = range.upperBound();
            updateDelimited(digest, range.key());
            updateDelimited(digest, end == null ? new byte[0] : end);
        }
        for (KeyPattern pattern : keys.patterns()) {
            updateDelimited(digest, new byte[0]); // no range has an empty key
            updateDelimited(digest, pattern.toText());
        }
        return ByteBuffer.wrap(digest.digest()).getLong();
    }

    private static void updateDelimited(MessageDigest digest, byte[] bytes) {
        digest.update(ByteBuffer.allocate(Integer.BYTES).putInt(bytes.length).array());
        digest.update(bytes);
    }

    /** Returns null if the caller may read the scope of the keys, and may write it if authors are requested. */
    @Nullable
    ApiError checkRead(RequestPermissions permissions) {
        AuthView view = permissions.view();
        Caller caller = permissions.caller();
        for (KeyRange range : keys.scope().ranges()) {
            ApiError denied = view.checkKeys(caller, Access.READ, range.key(), range.rangeEnd());
            if (denied == null && format.authors()) {
                denied = view.checkKeys(caller, Access.WRITE, range.key(), range.rangeEnd());
            }
            if (denied != null) {
                return denied;
            }
        }
        return null;
    }
}
