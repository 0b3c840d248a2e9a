/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.audit;

import dev.nightjar.base.Supervisor;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Queues audit events and writes them in order on its own thread. Thread-safe.
 *
 * <p>An event that does not fit into the queue or cannot be written is dropped, counted, and reported by a line in the
 * log. Denials and failed logins have their own share of the queue, so that they cannot displace other events, and a
 * rate limit, so that they cannot quickly fill the disk or rotate other lines away.
 */
public final class AuditLog implements AutoCloseable {
    /** The capacity of the queue for denials, and again for other events. */
    static final int MAX_QUEUED = 4096;

    static final int DENIAL_BURST = 1000;

    private static final long NANOS_PER_DENIAL = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long DROP_NOTICE_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(2);

    private record Entry(Instant time, AuditEvent event) {}

    /** The counters of one class of events. */
    private static final class Share {
        private final AtomicLong dropped = new AtomicLong();

        /** Guarded by the log's monitor. */
        private int queued;

        /** The drops that the file mentions. Confined to the writer. */
        private long reported;
    }

    private final AuditFile file;
    private final LongSupplier nanoTime;
    private final Thread writer;
    private final Share denials = new Share();
    private final Share others = new Share();

    // Guarded by this.
    private final ArrayDeque<Entry> queue = new ArrayDeque<>();
    private boolean closed;

    /** The time up to which denials have used their rate. */
    private long denialNanos;

    private AuditLog(AuditFile file, LongSupplier nanoTime) {
        this.file = file;
        this.nanoTime = nanoTime;
        this.denialNanos = nanoTime.getAsLong();
        this.writer = Thread.ofPlatform()
                .daemon()
                .name("nightjar-audit-log")
                .uncaughtExceptionHandler(Supervisor.current())
                .unstarted(this::writeUntilClosed);
    }

    /** Opens the file and starts the writer. */
    public static AuditLog open(Path path, AuditFile.Opener opener, LongSupplier nanoTime) throws IOException {
        AuditLog log = new AuditLog(new AuditFile(path, opener), nanoTime);
        log.writer.start();
        return log;
    }

    /** Queues an event with the current time, or drops it. Never waits for the disk. */
    public synchronized void add(AuditEvent event) {
        Share share = shareOf(event);
        if (closed || share.queued == MAX_QUEUED || (event.isRateLimited() && !tryAcquireDenial())) {
            share.dropped.incrementAndGet();
            return;
        }
        share.queued++;
        queue.add(new Entry(Instant.now(), event));
        notifyAll();
    }

    /** Returns the number of events that were dropped since startup. */
    public long dropped() {
        return denials.dropped.get() + others.dropped.get();
    }

    private Share shareOf(AuditEvent event) {
        return event.isRateLimited() ? denials : others;
    }

    private boolean tryAcquireDenial() {
        long now = nanoTime.getAsLong();
        long usedNanos = Math.max(0, denialNanos - now);
        if (usedNanos >= DENIAL_BURST * NANOS_PER_DENIAL) {
            return false;
        }
        denialNanos = now + usedNanos + NANOS_PER_DENIAL;
        return true;
    }

    private void writeUntilClosed() {
        long nextNoticeNanos = nanoTime.getAsLong();
        try {
            while (!isDrained()) {
                Entry entry = poll();
                if (entry != null && !file.write(AuditEvent.encode(entry.time, entry.event.fields()))) {
                    shareOf(entry.event).dropped.incrementAndGet();
                } else if (nanoTime.getAsLong() - nextNoticeNanos >= 0 && reportDrops()) {
                    nextNoticeNanos = nanoTime.getAsLong() + DROP_NOTICE_INTERVAL_NANOS;
                }
            }
            var _ = reportDrops();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            file.close();
        }
    }

    private synchronized boolean isDrained() {
        return closed && queue.isEmpty();
    }

    /** Returns null after a second without events, so that drops are also reported by an idle log. */
    @SuppressWarnings("WaitNotInLoop") // the caller loops
    private synchronized @Nullable Entry poll() throws InterruptedException {
        if (queue.isEmpty() && !closed) {
            wait(1000);
        }
        Entry entry = queue.poll();
        if (entry != null) {
            shareOf(entry.event).queued--;
        }
        return entry;
    }

    /** Returns whether there were unreported drops and their line was written. */
    private boolean reportDrops() {
        long newDenials = denials.dropped.get() - denials.reported;
        long newOthers = others.dropped.get() - others.reported;
        if (newDenials + newOthers == 0) {
            return false;
        }
        Map<String, Object> fields =
                new TreeMap<>(Map.of("action", "Dropped", "denials", newDenials, "others", newOthers));
        if (!file.write(AuditEvent.encode(Instant.now(), fields))) {
            return false;
        }
        denials.reported += newDenials;
        others.reported += newOthers;
        return true;
    }

    /** Writes the queued events, but waits at most two seconds for a stalled disk. */
    @Override
    public void close() {
        synchronized (this) {
            closed = true;
            notifyAll();
        }
        try {
            var _ = writer.join(CLOSE_TIMEOUT);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
