/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import dev.nightjar.proto.v1.BackupStatus;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/** How far the backup has come, as the threads of an {@link Uploader} and its peers see it. Thread-safe. */
final class Progress {
    private @Nullable Position position;
    private long restorableRevision;

    /** The time of the oldest change after the position; 0 if there is none. */
    private long pendingMillis;

    /** Since when no chain is known to reach the position; 0 if one does. */
    private long brokenMillis;

    /** The last index that was skipped, which only a new base can make up for. */
    private long skippedIndex;

    /**
     * Where the next delta starts.
     *
     * @param index the end of the last upload
     * @param checkedIndex at least {@code index}; the entries between them change nothing that is backed up
     * @param digest the history digest, which is the same at both indexes; 0 if it is not known
     */
    record Position(long history, long index, long revision, long checkedIndex, int digest) {}

    Progress(long nowMillis) {
        brokenMillis = nowMillis;
    }

    /** Returns null until the archive has been listed, or a peer has reported its position. */
    synchronized @Nullable Position position() {
        return position;
    }

    synchronized void advance(Position next) {
        if (position == null
                || next.checkedIndex > position.checkedIndex
                || (next.checkedIndex == position.checkedIndex && next.index > position.index)) {
            position = next;
            pendingMillis = 0;
        }
        if (brokenMillis == 0) {
            restorableRevision = Math.max(restorableRevision, position.revision); // a base may be ahead
        }
    }

    /**
     * Records that an upload is needed after a position. Does nothing if that position is no longer the current one.
     * The earliest of the given times is kept until the position advances.
     */
    synchronized void markPending(Position after, long millis) {
        if (after.equals(position)) {
            pendingMillis = pendingMillis == 0 ? millis : Math.min(pendingMillis, millis);
        }
    }

    /** Returns the earliest time that was marked since the position has advanced. */
    synchronized long pendingMillis() {
        return pendingMillis == 0 ? Long.MAX_VALUE : pendingMillis;
    }

    /** Continues at a later position, because the store no longer has the changes before it. */
    synchronized void skip(Position next, long nowMillis) {
        markBroken(pendingMillis == 0 ? nowMillis : pendingMillis);
        skippedIndex = next.index;
        advance(next);
    }

    private void markBroken(long millis) {
        brokenMillis = brokenMillis == 0 ? millis : brokenMillis;
    }

    /**
     * Takes the result of a listing, and returns whether the newest chain is unbroken.
     *
     * @param end where that chain ends; null if there is none
     * @param expectedIndex the position before the listing
     */
    synchronized boolean onListed(@Nullable Upload end, long expectedIndex, long nowMillis) {
        if (end != null && end.to() >= Math.max(expectedIndex, skippedIndex)) {
            brokenMillis = 0;
            restorableRevision = Math.max(end.revision(), position == null ? 0 : position.revision);
        } else {
            markBroken(nowMillis);
            restorableRevision = end == null ? 0 : end.revision();
        }
        return brokenMillis == 0;
    }

    synchronized boolean isBroken() {
        return brokenMillis != 0;
    }

    synchronized boolean isBackedUp(long index) {
        return brokenMillis == 0 && position != null && position.checkedIndex >= index;
    }

    /** Takes over the progress of the uploader. Its lag counts until this member has listed the archive itself. */
    synchronized void follow(BackupStatus uploader, long nowMillis) {
        if (uploader.getHistory() != 0) {
            advance(new Position(
                    uploader.getHistory(),
                    uploader.getUploadedIndex(),
                    uploader.getUploadedRevision(),
                    uploader.getCheckedIndex(),
                    uploader.getUploadedDigest()));
        }
        restorableRevision = uploader.getRevision();
        pendingMillis = 0;
        brokenMillis = uploader.getLagMs() == 0 ? 0 : nowMillis - uploader.getLagMs();
    }

    synchronized BackupStatus.Builder status(long nowMillis) {
        long lagMillis = LongStream.of(pendingMillis, brokenMillis)
                .filter(millis -> millis != 0)
                .map(millis -> Math.max(1, nowMillis - millis))
                .max()
                .orElse(0);
        BackupStatus.Builder status =
                BackupStatus.newBuilder().setRevision(restorableRevision).setLagMs(lagMillis);
        return position == null
                ? status
                : status.setHistory(position.history)
                        .setUploadedIndex(position.index)
                        .setUploadedRevision(position.revision)
                        .setCheckedIndex(position.checkedIndex)
                        .setUploadedDigest(position.digest);
    }
}
