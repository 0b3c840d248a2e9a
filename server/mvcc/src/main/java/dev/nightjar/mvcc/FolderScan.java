/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static dev.nightjar.mvcc.read.PublishedState.UNKNOWN_COUNT;

import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.mvcc.index.IndexCursor;
import dev.nightjar.mvcc.index.IndexScan;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.ReadScope;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.proto.v1.ListEntry;
import dev.nightjar.proto.v1.ListKeysRequest;
import dev.nightjar.proto.v1.ListKeysResponse;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Builds one page of the keys and folders under a prefix, from the index alone. Not thread-safe.
 *
 * <p>The scan seeks past a folder as soon as it has seen one key in it. At the published revision, the tree's counters
 * give the folder's size, and show that it has only deleted keys. At an older revision, the scan visits the folder's
 * entries for either, and the page may end among them.
 *
 * <p>Each step holds the index's read lock once and resumes by key. The scan pins no revision: a compaction past its
 * revision ends the page.
 */
public final class FolderScan implements AutoCloseable {

    /** Bounds a page to a few milliseconds, however few of the visited keys exist. */
    static final int MAX_STEPS = 128;

    /** The heap of an entry of the response, without its key. */
    static final int ENTRY_BYTES = 96;

    // Work is measured in visits of an index entry. Each of these costs about as much as one visit.
    private static final int KEY_BYTES_PER_VISIT = 256;
    private static final int UNPUBLISHED_KEYS_PER_VISIT = 64;

    /** The work of skipping a folder, and the work of counting it. */
    private static final int SEEK_VISITS = 2;

    private static final byte SLASH = '/';

    private final ReadScope scope;
    private final ListKeysRequest request;
    private final byte @Nullable [] end;
    private final long maxBytes;
    private final ListKeysResponse.Builder page = ListKeysResponse.newBuilder();

    /** The key to resume at, which need not be in the index; null at the end of the range. */
    private byte @Nullable [] next;

    /** The folder that is being counted key by key. It is not yet in the page. */
    private ListEntry.@Nullable Builder counted;

    private byte[] countedEnd = {};
    private long revision;
    private long bytes;
    private int steps;
    private int remainingVisits;
    private boolean isFull;

    /**
     * Opens a scan. The caller must close it.
     *
     * @param range the request's {@link #rangeOf range}
     * @param maxBytes the page ends with the entry that makes its heap reach this size
     */
    public FolderScan(StoreReader store, ListKeysRequest request, KeyRange range, long maxBytes) {
        this.request = request;
        this.next = range.key();
        this.end = range.upperBound();
        this.maxBytes = maxBytes;
        this.scope = store.openScope();
    }

    /** Returns the keys that a request covers, or null if its bounds exclude all keys with its prefix. */
    public static @Nullable KeyRange rangeOf(ListKeysRequest request) {
        byte[] prefix = request.getPrefix().toByteArray();
        byte[] start = request.getStart().toByteArray();
        byte[] end = request.getEnd().toByteArray();
        byte[] prefixEnd = KeyRange.prefix(prefix).upperBound();
        boolean unbounded = end.length == 0 || (end.length == 1 && end[0] == 0);
        if (prefixEnd != null && (unbounded || Arrays.compareUnsigned(prefixEnd, end) < 0)) {
            end = prefixEnd;
        } else if (unbounded) {
            end = new byte[1];
        }
        return KeyRange.of(Arrays.compareUnsigned(start, prefix) > 0 ? start : prefix, end);
    }

    /**
     * Does as much work as a chunk of an {@link IndexScan}, and returns whether the page needs more.
     *
     * @throws RevisionCompactedException from the first step, if the revision has been compacted
     * @throws FutureRevisionException from the first step, if the revision is above the published revision
     */
    public boolean step() {
        byte[] from = next;
        if (from == null || isFull) {
            return false;
        }
        KeyIndex index = scope.index();
        long stamp = index.lock().readLock();
        try {
            if (steps++ == 0) {
                revision = request.getRevision() > 0 ? request.getRevision() : scope.newestRevision();
            }
            if (revision > scope.newestRevision()) {
                throw new FutureRevisionException();
            }
            long compacted = scope.published().compactedRevision();
            if (revision >= compacted) {
                next = visitFrom(new IndexCursor(index), from);
            } else if (steps == 1) {
                throw new RevisionCompactedException(compacted);
            }
            isFull |= revision < compacted || steps == MAX_STEPS;
        } finally {
            index.lock().unlockRead(stamp);
        }
        return next != null && !isFull;
    }

    /** Returns the page. Call it after the last step. */
    public ListKeysResponse finish() {
        addCounted();
        if (next != null) {
            page.setNext(UnsafeByteOperations.unsafeWrap(next));
        }
        return page.setRevision(revision).build();
    }

    @Override
    public void close() {
        scope.close();
    }

    /** Returns the key to resume at, or null at the end of the range. */
    private byte @Nullable [] visitFrom(IndexCursor cursor, byte[] from) {
        remainingVisits = IndexScan.CHUNK_ENTRIES;
        for (boolean found = cursor.seek(from); found; ) {
            byte[] key = cursor.key();
            if (end != null && Arrays.compareUnsigned(key, end) >= 0) {
                break;
            }
            if (counted != null && Arrays.compareUnsigned(key, countedEnd) >= 0) {
                addCounted();
            }
            isFull = bytes >= maxBytes || (request.getLimit() > 0 && page.getEntriesCount() >= request.getLimit());
            if (isFull || remainingVisits <= 0) {
                return key;
            }
            remainingVisits -= 1 + key.length / KEY_BYTES_PER_VISIT;
            byte[] skipTo = visit(key, cursor.existsAt(revision));
            found = skipTo == null ? cursor.advance() : cursor.seek(skipTo);
        }
        return null;
    }

    /** Returns the end of the key's folder if the rest of that folder can be skipped, or else null. */
    private byte @Nullable [] visit(byte[] key, boolean exists) {
        if (counted != null) {
            counted.setCount(counted.getCount() + (exists ? 1 : 0));
            return null;
        }
        int length = folderLength(key);
        if (length == 0) {
            if (exists) {
                add(ListEntry.newBuilder().setKey(UnsafeByteOperations.unsafeWrap(key)));
            }
            return null;
        }
        boolean hasCounters =
                revision == scope.newestRevision() && scope.published().canCountWithoutScan();
        if (!exists && !hasCounters) {
            return null;
        }
        byte[] folderEnd = Arrays.copyOf(key, length);
        folderEnd[length - 1]++;
        ListEntry.Builder folder = ListEntry.newBuilder()
                .setKey(UnsafeByteOperations.unsafeWrap(Arrays.copyOf(key, length)))
                .setFolder(true);
        if (exists && !request.getCounts()) {
            add(folder);
        } else if (hasCounters) {
            int count = count(key, folderEnd);
            if (count > 0) {
                add(folder.setCount(request.getCounts() ? count : 0));
            }
        } else {
            counted = folder.setCount(1);
            countedEnd = folderEnd;
            return null;
        }
        remainingVisits -= SEEK_VISITS;
        return folderEnd;
    }

    private int count(byte[] from, byte[] folderEnd) {
        remainingVisits -= SEEK_VISITS + scope.published().unpublishedKeys() / UNPUBLISHED_KEYS_PER_VISIT;
        int count =
                scope.countNewest(from, end != null && Arrays.compareUnsigned(end, folderEnd) < 0 ? end : folderEnd);
        if (count == UNKNOWN_COUNT) {
            throw new IllegalStateException("the counters became unusable under the read lock");
        }
        return count;
    }

    /** Returns the length of the folder that represents a key, or 0 if the key is listed itself. */
    private int folderLength(byte[] key) {
        int levels = Math.max(1, request.getDepth());
        for (int i = Math.max(1, request.getPrefix().size()); i < key.length; i++) {
            if (key[i] == SLASH && --levels == 0) {
                return i + 1;
            }
        }
        return 0;
    }

    private void addCounted() {
        if (counted != null) {
            add(counted);
            counted = null;
        }
    }

    private void add(ListEntry.Builder entry) {
        page.addEntries(entry);
        bytes += ENTRY_BYTES + entry.getKey().size();
    }
}
