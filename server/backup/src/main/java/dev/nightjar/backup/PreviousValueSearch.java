/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import com.google.protobuf.ByteString;
import dev.nightjar.backup.ArchiveLog.Change;
import dev.nightjar.formats.snapshot.BackupRecord;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Finds the previous values of the given changes during a reverse scan that visits those changes. It omits the oldest
 * changes if the values exceed a size limit, or if the scan ends before it reaches them. Not thread-safe.
 */
final class PreviousValueSearch implements ReverseScan.Visitor {
    private final List<Change> changes;

    // Both maps identify a change by its index in the list of changes.
    private final Map<Integer, ByteString> values = new HashMap<>();
    private final Map<ByteString, Integer> waiting = new HashMap<>();

    private long freeBytes;
    private int passed;
    private int wanted;

    /** @param changes newest first, and at least one */
    PreviousValueSearch(List<Change> changes, long maxBytes) {
        this.changes = changes;
        this.freeBytes = maxBytes;
        this.wanted = changes.size();
    }

    @Override
    public boolean visit(BackupRecord record, boolean isCompacted) throws IOException {
        Change change = Change.of(record);
        Integer later = waiting.remove(change.key());
        if (later != null) {
            values.put(later, change.value());
            freeBytes -= change.value().size();
        }
        while (freeBytes < 0 && passed > 1) {
            wanted = --passed;
            waiting.remove(changes.get(passed).key(), passed);
            ByteString dropped = values.remove(passed);
            freeBytes += dropped == null ? 0 : dropped.size();
        }
        if (passed < wanted
                && !isCompacted
                && changes.get(passed).revision() == change.revision()
                && changes.get(passed).sub() == change.sub()) {
            if (change.version() != 1) {
                waiting.put(change.key(), passed);
            }
            passed++;
        }
        return passed < wanted || !waiting.isEmpty();
    }

    /** Returns the number of changes for which the search is complete, which is at least one. */
    int count() {
        return Math.max(1, passed);
    }

    /** Returns an empty value for a new key, and null if the archive lacks the value. */
    @Nullable
    ByteString get(int index) {
        return changes.get(index).version() == 1 ? ByteString.EMPTY : values.get(index);
    }
}
