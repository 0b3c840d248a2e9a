/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordType;
import dev.nightjar.core.storage.StoredRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * One key changed at one revision, as watchers need it. Immutable but for what it keeps of values once they were read;
 * shared by all shards. One that is read from history refers to where it is stored: whoever catches up would else leave
 * its whole way to the garbage collector, whose pauses a put feels. Its value is therefore readable only until
 * its scan returns or its {@link RevisionChanges} is closed, unless it is {@linkplain #load loaded} or added to
 * {@link RetainedChanges}.
 */
public final class Change {
    /** Object headers, references and slot of one change. */
    public static final int OVERHEAD_BYTES = 144;

    private final long revision;
    private final boolean delete;
    private final byte[] key;
    private final int keyValueBytes;
    /** Where it is stored; null if it was not read from history. */
    private final @Nullable StoredRecord record;

    /** Keeps {@link #record} mapped while it is open. */
    private final @Nullable ReadScope scope;

    /** Null as long as only {@link #record} has it. */
    private volatile byte @Nullable [] keyValue;

    private final long previousPlace;
    /** The state whose files {@link #previousPlace} refers to; null if this is not from a store. */
    private final @Nullable StoreState origin;

    private volatile byte @Nullable [] previousKeyValue;

    /**
     * @param revision main revision of the change
     * @param delete whether the key was deleted
     * @param key the key
     * @param keyValue the encoded KeyValue as stored by this change; of a delete, key and mod_revision only
     * @param previousPlace place of the record that held the key before, 0 if there was none
     */
    public Change(long revision, boolean delete, byte[] key, byte[] keyValue, long previousPlace) {
        this(revision, delete, key, keyValue, previousPlace, null);
    }

    /** The same of a store, which finds what was replaced. */
    Change(
            long revision,
            boolean delete,
            byte[] key,
            byte[] keyValue,
            long previousPlace,
            @Nullable StoreState origin) {
        this.origin = origin;
        this.revision = revision;
        this.delete = delete;
        this.key = key;
        this.keyValue = keyValue;
        this.previousPlace = previousPlace;
        keyValueBytes = keyValue.length;
        record = null;
        scope = null;
    }

    /** As it stands in history. */
    Change(StoredRecord stored, ReadScope scope) {
        this.scope = scope;
        origin = scope.state();
        revision = stored.revision();
        delete = stored.type() == RecordType.TOMBSTONE;
        key = stored.key();
        keyValueBytes = stored.bodyLength();
        record = stored;
        previousPlace = stored.previousPlace();
    }

    /** Stands at the beginning of a list for all changes up to a revision, which are not listed. */
    public static Change omission(long revision) {
        return new Change(revision, false, new byte[0], new byte[0], 0);
    }

    /** Whether this is no change, but stands for all those up to its revision: they were too many to be listed. */
    public boolean isOmission() {
        return key.length == 0;
    }

    /**
     * What is charged for holding the change: header, references and slot are an estimate, so that small ones count
     * too.
     */
    public long chargedBytes() {
        return OVERHEAD_BYTES + key.length + (long) keyValueBytes;
    }

    public long revision() {
        return revision;
    }

    public boolean delete() {
        return delete;
    }

    /** The key; not to be changed. */
    public byte[] key() {
        return key;
    }

    /** Length of the encoded KeyValue of the event. */
    public int keyValueBytes() {
        return keyValueBytes;
    }

    /** Copies the KeyValue to the heap, after which the change stays readable. May wait for the disk. */
    public void load() {
        if (record != null && keyValue == null) {
            keyValue = record.body();
        }
    }

    /** Writes the encoded KeyValue to a place in {@code target}. */
    public void copyKeyValue(byte[] target, int place) {
        byte[] loaded = keyValue;
        if (loaded != null) {
            System.arraycopy(loaded, 0, target, place, keyValueBytes);
        } else if (record != null) {
            record.copyBody(target, place);
        }
    }

    /** A copy of the encoded KeyValue. */
    public byte[] keyValue() {
        byte[] copy = new byte[keyValueBytes];
        copyKeyValue(copy, 0);
        return copy;
    }

    /** Place of the record that the key had before, 0 if the change created the key. */
    public long previousPlace() {
        return previousPlace;
    }

    @Nullable
    StoreState origin() {
        return origin;
    }

    /** The scope that the change was read in; null if it was not read from history. */
    @Nullable
    ReadScope scope() {
        return scope;
    }

    /** The cached previous KeyValue, null if nobody asked yet. */
    public byte @Nullable [] cachedPrevious() {
        return previousKeyValue;
    }

    /** Keeps the previous KeyValue for the next watcher that asks. */
    public void cachePrevious(byte[] encodedKeyValue) {
        previousKeyValue = encodedKeyValue;
    }

    /**
     * Keeps changes readable after the scans that showed them have returned, without copying their values. One thread
     * at a time.
     */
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
            ReadScope scan = change.scope();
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
