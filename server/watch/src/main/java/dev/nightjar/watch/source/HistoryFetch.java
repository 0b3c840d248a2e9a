/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.source;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.ChangeHistory;
import dev.nightjar.mvcc.changes.RevisionChanges;
import dev.nightjar.watch.model.WatchLimits;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A bounded read from the store for the synced watchers, used when the shard's cursor has fallen out of the in-memory
 * history. Created on the event loop, filled on a history reader, and then handed back.
 *
 * <p>A revision that is too large to hold is read alone, over several calls of {@link #read}.
 */
public final class HistoryFetch {
    private final ChangeHistory source;
    private final long from;
    private final long to;
    private final WatchLimits.Dispatch limits;
    private final WatchLimits.Revision revisionLimits;
    private final List<Change> changes = new ArrayList<>();
    private long bytes;
    private long revisionBytes;
    private int revisionChanges;
    private boolean tooLarge;
    private boolean partial;
    private @Nullable RevisionChanges largeRevision;
    private long end;
    private @Nullable Throwable failure;

    public HistoryFetch(ChangeHistory source, long from, long to, WatchLimits limits) {
        this.source = source;
        this.from = from;
        this.to = to;
        this.limits = limits.dispatch();
        revisionLimits = limits.revision();
        end = from;
    }

    /** Reads the changes, or the next part of a large revision. Does not throw; see {@link #failure}. */
    public void read() {
        try {
            if (largeRevision == null) {
                scan();
            }
            if (tooLarge && end == from) {
                readPart();
            }
        } catch (RuntimeException | Error e) {
            failure = e;
            partial = false;
        }
        if (!partial) {
            close();
        }
    }

    /** Releases the files of an abandoned partial fetch. Its changes stay readable. */
    public void close() {
        if (largeRevision != null) {
            largeRevision.close();
        }
    }

    private void scan() {
        end = source.scan(from, to, this::visit);
        if (tooLarge && end == from) {
            return;
        }
        if (end <= from && source.compactedRevision() <= from) {
            failure = new IllegalStateException("history of revision " + from + " is missing");
        } else if (source.compactedRevision() > from) {
            // A concurrent compaction may have removed changes during the scan.
            end = EventHistory.EVICTED;
        }
        changes.removeIf(change -> change.revision() >= end);
    }

    private boolean visit(Change change) {
        boolean newRevision = changes.isEmpty() || changes.getLast().revision() != change.revision();
        if (newRevision && (changes.size() >= limits.changes() || bytes >= limits.bytes())) {
            return false;
        }
        revisionBytes = (newRevision ? 0 : revisionBytes) + change.chargedBytes();
        revisionChanges = (newRevision ? 0 : revisionChanges) + 1;
        if (revisionBytes > revisionLimits.heldBytes() || revisionChanges > revisionLimits.stepChanges()) {
            tooLarge = true;
            return false;
        }
        change.load();
        changes.add(change);
        bytes += change.keyValueBytes();
        return true;
    }

    private void readPart() {
        changes.clear();
        RevisionChanges reader = largeRevision == null ? source.revisions(from, from) : largeRevision;
        largeRevision = reader;
        partial = false;
        if (reader == null) {
            end = EventHistory.EVICTED;
            return;
        }
        long held = 0;
        while (changes.size() < revisionLimits.stepChanges() && held < revisionLimits.heldBytes()) {
            Change change = reader.next();
            if (change == null) {
                end = from + 1;
                return;
            }
            change.load();
            changes.add(change);
            held += change.chargedBytes();
        }
        partial = true;
    }

    /** Returns whether the revision has more changes, which the next {@link #read} fetches. */
    public boolean isPartial() {
        return partial;
    }

    public long from() {
        return from;
    }

    /** Returns the first revision that was not fetched. */
    public long end() {
        return end;
    }

    /** Returns whether the first revision was compacted before or during the read. */
    public boolean isCompacted() {
        return end == EventHistory.EVICTED;
    }

    public List<Change> changes() {
        return changes;
    }

    public @Nullable Throwable failure() {
        return failure;
    }
}
