/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import dev.nightjar.proto.v1.StandbyStatus;
import java.util.ArrayDeque;
import java.util.Queue;

/** What the leader has heard of the source's revision, from which it derives the lag. Thread-safe. */
final class SourceProgress {

    /** Further samples are dropped. The only effect is that a lag of many minutes is temporarily understated. */
    private static final int MAX_SAMPLES = 1024;

    private record Sample(long revision, long millis) {}

    /** The samples whose revision the standby had not reached when the last sample was recorded, oldest first. */
    private final Queue<Sample> ahead = new ArrayDeque<>();

    private Sample last = new Sample(0, 0);

    synchronized void record(long sourceRevision, long ownRevision, long millis) {
        last = new Sample(sourceRevision, millis);
        ahead.removeIf(sample -> sample.revision <= ownRevision);
        if (sourceRevision > ownRevision && ahead.size() < MAX_SAMPLES) {
            ahead.add(last);
        }
    }

    /** Adds the last contact with the source to a status, unless the status already has a later contact. */
    synchronized void addContact(StandbyStatus.Builder status) {
        if (last.millis > status.getContactTimeMs()) {
            status.setSourceRevision(last.revision).setContactTimeMs(last.millis);
        }
    }

    /** Returns for how long the source has been known to be ahead of a revision. */
    synchronized long lagMillis(long ownRevision, long nowMillis) {
        return ahead.stream()
                .filter(sample -> sample.revision > ownRevision)
                .mapToLong(sample -> Math.max(0, nowMillis - sample.millis))
                .findFirst()
                .orElse(0);
    }
}
