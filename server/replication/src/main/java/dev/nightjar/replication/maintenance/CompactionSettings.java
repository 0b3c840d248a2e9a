/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.maintenance;

import dev.nightjar.base.Throttle;
import java.time.Duration;
import java.util.Locale;

/**
 * Settings for compaction and the segment merges that follow it.
 *
 * @param mode {@code --auto-compaction-mode}
 * @param retention {@code --auto-compaction-retention} in nanoseconds or revisions, depending on the mode; 0 disables
 *     automatic compaction
 * @param batchLimit {@code --compaction-batch-limit}, the records dropped per batch; 0 or less selects 1000
 * @param sleepInterval {@code --compaction-sleep-interval}, the minimum delay between batches; raised to 1 ms
 * @param maxThrottleDelay the longest delay that the {@link Throttle} imposes while clients write
 */
public record CompactionSettings(
        Mode mode, long retention, long batchLimit, Duration sleepInterval, Duration maxThrottleDelay) {
    private static final long DEFAULT_BATCH_LIMIT = 1000;
    private static final Duration MIN_SLEEP_INTERVAL = Duration.ofMillis(1);

    /** How {@code retention} is measured. */
    public enum Mode {
        PERIODIC,
        REVISION;

        String text() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    public CompactionSettings {
        batchLimit = batchLimit <= 0 ? DEFAULT_BATCH_LIMIT : batchLimit;
        sleepInterval = sleepInterval.compareTo(MIN_SLEEP_INTERVAL) < 0 ? MIN_SLEEP_INTERVAL : sleepInterval;
    }
}
