/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import dev.nightjar.formats.snapshot.BackupRecord;
import java.io.IOException;
import java.time.Instant;

/**
 * The point to restore.
 *
 * @param revision selects the state right after the command that created it; 0 for a time
 * @param millis selects the state before the first change with this time or a later one
 * @param nowMillis the time of the restore
 */
public record RestoreTarget(long revision, long millis, long nowMillis) {

    public static final RestoreTarget LATEST = ofRevision(0);

    public static RestoreTarget ofRevision(long revision) {
        return new RestoreTarget(revision, Long.MAX_VALUE, Long.MAX_VALUE);
    }

    public static RestoreTarget ofTime(Instant time, Instant now) {
        return new RestoreTarget(0, time.toEpochMilli(), now.toEpochMilli());
    }

    boolean isTime() {
        return millis != Long.MAX_VALUE;
    }

    /**
     * Returns whether the time of a change is later than both this target and the time of the restore, which means that
     * the server's clock was ahead.
     */
    boolean isInFuture(long changeMillis) {
        return UploadPolicy.isBehind(Math.max(millis, nowMillis), changeMillis);
    }

    IOException ambiguous(String evidence) {
        return new IOException("the time " + this + " is ambiguous, because a clock was wrong: " + evidence
                + ". Find the change with 'nightjar backup log', and pass a revision to --at");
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
