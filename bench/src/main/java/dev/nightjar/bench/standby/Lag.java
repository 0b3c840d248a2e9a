/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.standby;

import dev.nightjar.bench.load.Check;
import java.util.HashMap;
import java.util.Map;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.Recorder;

/**
 * Records the time from the acknowledgement of each revision until its only event arrives, or 0 if the event is first.
 * Thread-safe.
 */
final class Lag {
    private final Recorder nanos = new Recorder(3);

    /** For each revision of which only the acknowledgement or only the event has arrived, the time of that arrival. */
    private final Map<Long, Long> unmatched = new HashMap<>();

    synchronized void acknowledged(long revision, long nowNanos) {
        if (unmatched.remove(revision) == null) {
            unmatched.put(revision, nowNanos);
        } else {
            nanos.recordValue(0);
        }
    }

    synchronized void received(long revision, long nowNanos) {
        Long acknowledgedNanos = unmatched.remove(revision);
        if (acknowledgedNanos == null) {
            unmatched.put(revision, nowNanos);
        } else {
            nanos.recordValue(Math.max(0, nowNanos - acknowledgedNanos));
        }
    }

    /** Returns the lags in nanoseconds since the previous call. No write or event may be in flight. */
    synchronized Histogram drain() {
        Check.equal("number of revisions without an event or an acknowledgement", 0, unmatched.size());
        return nanos.getIntervalHistogram();
    }
}
