/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli;

import java.io.PrintStream;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A progress bar with rate and remaining time in the status line of a {@link Terminal}. On any other stream it prints
 * nothing. Thread-safe.
 *
 * <pre>{@code
 * Saving [==========              ]  45%  138.4 MB  52.1 MB/s  0:04 left
 * }</pre>
 */
public final class ProgressBar implements AutoCloseable {

    private static final int WIDTH = 24;
    private static final long REDRAW_NANOS = Duration.ofMillis(100).toNanos();
    private static final double NANOS_PER_SECOND = 1e9;
    private static final List<String> BYTE_UNITS = List.of("B", "kB", "MB", "GB", "TB");

    private final @Nullable Terminal terminal;
    private final String label;
    private final LongSupplier nanoTime;
    private final long startNanos;

    // All guarded by this.
    private long totalBytes;
    private long done;
    private long drawnNanos;

    ProgressBar(PrintStream err, String label, LongSupplier nanoTime) {
        this.terminal = err instanceof Terminal stream ? stream : null;
        this.label = label;
        this.nanoTime = nanoTime;
        this.startNanos = nanoTime.getAsLong();
    }

    /** Shows a bar for processing {@code totalBytes} bytes; 0 if the total is not known yet. */
    public static ProgressBar ofBytes(PrintStream err, String label, long totalBytes) {
        ProgressBar bar = new ProgressBar(err, label, System::nanoTime);
        bar.setTotalBytes(totalBytes);
        bar.draw();
        return bar;
    }

    public synchronized void setTotalBytes(long bytes) {
        totalBytes = bytes;
    }

    /** Adds bytes. Redraws the bar at most ten times per second, and when it becomes full. */
    public void add(long amount) {
        if (terminal == null) {
            return;
        }
        synchronized (this) {
            boolean completes = done < totalBytes && done + amount >= totalBytes;
            done += amount;
            if (completes || nanoTime.getAsLong() - drawnNanos >= REDRAW_NANOS) {
                draw();
            }
        }
    }

    /** Runs an action that prints whole lines, which then appear above the bar. */
    public synchronized void printAbove(Runnable print) {
        erase();
        print.run();
        draw();
    }

    private synchronized void draw() {
        if (terminal == null) {
            return;
        }
        drawnNanos = nanoTime.getAsLong();
        double seconds = (drawnNanos - startNanos) / NANOS_PER_SECOND;
        double fraction = totalBytes <= 0 ? 0 : Math.min(1, (double) done / totalBytes);
        int filled = (int) (fraction * WIDTH);
        String line = String.format(
                Locale.ROOT, "%s [%s%s] %3d%%", label, "=".repeat(filled), " ".repeat(WIDTH - filled), (int)
                        (100 * fraction));
        // The first few bytes would extrapolate to hours.
        boolean canEstimate = fraction >= 0.01 ? seconds > 0 : fraction > 0 && seconds >= 1;
        if (done > 0 && canEstimate) {
            long left = (long) Math.ceil(seconds * (1 - fraction) / fraction);
            line += String.format(
                    Locale.ROOT,
                    "  %s  %s/s  %d:%02d left",
                    format((double) done),
                    format(done / seconds),
                    left / 60,
                    left % 60);
        }
        terminal.showStatus(line);
    }

    private static String format(double amount) {
        int unit = Math.clamp((long) Math.log10(amount) / 3, 0, BYTE_UNITS.size() - 1);
        return String.format(Locale.ROOT, "%.1f %s", amount / Math.pow(1000, unit), BYTE_UNITS.get(unit));
    }

    private void erase() {
        if (terminal != null) {
            terminal.clearStatus();
        }
    }

    /** Erases the bar. */
    @Override
    public synchronized void close() {
        erase();
    }
}
