/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc.subscribe;

import dev.nightjar.api.v1.SubscribeRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.auth.Access;
import dev.nightjar.core.auth.AuthView;
import dev.nightjar.core.auth.Caller;
import dev.nightjar.core.watch.model.KeyRange;
import dev.nightjar.core.watch.model.KeyRangeSet;
import io.grpc.Status;
import io.grpc.StatusException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** What a valid request subscribes to, apart from its starting point. */
record SubscribeOptions(KeyRangeSet ranges, boolean keysOnly, boolean prevKv, long bookmarkIntervalNanos) {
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
        KeyRangeSet ranges = parseRanges(request, maxKeyBytes);
        if (request.getResumeAfter() < 0) {
            throw invalid("resume_after", "must not be negative, got " + request.getResumeAfter());
        }
        long millis = request.getBookmarkIntervalMs() == 0 ? DEFAULT_BOOKMARK_MILLIS : request.getBookmarkIntervalMs();
        if (millis < MIN_BOOKMARK_MILLIS || millis > MAX_BOOKMARK_MILLIS) {
            throw invalid(
                    "bookmark_interval_ms",
                    "must be 0 or from " + MIN_BOOKMARK_MILLIS + " to " + MAX_BOOKMARK_MILLIS + ", got " + millis);
        }
        return new SubscribeOptions(
                ranges, request.getKeysOnly(), request.getPrevKv(), TimeUnit.MILLISECONDS.toNanos(millis));
    }

    private static KeyRangeSet parseRanges(SubscribeRequest request, int maxKeyBytes) throws StatusException {
        int count = request.getRangesCount();
        if (count == 0 || count > KeyRangeSet.MAX_RANGES) {
            throw invalid("ranges", "must have from 1 to " + KeyRangeSet.MAX_RANGES + " elements, got " + count);
        }
        List<KeyRange> ranges = new ArrayList<>(count);
        long keyBytes = 0;
        for (int i = 0; i < count; i++) {
            byte[] key = request.getRanges(i).getKey().toByteArray();
            byte[] end = request.getRanges(i).getRangeEnd().toByteArray();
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
        return KeyRangeSet.of(ranges);
    }

    private static StatusException invalid(String field, String problem) {
        return Status.INVALID_ARGUMENT.withDescription(field + ": " + problem).asException();
    }

    /** Returns null if the caller may read every range. */
    @Nullable
    ApiError checkRead(AuthView view, Caller caller) {
        for (KeyRange range : ranges.ranges()) {
            ApiError denied = view.checkKeys(caller, Access.READ, range.key(), range.rangeEnd());
            if (denied != null) {
                return denied;
            }
        }
        return null;
    }
}
