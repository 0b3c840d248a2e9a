/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.changes;

import dev.nightjar.mvcc.read.ReadScope;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.mvcc.storage.RecordType;
import dev.nightjar.mvcc.storage.StoredRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A put or delete of one key at one revision: the source of a watch event. Thread-safe and shared by all watch shards.
 *
 * <p>A change read from history references its stored record instead of copying the value, so that watchers catching up
 * do not cause GC pauses. Its value is readable only until the scan returns or its {@link RevisionChanges} is closed,
 * unless it has been {@linkplain #load loaded} or added to {@link RetainedChanges}.
 */
public final class Change {
    /** Estimated heap overhead of one change: object headers, references and its list slot. */
    public static final int OVERHEAD_BYTES = 144;

    private final long revision;
    private final int sub;
    private final boolean isDelete;
    private final byte[] key;
    private final int keyValueBytes;
    /** The stored record; null unless the change was read from history. */
    private final @Nullable StoredRecord record;

    /** Keeps {@link #record} mapped while it is open. */
    private final @Nullable ReadScope scope;

    /** Null while the value exists only in {@link #record}. */
    private volatile byte @Nullable [] keyValue;

    /** The encoded stamp, which the changes of a transaction share; empty while the value exists only in {@link #record}. */
    private volatile byte[] stamp;

    private final long previousAddress;
    /** Identifies the files that {@link #previousAddress} points into; null if the change is not from a store. */
    private final ReadScope.@Nullable Factory origin;

    private volatile byte @Nullable [] previousKeyValue;

    /**
     * Creates a change that belongs to no store.
     *
     * @param keyValue the encoded KeyValue; for a delete, only key and mod_revision
     * @param previousAddress address of the key's previous record, or 0 if there is none
     */
    public Change(long revision, int sub, boolean isDelete, byte[] key, byte[] keyValue, long previousAddress) {
        this(revision, sub, isDelete, key, keyValue, previousAddress, Stamp.NONE.encode(), null);
    }

    /** Creates a change that has just been written. */
    public Change(
            long revision,
            int sub,
            boolean isDelete,
            byte[] key,
            byte[] keyValue,
            long previousAddress,
            byte[] stamp,
            ReadScope.@Nullable Factory origin) {
        this.stamp = stamp;
        this.origin = origin;
        this.revision = revision;
        this.sub = sub;
        this.isDelete = isDelete;
        this.key = key;
        this.keyValue = keyValue;
        this.previousAddress = previousAddress;
        keyValueBytes = keyValue.length;
        record = null;
        scope = null;
    }

    /** Creates a change that is read from history. */
    public Change(StoredRecord stored, ReadScope scope) {
        this.scope = scope;
        origin = scope.factory();
        revision = stored.revision();
        sub = stored.sub();
        isDelete = stored.type() == RecordType.TOMBSTONE;
        key = stored.key();
        keyValueBytes = stored.bodyLength();
        record = stored;
        stamp = Stamp.NONE.encode();
        previousAddress = stored.previousAddress();
    }

    /** Returns a list head that marks all changes up to and including {@code revision} as omitted. */
    public static Change gap(long revision) {
        return new Change(revision, 0, false, new byte[0], new byte[0], 0);
    }

    /**
     * Returns whether this is a gap marker: the changes up to its revision were too large to list and must be read from
     * history.
     */
    public boolean isGap() {
        return key.length == 0;
    }

    /** Returns the estimated heap size, for charging against a memory budget. */
    public long chargedBytes() {
        return chargedBytes(key, keyValueBytes, record == null ? stamp.length : 0);
    }

    public static long chargedBytes(byte[] key, int keyValueBytes, int stampBytes) {
        return OVERHEAD_BYTES + key.length + (long) keyValueBytes + stampBytes;
    }

    public long revision() {
        return revision;
    }

    /** Returns the position of the change in its transaction, from 0; etcd's sub revision. */
    public int sub() {
        return sub;
    }

    public boolean isDelete() {
        return isDelete;
    }

    /** Returns the key, which must not be modified. */
    public byte[] key() {
        return key;
    }

    /** Returns the time and author of the revision. Readable as long as the value is. */
    public Stamp stamp() {
        Stamp stored = record != null && keyValue == null ? record.stamp() : Stamp.decode(stamp);
        return origin == null ? stored : origin.times().correct(revision, stored);
    }

    /** Returns the length of the encoded KeyValue. */
    public int keyValueBytes() {
        return keyValueBytes;
    }

    /** Copies the KeyValue to the heap so that the change stays readable. May block on disk I/O. */
    public void load() {
        if (record != null && keyValue == null) {
            stamp = record.encodedStamp();
            keyValue = record.body();
        }
    }

    /** Copies the encoded KeyValue into {@code target} at the given offset. */
    public void copyKeyValue(byte[] target, int offset) {
        byte[] loaded = keyValue;
        if (loaded != null) {
            System.arraycopy(loaded, 0, target, offset, keyValueBytes);
        } else if (record != null) {
            record.copyBody(target, offset);
        }
    }

    /** Returns a copy of the encoded KeyValue. */
    public byte[] keyValue() {
        byte[] copy = new byte[keyValueBytes];
        copyKeyValue(copy, 0);
        return copy;
    }

    /** Returns the address of the key's previous record, or 0 if this change created the key. */
    public long previousAddress() {
        return previousAddress;
    }

    /** Opens a scope on the files that the change was written to; returns null if their index has been freed. */
    @Nullable
    ReadScope tryOpenOrigin() {
        return Objects.requireNonNull(origin).tryOpen();
    }

    /** Returns the record that this change replaced, or null. The scope may be of newer files than the change. */
    @Nullable
    StoredRecord findPrevious(ReadScope lookup) {
        return lookup.find(key, revision - 1, previousAddressIn(lookup));
    }

    /** Returns the {@link #previousAddress} if it points into the files of a scope, and 0 otherwise. */
    long previousAddressIn(ReadScope lookup) {
        return origin == lookup.factory() ? previousAddress : 0;
    }

    /** Returns the previous KeyValue if it has been cached, otherwise null. */
    public byte @Nullable [] cachedPrevious() {
        return previousKeyValue;
    }

    /** Caches the previous KeyValue for other watchers. */
    public void cachePrevious(byte[] encodedKeyValue) {
        previousKeyValue = encodedKeyValue;
    }

    /** Keeps changes readable after their scan has returned, without copying their values. Not thread-safe. */
    public static final class RetainedChanges implements AutoCloseable {
        /** Small values are on pages that the scan has already faulted in. */
        private static final int PAGE_BYTES = 4096;

        private final List<ReadScope> scopes = new ArrayList<>();
        private @Nullable ReadScope lastScan;

        /**
         * Keeps the change that is being visited readable until {@link #close}. A large value is read now, so that the
         * event loop that encodes it does not wait for the disk.
         */
        public void add(Change change) {
            ReadScope scan = change.scope;
            if (change.keyValueBytes() > PAGE_BYTES) {
                change.load();
            } else if (scan != null && scan != lastScan) {
                scopes.add(Objects.requireNonNull(scan.tryShare(), "the scan has ended"));
                lastScan = scan;
            }
        }

        /** Idempotent. */
        @Override
        public void close() {
            scopes.forEach(ReadScope::close);
            scopes.clear();
            lastScan = null;
        }
    }
}
