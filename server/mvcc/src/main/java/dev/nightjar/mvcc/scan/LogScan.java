/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.scan;

import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.mvcc.ChangeScan;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.mvcc.storage.RecordType;
import dev.nightjar.mvcc.storage.StoredRecord;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.LogEntry;
import dev.nightjar.proto.v1.LogRequest;
import dev.nightjar.proto.v1.LogResponse;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Builds one page of {@code History.Log}, in bounded steps and with only the memory that the page needs. Not
 * thread-safe.
 *
 * <p>Two searches for the newest changes take turns until one of them has covered the page. Searching the index is
 * cheap for a range with few keys. The index is searched in growing windows of revisions, so that a page does not visit
 * all older changes. Each window ends at the newest change that the previous one has skipped. Reading the log backwards
 * is cheap for a range that has much of the history. Then the page's records are read, in log order.
 */
public final class LogScan {
    /** The size limit of a page, unless its only key is larger. */
    public static final int MAX_PAGE_BYTES = 2 << 20;

    /** Exceeds the size of an entry without its key, both encoded and on the heap. */
    private static final int ENTRY_BYTES = 300;

    /** About as much work as one step through the log. A range that needs fewer steps never searches the log. */
    private static final int INDEX_STEPS_PER_LOG_STEP = 16;

    private static final int WINDOW_GROWTH = 8;

    private record Found(byte[] key, long revision) {}

    private static final Comparator<Found> NEWEST_FIRST =
            Comparator.comparingLong(Found::revision).reversed().thenComparing(Found::key, Arrays::compareUnsigned);

    private final StoreReader store;
    private final byte[] from;
    private final byte @Nullable [] end;
    private final long minRevision;
    private final long maxRevision;
    private final byte[] afterKey;
    private final int limit;
    private final LogResponse.Builder response = LogResponse.newBuilder();

    private final List<LogEntry> oldestFirst = new ArrayList<>();
    private final NavigableSet<Found> page = new TreeSet<>(NEWEST_FIRST);

    /** The search of the log; null once it has reached a revision that is too large for one step. */
    private ChangeScan.@Nullable Backward logSearch;

    // The search of the index, and the revisions of its window. All revisions after the window have already been
    // searched.
    private ChangeScan indexSearch;
    private long windowFirst;
    private long windowLast;

    /** The total size of the finished windows, without the gaps between them. */
    private long searchedRevisions;

    private long steps;
    private long pageBytes;

    /** The first change after the page, if there is one. */
    private @Nullable Found overflow;

    /** The changes whose records remain to be read; null until the page is covered. */
    private @Nullable Iterator<Found> unread;

    /**
     * Creates a scan of [from, end); a null {@code end} means no upper bound.
     *
     * @param request has no negative field
     */
    public LogScan(StoreReader store, byte[] from, byte @Nullable [] end, LogRequest request, boolean withAuthors) {
        long revision = store.publishedRevision();
        boolean bounded = request.getMaxRevision() != 0 && request.getMaxRevision() <= revision;
        this.store = store;
        this.from = from;
        this.end = end;
        this.minRevision = Math.max(1, request.getMinRevision());
        this.maxRevision = bounded ? request.getMaxRevision() : revision;
        this.afterKey = bounded ? request.getAfterKey().toByteArray() : new byte[0];
        this.limit = request.getLimit() == 0 ? Integer.MAX_VALUE : request.getLimit();
        this.logSearch = new ChangeScan.Backward(store, from, end, maxRevision);
        // The first window is the revision that the previous page has ended in.
        this.indexSearch = new ChangeScan(store, Arrays.compareUnsigned(afterKey, from) > 0 ? afterKey : from, end);
        this.windowFirst = maxRevision;
        this.windowLast = maxRevision;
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
        long oldest = overflow == null ? minRevision : overflow.revision();
        if (windowLast < oldest || (logSearch != null && logSearch.nextRevision() < oldest)) {
            unread = page.descendingIterator();
        } else if (logSearch == null || ++steps % (INDEX_STEPS_PER_LOG_STEP + 1) != 0) {
            searchIndex(oldest);
        } else if (!logSearch.step(oldest, this::offer)) {
            logSearch = null;
        }
        return true;
    }

    private void searchIndex(long oldest) {
        boolean more = indexSearch.step(
                Math.max(oldest, windowFirst), windowLast, (change, _) -> offer(change.key(), change.revision()));
        // Within one revision a page is in key order, so later keys cannot enter it.
        if (!more || (overflow != null && overflow.revision() == windowLast && indexSearch.isPast(overflow.key()))) {
            boolean sawAllKeys = !more && (windowLast < maxRevision || afterKey.length == 0);
            searchedRevisions += windowLast - windowFirst + 1;
            windowLast = sawAllKeys ? indexSearch.newestSkippedRevision() : windowFirst - 1;
            windowFirst = windowLast
                    - Math.max(WINDOW_GROWTH * searchedRevisions, Math.min(limit, MAX_PAGE_BYTES / ENTRY_BYTES));
            indexSearch = new ChangeScan(store, from, end);
        }
    }

    private void offer(byte[] key, long revision) {
        Found change = new Found(key, revision);
        if ((change.revision() == maxRevision && Arrays.compareUnsigned(change.key(), afterKey) <= 0)
                || (overflow != null && NEWEST_FIRST.compare(change, overflow) >= 0)
                || !page.add(change)) {
            return;
        }
        pageBytes += ENTRY_BYTES + change.key().length;
        while (page.size() > limit || (pageBytes > MAX_PAGE_BYTES && page.size() > 1)) {
            overflow = page.removeLast();
            pageBytes -= ENTRY_BYTES + overflow.key().length;
        }
    }

    /** Looks the change up again, because it may have been moved or compacted since it was found. */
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
            if (record.type() == RecordType.TOMBSTONE) {
                entry.setType(Event.Type.DELETE);
            } else {
                entry.setVersion(new KvView(record).version());
            }
            oldestFirst.add(entry.build());
        });
    }

    /** Returns the page, once {@link #step} has returned false. */
    public LogResponse finish() {
        return response.addAllEntries(oldestFirst.reversed())
                .setMore(overflow != null)
                .setCompactRevision(Math.max(0, store.compactedRevision()))
                .build();
    }
}
