/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc.scan;

import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.api.v1.Event;
import dev.nightjar.api.v1.LogEntry;
import dev.nightjar.api.v1.LogRequest;
import dev.nightjar.api.v1.LogResponse;
import dev.nightjar.core.mvcc.ChangeScan;
import dev.nightjar.core.mvcc.ChangeScan.Found;
import dev.nightjar.core.mvcc.KvView;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.core.stamp.Stamp;
import dev.nightjar.core.storage.RecordType;
import dev.nightjar.core.storage.StoredRecord;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Iterator;
import java.util.PriorityQueue;
import org.jspecify.annotations.Nullable;

/**
 * Builds one page of {@code History.Log}, in bounded steps and in the memory of that page. Not thread-safe.
 *
 * <p>The index is in key order and a page is in revision order. So a {@link ChangeScan} first visits the whole range
 * and keeps the newest changes in a heap, without reading any record. Then only their records are read.
 */
public final class LogScan {
    /** The size limit of a page, unless its only key is larger. */
    public static final int MAX_PAGE_BYTES = 2 << 20;

    /** Exceeds the size of an entry without its key, both encoded and on the heap. */
    private static final int ENTRY_BYTES = 300;

    private static final Comparator<Found> NEWEST_FIRST =
            Comparator.comparingLong(Found::revision).reversed().thenComparing(Found::key, Arrays::compareUnsigned);

    private final MvccStore store;
    private final ChangeScan scan;
    private final long minRevision;
    private final long maxRevision;
    private final byte[] afterKey;
    private final int limit;
    private final LogResponse.Builder response = LogResponse.newBuilder();

    /** The changes of the page, with the last one at the head. */
    private final PriorityQueue<Found> page = new PriorityQueue<>(NEWEST_FIRST.reversed());

    private long pageBytes;

    /** The first change after the page, if there is one. */
    private @Nullable Found overflow;

    /** The changes whose records remain to be read; null until the index has been scanned. */
    private @Nullable Iterator<Found> unread;

    /**
     * Creates a scan of [from, end); a null {@code end} means no upper bound.
     *
     * @param request has no negative field
     */
    public LogScan(MvccStore store, byte[] from, byte @Nullable [] end, LogRequest request, boolean withAuthors) {
        long revision = store.publishedRevision();
        boolean bounded = request.getMaxRevision() != 0 && request.getMaxRevision() <= revision;
        this.store = store;
        this.scan = new ChangeScan(store, from, end);
        this.minRevision = request.getMinRevision();
        this.maxRevision = bounded ? request.getMaxRevision() : revision;
        this.afterKey = bounded ? request.getAfterKey().toByteArray() : new byte[0];
        this.limit = request.getLimit() == 0 ? Integer.MAX_VALUE : request.getLimit();
        response.setRevision(revision).setAuthorsHidden(!withAuthors);
    }

    /** Does a bounded part of the work, which may wait for the disk. Returns whether more remains. */
    public boolean step() {
        if (unread != null) {
            if (unread.hasNext()) {
                read(unread.next());
            }
            return unread.hasNext();
        }
        if (!scan.step(
                overflow == null ? minRevision : overflow.revision(), maxRevision, (change, _) -> offer(change))) {
            unread = page.stream().sorted(NEWEST_FIRST).iterator();
        }
        return true;
    }

    private void offer(Found change) {
        if ((change.revision() == maxRevision && Arrays.compareUnsigned(change.key(), afterKey) <= 0)
                || (overflow != null && NEWEST_FIRST.compare(change, overflow) > 0)) {
            return;
        }
        page.add(change);
        pageBytes += ENTRY_BYTES + change.key().length;
        while (page.size() > limit || (pageBytes > MAX_PAGE_BYTES && page.size() > 1)) {
            overflow = page.remove();
            pageBytes -= ENTRY_BYTES + overflow.key().length;
        }
    }

    /** Looks the change up again, because it may have been moved or compacted since the index was scanned. */
    private void read(Found change) {
        long revision = change.revision();
        var lookup = new ChangeScan(store, change.key(), Arrays.copyOf(change.key(), change.key().length + 1));
        var _ = lookup.step(revision, revision, (found, records) -> {
            StoredRecord record = found.read(records);
            Stamp stamp = store.times().correct(revision, record.stamp());
            LogEntry.Builder entry = LogEntry.newBuilder()
                    .setRevision(revision)
                    .setTimeMs(stamp.millis())
                    .setKey(UnsafeByteOperations.unsafeWrap(change.key()));
            if (stamp.author().isKnown() && !response.getAuthorsHidden()) {
                entry.setAuthor(stamp.author().toMessage());
            }
            response.addEntries(
                    record.type() == RecordType.TOMBSTONE
                            ? entry.setType(Event.Type.DELETE)
                            : entry.setVersion(new KvView(record).version()));
        });
    }

    /** Returns the page, once {@link #step} has returned false. */
    public LogResponse finish() {
        return response.setMore(overflow != null)
                .setCompactRevision(Math.max(0, store.compactedRevision()))
                .build();
    }
}
