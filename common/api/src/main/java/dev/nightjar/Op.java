/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * A request to a {@link Store}, alone or inside a transaction. Start with a factory method; each {@code with} method
 * returns a modified copy.
 *
 * <pre>{@code
 * Result.Txn result = store.txn(Op.when(Compare.absent("owner"))
 *         .then(Op.put("owner", "me").withLease(lease.id()))
 *         .orElse(Op.get("owner")));
 * }</pre>
 */
public sealed interface Op {
    /** Reads one key, encoded as UTF-8. */
    static Range get(String key) {
        return range(KeyRange.of(key));
    }

    /** Reads all keys of a range at the current revision, in ascending order. */
    static Range range(KeyRange range) {
        return new Range(range, 0, 0, Range.Sort.KEY, false, Range.Content.KEYS_AND_VALUES, false);
    }

    /** Sets a key, and detaches it from its lease if it has one. */
    static Put put(Bytes key, Bytes value) {
        return new Put(key, value, 0, false);
    }

    /** Like {@link #put(Bytes, Bytes)}, with key and value encoded as UTF-8. */
    static Put put(String key, String value) {
        return put(Bytes.of(key), Bytes.of(value));
    }

    /** Deletes all keys of a range. */
    static Delete delete(KeyRange range) {
        return new Delete(range, false);
    }

    /** Deletes one key, encoded as UTF-8. */
    static Delete delete(String key) {
        return delete(KeyRange.of(key));
    }

    /** Begins a transaction. Without conditions its {@code then} branch always runs. */
    static Txn when(Compare... conditions) {
        return new Txn(List.of(conditions), List.of(), List.of());
    }

    /**
     * A read.
     *
     * @param range the keys to read
     * @param revision the revision to read at; 0 for the current one
     * @param limit the maximum number of keys to return; 0 for no limit
     * @param sort the field to sort by
     * @param descending whether to sort in descending order
     * @param content what to return
     * @param serializable whether to read local state, which may be stale, without contacting the leader
     */
    record Range(
            KeyRange range,
            long revision,
            long limit,
            Sort sort,
            boolean descending,
            Content content,
            boolean serializable)
            implements Op {
        /** The field that a read is sorted by. */
        public enum Sort {
            /** {@link KeyValue#key}. */
            KEY,
            /** {@link KeyValue#value}. */
            VALUE,
            /** {@link KeyValue#version}. */
            VERSION,
            /** {@link KeyValue#createRevision}. */
            CREATE_REVISION,
            /** {@link KeyValue#modRevision}. */
            MOD_REVISION
        }

        /** What a read returns besides the count. */
        public enum Content {
            /** Complete entries. */
            KEYS_AND_VALUES,
            /** Entries with empty values. */
            KEYS_ONLY,
            /** No entries. */
            COUNT_ONLY
        }

        /** Checks that no component is null or negative. */
        public Range {
            Objects.requireNonNull(range, "range");
            Objects.requireNonNull(sort, "sort");
            Objects.requireNonNull(content, "content");
            if (revision < 0 || limit < 0) {
                throw new IllegalArgumentException("negative revision or limit: " + revision + ", " + limit);
            }
        }

        /** Reads the store as it was at a revision that has not been compacted. */
        public Range withRevision(long revision) {
            return new Range(range, revision, limit, sort, descending, content, serializable);
        }

        /** Returns at most this many keys. */
        public Range withLimit(long limit) {
            return new Range(range, revision, limit, sort, descending, content, serializable);
        }

        /** Sorts by a field in ascending order. The limit applies after sorting. */
        public Range withAscending(Sort sort) {
            return new Range(range, revision, limit, sort, false, content, serializable);
        }

        /** Sorts by a field in descending order. The limit applies after sorting. */
        public Range withDescending(Sort sort) {
            return new Range(range, revision, limit, sort, true, content, serializable);
        }

        /** Omits the values. */
        public Range withKeysOnly() {
            return new Range(range, revision, limit, sort, descending, Content.KEYS_ONLY, serializable);
        }

        /** Returns only the number of keys. */
        public Range withCountOnly() {
            return new Range(range, revision, limit, sort, descending, Content.COUNT_ONLY, serializable);
        }

        /** Reads this member's state, which needs no quorum and may be stale. */
        public Range withSerializable() {
            return new Range(range, revision, limit, sort, descending, content, true);
        }
    }

    /**
     * A write of one key.
     *
     * @param key the key, which must not be empty
     * @param value the new value
     * @param leaseId the lease to attach the key to; 0 for none
     * @param previous whether to return the entry that is replaced
     */
    record Put(Bytes key, Bytes value, long leaseId, boolean previous) implements Op {
        /** Checks that no component is null. */
        public Put {
            Objects.requireNonNull(key, "key");
            Objects.requireNonNull(value, "value");
        }

        /** Attaches the key to a lease, so that it is deleted when the lease ends. */
        public Put withLease(long leaseId) {
            return new Put(key, value, leaseId, previous);
        }

        /** Returns the replaced entry in {@link Result.Put#previous}. */
        public Put withPrevious() {
            return new Put(key, value, leaseId, true);
        }
    }

    /**
     * A deletion.
     *
     * @param range the keys to delete
     * @param previous whether to return the deleted entries
     */
    record Delete(KeyRange range, boolean previous) implements Op {
        /** Checks that no component is null. */
        public Delete {
            Objects.requireNonNull(range, "range");
        }

        /** Returns the deleted entries in {@link Result.Delete#previous}. */
        public Delete withPrevious() {
            return new Delete(range, true);
        }
    }

    /**
     * A transaction: tests its conditions and runs one branch, atomically and in one revision. A branch may write each
     * key only once.
     *
     * @param conditions must all hold for {@code success} to run
     * @param success runs if they do
     * @param failure runs otherwise
     */
    record Txn(List<Compare> conditions, List<Op> success, List<Op> failure) implements Op {
        /** Copies the lists. */
        public Txn {
            conditions = List.copyOf(conditions);
            success = List.copyOf(success);
            failure = List.copyOf(failure);
        }

        /** Adds operations that run if all conditions hold. */
        public Txn then(Op... operations) {
            return new Txn(conditions, append(success, operations), failure);
        }

        /** Adds operations that run if a condition does not hold. */
        public Txn orElse(Op... operations) {
            return new Txn(conditions, success, append(failure, operations));
        }

        private static List<Op> append(List<Op> branch, Op... operations) {
            return Stream.concat(branch.stream(), Stream.of(operations)).toList();
        }
    }
}
