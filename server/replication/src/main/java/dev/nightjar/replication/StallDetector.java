/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.consensus.Activity;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.List;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Detects activities that are blocked: they stay in one step and use almost no CPU time. A long computation, such as a
 * large delete, is not a stall. Time is counted in samples, so neither is a pause of the whole process. Not
 * thread-safe.
 */
final class StallDetector {
    /**
     * A thread that runs for less than one twentieth of the time is blocked. Retrying on a full disk stays below that.
     */
    private static final int MIN_CPU_SHARE_DIVISOR = 20;

    private final List<Tracker> trackers;
    private final long intervalNanos;
    private final int samplesToStall;
    private final ToLongFunction<Thread> cpuNanos;
    private int samplesUntilFast;

    /**
     * @param activities ordered so that a cause precedes the activities that wait for it
     * @param interval the delay between calls of {@link #sample}
     * @param samplesToStall how many consecutive samples must find an activity blocked
     * @param cpuNanos returns the CPU time of a thread
     */
    StallDetector(List<Activity> activities, Duration interval, int samplesToStall, ToLongFunction<Thread> cpuNanos) {
        this.trackers = activities.stream().map(Tracker::new).toList();
        this.intervalNanos = interval.toNanos();
        this.samplesToStall = samplesToStall;
        this.cpuNanos = cpuNanos;
    }

    /** Returns the CPU time of a thread, or a constant if the JVM does not measure it. */
    static long cpuNanos(Thread thread) {
        var threads = ManagementFactory.getThreadMXBean();
        return threads.isThreadCpuTimeSupported() ? threads.getThreadCpuTime(thread.threadId()) : -1;
    }

    /** Takes a sample and returns the name of a stalled activity, or null if there is none. */
    @Nullable
    String sample() {
        samplesUntilFast = Math.max(0, samplesUntilFast - 1);
        String stalled = null;
        for (Tracker tracker : trackers) {
            int blocked = tracker.sample();
            if (blocked >= samplesToStall / 2) {
                samplesUntilFast = samplesToStall;
            }
            if (blocked >= samplesToStall && stalled == null) {
                stalled = tracker.activity.name();
            }
        }
        return stalled;
    }

    /**
     * Returns whether an activity was recently blocked for half as long as a stall. A slow member is not accepted as a
     * successor, which keeps leadership from circling among members whose disks are about equally slow.
     */
    boolean isSlow() {
        return samplesUntilFast > 0;
    }

    private final class Tracker {
        private final Activity activity;
        private Activity.@Nullable Step step;
        private long startCpuNanos;
        private int blockedSamples;

        Tracker(Activity activity) {
            this.activity = activity;
        }

        int sample() {
            Activity.Step current = activity.step();
            if (current == null || !current.equals(step)) {
                step = current;
                blockedSamples = 0;
                return 0;
            }
            blockedSamples++;
            if (blockedSamples == 1) {
                startCpuNanos = cpuNanos.applyAsLong(current.thread());
            } else if (blockedSamples >= samplesToStall / 2) {
                long usedNanos = cpuNanos.applyAsLong(current.thread()) - startCpuNanos;
                if (usedNanos > blockedSamples * intervalNanos / MIN_CPU_SHARE_DIVISOR) {
                    blockedSamples = 0;
                }
            }
            return blockedSamples;
        }
    }
}
