/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.admission;

import dev.nightjar.base.LogRateLimiter;
import dev.nightjar.mvcc.read.Retention;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Evicts the readers that keep too much garbage from being reclaimed. Thread-safe.
 *
 * <p>The history that a reader retains includes that of all later readers, so a limit for each also limits the total.
 * Deleted files are limited in total, and their largest holders give way. Time alone evicts nobody, because etcd lets a
 * client pause for as long as it likes.
 */
public final class RetentionLimiter {
    private static final Logger LOG = LoggerFactory.getLogger(RetentionLimiter.class);

    private final Set<TrackedRead> reads = ConcurrentHashMap.newKeySet();
    private final LogRateLimiter logLimiter = new LogRateLimiter(System::nanoTime);

    /** Names a reader in the log. */
    public record Client(String address, String user, String rpc) {}

    /** The registration of an open read. Confined to the read's event loop. */
    public interface Registration {
        /** Logs the reader and makes it release what it retains, unless the registration is closed. */
        void evict();

        /** Marks a response that its client cannot resume. Such a response may retain more bytes of deleted files. */
        void markNotResumable();

        /** Ends the registration. Idempotent. */
        void close();
    }

    /**
     * Tracks a read until it is evicted or the registration is closed.
     *
     * @param retention must be thread-safe
     * @param onEvicted ends or restarts the read, on the event loop
     */
    public Registration register(
            Executor eventLoop, Supplier<Client> client, Supplier<Retention> retention, Runnable onEvicted) {
        TrackedRead read = new TrackedRead(eventLoop, client, retention, onEvicted);
        reads.add(read);
        return read;
    }

    /**
     * Evicts the readers above a limit.
     *
     * @param maxResponseBytes the limit on the deleted files that all readers retain, including the responses that
     *     cannot be resumed
     * @param deletedBytes the size of all deleted files that are still on disk, across all readers
     */
    void enforce(Retention limit, long maxResponseBytes, long deletedBytes) {
        evictAbove(limit, reads.stream().filter(read -> read.resumable).toList(), deletedBytes);
        evictAbove(new Retention(limit.historyBytes(), maxResponseBytes), reads, deletedBytes);
    }

    /**
     * Evicts the readers of replaced indexes if these indexes use more than half as much memory as remains free.
     *
     * @param heldBytes how much of one kind of memory the replaced indexes use
     * @return how much of {@code heldBytes} to charge; the excess is about to be freed, and must not make other
     *     requests wait
     */
    public long limitReplacedIndexes(long heldBytes, long freeBytes) {
        long limitBytes = Math.max(0, freeBytes / 2);
        if (heldBytes > limitBytes) {
            for (TrackedRead read : reads) {
                if (read.retention.get().indexBytes() > 0) {
                    read.eventLoop.execute(read::evict);
                }
            }
        }
        return Math.min(heldBytes, limitBytes);
    }

    private static void evictAbove(Retention limit, Collection<TrackedRead> reads, long deletedBytes) {
        Map<TrackedRead, Retention> holders = new HashMap<>();
        long heldBytes = 0;
        long largestBytes = 0;
        for (TrackedRead read : reads) {
            Retention retained = read.retention.get();
            if (!retained.equals(Retention.NONE)) {
                holders.put(read, retained);
                heldBytes += retained.deletedBytes();
                largestBytes = Math.max(largestBytes, retained.deletedBytes());
            }
        }
        // Holders of similar amounts probably share their files, so evicting only one would free nothing.
        long maxDeletedBytes =
                Math.min(heldBytes, deletedBytes) > limit.deletedBytes() ? largestBytes / 2 : Long.MAX_VALUE;
        holders.forEach((read, retained) -> {
            if (retained.historyBytes() > limit.historyBytes() || retained.deletedBytes() > maxDeletedBytes) {
                read.eventLoop.execute(read::evict);
            }
        });
    }

    private final class TrackedRead implements Registration {
        private final Executor eventLoop;
        private final Supplier<Client> client;
        private final Supplier<Retention> retention;
        private final Runnable onEvicted;
        private volatile boolean resumable = true;

        TrackedRead(Executor eventLoop, Supplier<Client> client, Supplier<Retention> retention, Runnable onEvicted) {
            this.eventLoop = eventLoop;
            this.client = client;
            this.retention = retention;
            this.onEvicted = onEvicted;
        }

        @Override
        public void evict() {
            if (!reads.remove(this)) {
                return;
            }
            Client reader = client.get();
            if (logLimiter.tryAcquire(reader.toString())) {
                Retention retained = retention.get();
                LOG.atWarn()
                        .addKeyValue("client", reader.address())
                        .addKeyValue("user", reader.user())
                        .addKeyValue("rpc", reader.rpc())
                        .addKeyValue("history-bytes", retained.historyBytes())
                        .addKeyValue("deleted-file-bytes", retained.deletedBytes())
                        .addKeyValue("replaced-index-bytes", retained.indexBytes())
                        .log("evicting a slow client whose open read prevents compacted data from being freed");
            }
            onEvicted.run();
        }

        @Override
        public void markNotResumable() {
            resumable = false;
        }

        @Override
        public void close() {
            reads.remove(this);
        }
    }
}
