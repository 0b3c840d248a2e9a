/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Measures the age of backed-up changes without the wall clock. Immutable.
 *
 * <p>Each {@linkplain ClusterRecord record} in the archive refers to an earlier record, and stores how long the
 * uploader had known the earlier record, measured by its monotonic clock. The sum along this chain is never above the
 * real age, however many uploaders have run at once. Time in which no uploader ran is not counted.
 *
 * @param last the newest record of this member's lineage; null if there is none
 * @param sinceNanos when this member first knew that record
 */
record ArchiveClock(@Nullable ClusterRecord last, long sinceNanos) {

    /** Continues from a record that was listed or written, unless a newer one is known. */
    ArchiveClock after(ClusterRecord record, long nowNanos) {
        return last == null || record.index() > last.index() ? new ArchiveClock(record, nowNanos) : this;
    }

    long elapsedMillis(long nowNanos) {
        return last == null ? 0 : TimeUnit.NANOSECONDS.toMillis(nowNanos - sinceNanos);
    }

    /**
     * Returns the highest Raft index that was applied at least a duration ago, or -1 if none is known.
     *
     * @param records the records of this member's lineage
     */
    long indexOfAge(List<ClusterRecord> records, Duration age, long nowNanos) {
        Map<Integer, ClusterRecord> byId = new HashMap<>();
        records.forEach(record -> byId.put(record.id(), record));
        long ageMillis = elapsedMillis(nowNanos);
        for (ClusterRecord record = last; record != null; record = byId.remove(record.previousId())) {
            if (ageMillis >= age.toMillis()) {
                return record.index();
            }
            ageMillis += record.elapsedMillis();
        }
        return -1;
    }
}
