/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.grpc.Status;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Limits the memory that connections, open calls and their requests hold, over all transports and over all ports that
 * share the budget. Thread-safe; an {@link Account} and its reservations belong to the connection's event loop.
 */
public final class RequestBudget {
    /*
     * The budget has four pools, so that one kind of abuse cannot displace the rest: calls and request bytes, each for
     * connections that have authenticated and for those that have not. Every pool applies the same three rules.
     *
     * 1. Fair share. A large consumer may hold no more than is still free, which is half of the pool if it is alone.
     *    Beyond that its new calls or bytes are rejected, and what it already has goes on.
     *
     * 2. Eviction. Many small consumers can fill a pool without breaking rule 1. Rejecting the next arrival would then
     *    hit the innocent, so the pool evicts the reservations with the highest product of size and time without
     *    progress, until an eighth of it is free. Eviction runs on the victim's event loop.
     *
     * 3. Hard limit. Until the victims have let go, the pool may be overdrawn by half. Beyond that only the smallest
     *    consumers are served.
     */

    /** The status of a call that is rejected because too many connections or calls are open. */
    public static final Status TOO_MANY_CALLS = Status.RESOURCE_EXHAUSTED.withDescription("too many open calls");

    /** The status of a call that is rejected or evicted because requests hold too much memory. */
    public static final Status TOO_MANY_BYTES =
            Status.RESOURCE_EXHAUSTED.withDescription("too many unfinished requests");

    /** Estimated memory of one open call in the transport and the service, without its headers. */
    public static final int CALL_BYTES = 2 << 10;

    /** Estimated memory of one parsed header, without its name and value. */
    static final int HEADER_BYTES = 96;

    private static final Logger LOG = LoggerFactory.getLogger(RequestBudget.class);

    /** Hundreds of requests of the default maximum size; a larger heap does not need more of them at a time. */
    private static final long MAX_REQUEST_POOL_BYTES = 512L << 20;

    /** Thousands of TLS connections that have yet to log in. */
    private static final long MAX_UNAUTHENTICATED_CALL_POOL_BYTES = 512L << 20;

    /** A TLS connection with a few dozen calls. */
    private static final long SMALL_CALL_BYTES = 128 << 10;

    /** A few requests of the usual size. */
    private static final long SMALL_REQUEST_BYTES = 16 << 10;

    /** Caps the weight of idle time, or an old idle connection would be evicted before a new huge one. */
    private static final long MAX_IDLE_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** A request up to this size is covered by {@link #CALL_BYTES}. */
    private static final int INLINE_REQUEST_BYTES = 512;

    /** Longer than a request may wait for the log or for a leader by default. */
    private static final long PROCESSING_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** Backoff after a scan that did not find enough victims. */
    private static final long RESCAN_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private static final long LOG_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final LongSupplier nanoTime;
    private final Tier authenticated;
    private final Tier unauthenticated;
    private final LongAdder rejections = new LongAdder();
    private final AtomicLong nextLogNanos;

    private record Tier(Pool calls, Pool requests) {}

    RequestBudget(long heapBytes, long requestBytes, LongSupplier nanoTime) {
        this.nanoTime = nanoTime;
        nextLogNanos = new AtomicLong(nanoTime.getAsLong());
        long calls = heapBytes / 4;
        long requests = Math.min(heapBytes / 4, MAX_REQUEST_POOL_BYTES);
        authenticated = tier("", calls, requests, requestBytes);
        unauthenticated = tier(
                "unauthenticated ",
                Math.min(calls / 4, MAX_UNAUTHENTICATED_CALL_POOL_BYTES),
                requests / 4,
                requestBytes);
    }

    /**
     * Returns a budget derived from the maximum heap size.
     *
     * @param requestBytes memory that the largest permitted request needs; one such request always fits
     */
    public static RequestBudget ofHeap(long requestBytes) {
        return new RequestBudget(Runtime.getRuntime().maxMemory(), requestBytes, System::nanoTime);
    }

    private Tier tier(String name, long callBytes, long requestBytes, long oneRequestBytes) {
        return new Tier(
                new Pool(name + "calls", callBytes, SMALL_CALL_BYTES, SMALL_CALL_BYTES),
                new Pool(
                        name + "requests",
                        Math.max(requestBytes, oneRequestBytes),
                        oneRequestBytes,
                        SMALL_REQUEST_BYTES));
    }

    private List<Pool> pools() {
        return List.of(authenticated.calls, authenticated.requests, unauthenticated.calls, unauthenticated.requests);
    }

    /** Returns the bytes that are reserved now. */
    public long usedBytes() {
        return pools().stream().mapToLong(pool -> pool.usedBytes.get()).sum();
    }

    /** Returns the size of the budget in bytes. */
    public long limitBytes() {
        return pools().stream().mapToLong(pool -> pool.limitBytes).sum();
    }

    /** Returns the number of calls, requests and connections that were rejected or evicted so far. */
    public long rejections() {
        return rejections.sum();
    }

    /**
     * Opens the account of a new connection.
     *
     * @param client identifies the connection in the log
     * @param disconnect closes the connection if it is evicted; runs on {@code loop}
     */
    public Account open(ScheduledExecutorService loop, Object client, Runnable disconnect) {
        return new Account(loop, client, disconnect);
    }

    /** What one connection holds. */
    public final class Account {
        private final ScheduledExecutorService loop;
        private final Object client;
        private final Reservation calls;
        private Tier tier = unauthenticated;
        private long requestBytes;
        private boolean closed;

        private Account(ScheduledExecutorService loop, Object client, Runnable disconnect) {
            this.loop = loop;
            this.client = client;
            calls = new Reservation(this, disconnect);
        }

        boolean isAuthenticated() {
            return tier.equals(authenticated);
        }

        /** Moves the connection to the larger pools; its requests follow when they next change size. */
        public void markAuthenticated() {
            tier = authenticated;
            calls.set(calls.bytes);
        }

        /** Charges memory that the connection already holds; false if it has to be closed. */
        public boolean chargeConnection(long deltaBytes) {
            return closed || calls.resize(calls.bytes + deltaBytes, false);
        }

        /** Charges a new call; false if it has to be rejected. */
        public boolean tryOpenCall(long bytes) {
            return closed || calls.resize(calls.bytes + bytes, true);
        }

        public void closeCall(long bytes) {
            if (!closed) {
                calls.set(calls.bytes - bytes);
                calls.markProgress();
            }
        }

        /** Returns an empty reservation for request bytes. Its owner releases it, even after {@link #close}. */
        public Reservation reserve(Runnable onEvicted) {
            return new Reservation(this, onEvicted);
        }

        /** Releases the connection and its calls. */
        public void close() {
            closed = true;
            calls.release();
        }
    }

    /** Memory that is reserved for one purpose and evicted as a whole. Used on the connection's event loop. */
    public final class Reservation {
        private final Account account;
        private final Runnable onEvicted;
        private @Nullable Pool pool;
        private volatile long bytes;
        private volatile long idleSinceNanos;
        private volatile boolean evicting;

        private Reservation(Account account, Runnable onEvicted) {
            this.account = account;
            this.onEvicted = onEvicted;
        }

        /**
         * Changes the size of the reservation. Shrinking always succeeds.
         *
         * @return false if the budget is exhausted; the size is then unchanged, and the caller has to free the memory
         *     and fail its call with {@link #TOO_MANY_BYTES}
         */
        public boolean tryResize(long newBytes) {
            return resize(newBytes, true);
        }

        /** Notes that a request is complete, so that the memory of the next one does not look stalled. */
        public void markProgress() {
            if (bytes > 0) {
                idleSinceNanos = nanoTime.getAsLong();
            }
        }

        /** Frees the reserved memory. The reservation may be used again. */
        public void release() {
            set(0);
        }

        /**
         * Like {@link #tryResize}, for a complete request that is about to be handed to its service. The request of an
         * authenticated connection is not evicted for some seconds, because failing its call would not undo a write.
         */
        public boolean tryRetain(long requestBytes) {
            if (!tryResize(requestBytes <= INLINE_REQUEST_BYTES ? 0 : requestBytes)) {
                return false;
            }
            if (bytes > 0) {
                idleSinceNanos = nanoTime.getAsLong() + (account.isAuthenticated() ? PROCESSING_NANOS : 0);
            }
            return true;
        }

        /**
         * Releases a {@linkplain #tryRetain retained} request whose call was cancelled. The service may still have it
         * in a queue, so it stays charged for those seconds, or until {@link #release}.
         */
        public void releaseWhenProcessed() {
            long delayNanos = bytes == 0 ? 0 : idleSinceNanos - nanoTime.getAsLong();
            if (delayNanos > 0) {
                var _ = account.loop.schedule(this::release, delayNanos, TimeUnit.NANOSECONDS);
            } else {
                release();
            }
        }

        /**
         * Like {@link #tryResize}, for a complete HTTP response that waits for the client. It counts as one request at
         * most, so that a large profile can still be downloaded.
         */
        boolean tryRetainResponse(int responseBytes) {
            return tryResize(Math.min(responseBytes, currentPool().largeBytes));
        }

        private boolean resize(long newBytes, boolean fairShare) {
            long growth = newBytes - bytes;
            if (growth <= 0) {
                set(newBytes);
                return true;
            }
            Pool target = currentPool();
            long held = isForCalls() ? newBytes : account.requestBytes + growth;
            boolean admitted = target.admits(growth, held, fairShare);
            if (admitted) {
                set(newBytes);
            } else {
                target.recordRejection(account);
            }
            target.evictIfOverdrawn();
            return admitted;
        }

        private boolean isForCalls() {
            return this == account.calls;
        }

        private Pool currentPool() {
            return isForCalls() ? account.tier.calls : account.tier.requests;
        }

        private void set(long newBytes) {
            long oldBytes = bytes;
            Pool from = pool;
            Pool to = newBytes == 0 ? null : currentPool();
            bytes = newBytes;
            pool = to;
            if (!isForCalls()) {
                account.requestBytes += newBytes - oldBytes;
            }
            if (to != null && to == from) {
                to.usedBytes.addAndGet(newBytes - oldBytes);
                return;
            }
            if (from != null) {
                from.reservations.remove(this);
                from.usedBytes.addAndGet(-oldBytes);
            }
            if (to != null) {
                markProgress();
                to.usedBytes.addAndGet(newBytes);
                to.reservations.add(this);
            }
        }
    }

    /** A reservation as a scan saw it. */
    private record Candidate(Reservation reservation, long bytes, long idleSinceNanos) {
        double score(long nowNanos) {
            return (double) bytes * Math.min(nowNanos - idleSinceNanos, MAX_IDLE_NANOS);
        }
    }

    private final class Pool {
        private final String name;
        private final long limitBytes;

        /** A connection that holds no more than this is exempt from the fair share. */
        private final long largeBytes;

        /** A connection that holds no more than this is exempt from the hard limit. */
        private final long smallBytes;

        private final Set<Reservation> reservations = ConcurrentHashMap.newKeySet();
        private final AtomicLong usedBytes = new AtomicLong();

        /** Held by victims whose event loop has yet to evict them. */
        private final AtomicLong evictingBytes = new AtomicLong();

        private final AtomicBoolean scanning = new AtomicBoolean();
        private volatile long nextScanNanos = nanoTime.getAsLong();

        Pool(String name, long limitBytes, long largeBytes, long smallBytes) {
            this.name = name;
            this.limitBytes = limitBytes;
            this.largeBytes = largeBytes;
            this.smallBytes = smallBytes;
        }

        boolean admits(long growth, long heldByConnection, boolean fairShare) {
            long free = limitBytes - usedBytes.get() - growth;
            if (fairShare && heldByConnection > Math.max(free, largeBytes)) {
                return false;
            }
            return heldByConnection <= smallBytes || free >= -limitBytes / 2;
        }

        void evictIfOverdrawn() {
            if (usedBytes.get() - evictingBytes.get() <= limitBytes) {
                return;
            }
            long now = nanoTime.getAsLong();
            if (now - nextScanNanos >= 0 && scanning.compareAndSet(false, true)) {
                try {
                    evictVictims(now);
                } finally {
                    scanning.set(false);
                }
            }
        }

        private void evictVictims(long now) {
            List<Candidate> candidates = new ArrayList<>();
            for (Reservation reservation : reservations) {
                var candidate = new Candidate(reservation, reservation.bytes, reservation.idleSinceNanos);
                if (!reservation.evicting && candidate.score(now) > 0) {
                    candidates.add(candidate);
                }
            }
            long excess = usedBytes.get() - evictingBytes.get() - (limitBytes - limitBytes / 8);
            if (candidates.stream().mapToLong(Candidate::bytes).sum() < excess) {
                nextScanNanos =
                        now + RESCAN_NANOS; // requests being processed fill the pool, and will end by themselves
                return;
            }
            candidates.sort(Comparator.comparingDouble(candidate -> -candidate.score(now)));
            for (Iterator<Candidate> victims = candidates.iterator(); excess > 0; ) {
                Candidate victim = victims.next();
                excess -= victim.bytes;
                victim.reservation.evicting = true;
                evictingBytes.addAndGet(victim.bytes);
                victim.reservation.account.loop.execute(() -> evict(victim));
            }
        }

        /** Runs on the victim's event loop, and spares a victim that has made progress since the scan. */
        private void evict(Candidate victim) {
            Reservation reservation = victim.reservation;
            try {
                if (reservation.pool == this && reservation.idleSinceNanos == victim.idleSinceNanos) {
                    recordRejection(reservation.account);
                    reservation.onEvicted.run();
                }
            } finally {
                evictingBytes.addAndGet(-victim.bytes);
                reservation.evicting = false;
            }
        }

        void recordRejection(Account account) {
            rejections.increment();
            long now = nanoTime.getAsLong();
            long next = nextLogNanos.get();
            if (now - next >= 0 && nextLogNanos.compareAndSet(next, now + LOG_INTERVAL_NANOS)) {
                LOG.atWarn()
                        .addKeyValue("client", account.client.toString())
                        .addKeyValue("pool", name)
                        .addKeyValue("used-bytes", usedBytes.get())
                        .addKeyValue("limit-bytes", limitBytes)
                        .addKeyValue("rejections-total", rejections.sum())
                        .log("request memory budget exhausted; rejecting the largest consumers");
            }
        }
    }
}
