/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import dev.nightjar.state.snapshot.BackupRecord;
import java.time.Instant;

/**
 * The point to restore.
 *
 * @param revision selects the state right after the command that created it; 0 for a time
 * @param millis selects the state before the first change with this time or a later one
 */
public record RestoreTarget(long revision, long millis) {
    public static final RestoreTarget LATEST = new RestoreTarget(0, Long.MAX_VALUE);

    public static RestoreTarget ofRevision(long revision) {
        return new RestoreTarget(revision, Long.MAX_VALUE);
    }

    public static RestoreTarget ofTime(Instant time) {
        return new RestoreTarget(0, time.toEpochMilli());
    }

    /** Returns whether an upload holds only changes from before this point. */
    public boolean isAfter(Upload upload) {
        return revision == 0 ? upload.millis() < millis : upload.revision() < revision;
    }

    /** @param current the revision before the record */
    boolean excludes(BackupRecord record, long current) {
        return revision == 0
                ? record.stamp().millis() >= millis
                : record.revision() > revision || (current == revision && record.revision() != revision);
    }

    @Override
    public String toString() {
        return revision != 0
                ? "revision " + revision
                : millis == Long.MAX_VALUE ? "its latest point" : Upload.formatTime(millis);
    }
}
