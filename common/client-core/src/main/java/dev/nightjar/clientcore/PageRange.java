/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The keys to request for the next page of a range. Immutable.
 *
 * <p>etcd counts all keys in the requested range regardless of the limit, and blocks writes while it counts. Requesting
 * the whole remaining range for each page would therefore take quadratic time. While many keys remain, a request covers
 * only the prefix that the keys of the last two pages have shared, and that prefix is shortened when it has no more
 * keys. One page would not do: if the caller skips folders, each page is within a different one.
 */
final class PageRange {
    /** etcd counts this many keys in a few milliseconds. */
    private static final long CHEAP_COUNT = 20_000;

    private static final ByteString ZERO = ByteString.copyFrom(new byte[1]);

    private final ByteString key;
    private final ByteString rangeEnd;

    /** The length of the prefix of {@link #key} that is requested; 0 for the whole remaining range. */
    private final int prefixLength;

    /** By how many bytes the prefix is shortened next. It doubles while pages are empty. */
    private final int step;

    /** The first key of the last page that had any. */
    private final ByteString earlier;

    private PageRange(ByteString key, ByteString rangeEnd, int prefixLength, int step, ByteString earlier) {
        this.earlier = earlier;
        this.key = key;
        this.rangeEnd = rangeEnd;
        this.prefixLength = prefixLength;
        this.step = step;
    }

    /** Returns the first page of a range, whose bounds are as in etcd's requests. */
    static PageRange of(ByteString key, ByteString rangeEnd) {
        return new PageRange(key, rangeEnd, 0, 1, ByteString.EMPTY);
    }

    ByteString key() {
        return key;
    }

    /** Returns this page from a key on that is not below {@link #key}, or null if that is beyond the range. */
    @Nullable
    PageRange from(ByteString first) {
        return isInRange(first)
                ? new PageRange(first, rangeEnd, Math.min(prefixLength, first.size()), step, earlier)
                : null;
    }

    private boolean isInRange(ByteString candidate) {
        return rangeEnd.equals(ZERO)
                || ByteString.unsignedLexicographicalComparator().compare(candidate, rangeEnd) < 0;
    }

    /** Returns the end to request, which is never beyond the end of the range. */
    ByteString end() {
        int length = prefixLength;
        while (length > 0 && key.byteAt(length - 1) == (byte) 0xff) {
            length--;
        }
        if (length == 0) {
            return rangeEnd;
        }
        byte[] bytes = key.substring(0, length).toByteArray();
        bytes[length - 1]++;
        ByteString end = ByteString.copyFrom(bytes);
        return isInRange(end) ? end : rangeEnd;
    }

    /** Returns the page after this one, or null at the end of the range. That page may turn out to be empty. */
    @Nullable
    PageRange next(RangeResponse response) {
        ByteString first =
                response.getKvsCount() == 0 ? earlier : response.getKvs(0).getKey();
        if (!response.getMore()) {
            ByteString end = end();
            int nextStep = response.getKvsCount() == 0 ? 2 * step : 1;
            return end.equals(rangeEnd)
                    ? null
                    : new PageRange(
                            end, rangeEnd, Math.max(0, Math.min(prefixLength, end.size()) - nextStep), nextStep, first);
        }
        ByteString last = response.getKvs(response.getKvsCount() - 1).getKey();
        ByteString after = last.concat(ZERO);
        int shared = Arrays.mismatch(earlier.toByteArray(), after.toByteArray());
        return new PageRange(
                after,
                rangeEnd,
                response.getCount() > CHEAP_COUNT ? Math.max(shared, prefixLength) : prefixLength,
                1,
                first);
    }
}
