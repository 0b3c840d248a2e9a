/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.mirror;

import dev.nightjar.cli.Terminal;
import dev.nightjar.ctl.command.Console;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * The output of a mirror. Standard error gets messages and the status: a live line on a terminal, periodic lines
 * otherwise. Standard output gets only what etcdctl prints, the number of writes so far, every 30 seconds. Thread-safe.
 */
final class MirrorStatus implements AutoCloseable {

    private static final Duration REFRESH_INTERVAL = Duration.ofMillis(500);
    private static final Duration TOTAL_INTERVAL = Duration.ofSeconds(30);

    private final Console console;
    private final Duration lineInterval;

    /** Two threads, so that an unresponsive source does not delay the output. */
    private final ScheduledExecutorService timer = Executors.newScheduledThreadPool(
            2, Thread.ofPlatform().name("mirror-status").daemon().factory());

    // All guarded by this.
    private final Set<String> logged = new HashSet<>();
    private long writes;
    private long revision;
    private long previousSample; // of the source's revision; 0 if unknown
    private long latestSample;
    private boolean copying;
    private long copiedKeys;
    private long totalKeys;
    private String failure = "";
    private boolean closed;

    /**
     * Creates a status that, unless it is on a terminal, prints a line every {@code lineInterval}; none if that is
     * zero.
     */
    MirrorStatus(Console console, Duration lineInterval) {
        this.console = console;
        this.lineInterval = lineInterval;
    }

    /**
     * Starts the periodic output.
     *
     * @param sourceRevision reads the source's revision; may block or throw {@link ClusterException}
     */
    void start(LongSupplier sourceRevision) {
        sample(sourceRevision);
        schedule(() -> sample(sourceRevision), REFRESH_INTERVAL);
        schedule(this::printTotal, TOTAL_INTERVAL);
        Duration interval = console.err() instanceof Terminal ? REFRESH_INTERVAL : lineInterval;
        if (interval.isPositive()) {
            schedule(this::printStatus, interval);
        }
    }

    private void schedule(Runnable task, Duration interval) {
        var _ = timer.scheduleWithFixedDelay(task, interval.toNanos(), interval.toNanos(), TimeUnit.NANOSECONDS);
    }

    private void sample(LongSupplier sourceRevision) {
        try {
            addSample(sourceRevision.getAsLong());
        } catch (ClusterException e) {
            addSample(0); // the mirror's own calls report the cause
        }
    }

    private synchronized void addSample(long sample) {
        previousSample = latestSample == 0 || sample == 0 ? sample : latestSample;
        latestSample = sample;
    }

    synchronized void startCopy(long copiedRevision, long keys, boolean initial) {
        log((initial ? "Copying " : "Comparing ") + keys + " key(s) at revision " + copiedRevision + ".");
        revision = copiedRevision;
        copying = true;
        copiedKeys = 0;
        totalKeys = keys;
        failure = "";
    }

    synchronized void addCopiedKey() {
        copiedKeys++;
    }

    synchronized void startWatch(long mirroredRevision) {
        log("Mirroring changes after revision " + mirroredRevision + ".");
        revision = mirroredRevision;
        copying = false;
        failure = "";
    }

    synchronized void setRevision(long mirroredRevision) {
        revision = mirroredRevision;
    }

    synchronized void addWrites(int count) {
        writes += count;
    }

    /** Reports a failure that is being retried, unless it repeats the previous one. */
    synchronized void setFailure(String message) {
        if (!message.equals(failure)) {
            log("Warning: " + message + ". Reconnecting.");
        }
        failure = message;
    }

    /** Prints a line to standard error. */
    synchronized void log(String message) {
        clearLiveLine();
        console.err().print(message + "\n");
    }

    /** Like {@link #log}, but only the first time. The message must be a constant. */
    synchronized void logOnce(String message) {
        if (logged.add(message)) {
            log(message);
        }
    }

    private synchronized void printStatus() {
        if (closed || revision == 0) {
            return;
        }
        // The mirror learns only periodically of revisions outside its range. Against the latest sample they would be
        // lag.
        String lag =
                previousSample == 0 ? "lag unknown" : "lag " + Math.max(0, previousSample - revision) + " revisions";
        String line =
                (copying ? "copied " + copiedKeys + " of " + totalKeys + " keys" : "mirrored revision " + revision)
                        + ", " + lag + ", " + writes + " writes" + (failure.isEmpty() ? "" : ", reconnecting");
        if (console.err() instanceof Terminal terminal) {
            terminal.showStatus(line);
        } else {
            log(line);
        }
    }

    private synchronized void printTotal() {
        if (!closed) {
            clearLiveLine();
            console.out().print(writes + "\n");
            console.out().flush();
        }
    }

    private void clearLiveLine() {
        if (console.err() instanceof Terminal terminal) {
            terminal.clearStatus();
        }
    }

    @Override
    public synchronized void close() {
        closed = true;
        timer.shutdownNow();
        clearLiveLine();
    }
}
