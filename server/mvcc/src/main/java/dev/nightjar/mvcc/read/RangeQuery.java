/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.read;

import dev.nightjar.mvcc.storage.StoredRecord;

/**
 * The parameters of a range read. The arrays are not copied and must not be modified.
 *
 * @param key first key; not empty
 * @param end exclusive upper bound; empty selects {@code key} alone, and a single zero byte every key from {@code key}
 *     on
 * @param revision the revision to read; zero or less for the newest
 * @param limit maximum number of keys to return; zero or less for no limit
 * @param keysOnly whether a {@link RangeCursor} omits values; a {@link RangeResult} always has them
 * @param countOnly whether to return only the number of keys
 * @param filter revision bounds on the returned keys; does not affect the count
 * @param sort the order of the result
 */
public record RangeQuery(
        byte[] key,
        byte[] end,
        long revision,
        long limit,
        boolean keysOnly,
        boolean countOnly,
        RevisionFilter filter,
        Sort sort) {

    private static final byte[] NO_END = {};

    /** Returns a query for the newest value of one key. */
    public static RangeQuery of(byte[] key) {
        return range(key, NO_END);
    }

    /** Returns a query for the newest values of a range, in key order. */
    public static RangeQuery range(byte[] key, byte[] end) {
        return new RangeQuery(key, end, 0, 0, false, false, RevisionFilter.NONE, Sort.BY_KEY);
    }

    public RangeQuery atRevision(long newRevision) {
        return new RangeQuery(key, end, newRevision, limit, keysOnly, countOnly, filter, sort);
    }

    public RangeQuery withLimit(long newLimit) {
        return new RangeQuery(key, end, revision, newLimit, keysOnly, countOnly, filter, sort);
    }

    public RangeQuery withCountOnly() {
        return new RangeQuery(key, end, revision, limit, keysOnly, true, filter, sort);
    }

    public RangeQuery withFilter(RevisionFilter newFilter) {
        return new RangeQuery(key, end, revision, limit, keysOnly, countOnly, newFilter, sort);
    }

    public RangeQuery withSort(SortTarget target, SortOrder order) {
        return new RangeQuery(key, end, revision, limit, keysOnly, countOnly, filter, new Sort(target, order));
    }

    /** Returns this query with a different first key. */
    public RangeQuery from(byte[] newKey) {
        return new RangeQuery(newKey, end, revision, limit, keysOnly, countOnly, filter, sort);
    }

    public boolean isSingleKey() {
        return end.length == 0;
    }

    boolean isFiltered() {
        return !filter.equals(RevisionFilter.NONE);
    }

    /** Returns whether the result is in ascending key order, and so needs no sorting. */
    public boolean isInKeyOrder() {
        return sort.target() == SortTarget.KEY && sort.order() != SortOrder.DESCEND;
    }

    /** Inclusive revision bounds; zero means unbounded. */
    public record RevisionFilter(
            long minModRevision, long maxModRevision, long minCreateRevision, long maxCreateRevision) {

        public static final RevisionFilter NONE = new RevisionFilter(0, 0, 0, 0);

        boolean accepts(StoredRecord record) {
            return equals(NONE) || accepts(new KvView(record));
        }

        public boolean accepts(KvView view) {
            long mod = view.modRevision();
            if ((maxModRevision != 0 && mod > maxModRevision) || (minModRevision != 0 && mod < minModRevision)) {
                return false;
            }
            if (minCreateRevision == 0 && maxCreateRevision == 0) {
                return true;
            }
            long create = view.createRevision();
            return (maxCreateRevision == 0 || create <= maxCreateRevision)
                    && (minCreateRevision == 0 || create >= minCreateRevision);
        }
    }

    /** A sort order, in which {@code NONE} is equivalent to {@code ASCEND}. */
    public record Sort(SortTarget target, SortOrder order) {
        public static final Sort BY_KEY = new Sort(SortTarget.KEY, SortOrder.NONE);
    }

    /** The field to sort by. */
    public enum SortTarget {
        KEY,
        VERSION,
        CREATE,
        MOD,
        VALUE
    }

    /** The sort direction. */
    public enum SortOrder {
        NONE,
        ASCEND,
        DESCEND
    }
}
