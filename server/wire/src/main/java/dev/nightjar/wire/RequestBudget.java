/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.grpc.Status;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Limits the inbound memory held by connections, open calls and their requests, across all transports and ports that
 * share the budget. Outbound memory is limited by the {@link ResponsePool}.
 *
 * <p>Thread-safe. An {@link Account} and its reservations are confined to the connection's event loop.
 */
public final class RequestBudget {
    /*
     * The budget has four pools, so that one kind of abuse cannot displace other traffic: calls and request bytes, each
     * for authenticated and for unauthenticated connections. Every pool applies the same three rules.
     *
     * 1. Fair share. A large consumer may hold no more than is still free, which is half of the pool if it is alone.
     * Beyond that its new calls or bytes are rejected; existing ones are unaffected.
     *
     * 2. Eviction. Many small consumers can fill a pool without breaking rule 1. Rejecting the next arrival would
     * penalize well-behaved clients, so the pool evicts the reservations with the highest product of size and time
     * without progress, until an eighth of it is free. Eviction runs on the victim's event loop.
     *
     * 3. Hard limit. Until the victims have released their memory, the pool may be overdrawn: by an eighth for calls,
     * and by half for requests, which are larger. Beyond that only the smallest consumers are admitted.
     */

    /** The status of a call that is rejected because too many connections or calls are open. */
    public static final Status TOO_MANY_CALLS = Status.RESOURCE_EXHAUSTED.withDescription("too many open calls");

    /** The status of a call that is rejected or evicted because requests hold too much memory. */
    public static final Status TOO_MANY_BYTES =
            Status.RESOURCE_EXHAUSTED.withDescription("too many unfinished requests");

    /** Estimated memory of one open call in the transport and the service, without its headers. */
    public static final int CALL_BYTES = 2 << 10;

    /** Estimated memory of one parsed header, without its name and value. */
    public static final int HEADER_BYTES = 96;

    private static final Logger LOG = LoggerFactory.getLogger(RequestBudget.class);

    /** Enough for a TLS connection with a few dozen calls. */
    private static final long SMALL_CALL_BYTES = 128 << 10;

    /** Enough for a few requests of typical size. */
    private static final long SMALL_REQUEST_BYTES = 16 << 10;

    /** Caps the weight of idle time; otherwise a small idle connection would be evicted before a huge new one. */
    private static final long MAX_IDLE_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** A request up to this size is covered by {@link #CALL_BYTES}. */
    private static final int INLINE_REQUEST_BYTES = 512;

    /** How long a delivered request is assumed to be in use; exceeds the default request timeout. */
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

    /**
     * The sizes of the pools for one kind of connection, including their overdrafts.
     *
     * @param oneRequestBytes memory that the largest permitted request needs; one such request always fits
     */
    public record Limits(long callBytes, long requestBytes, long oneRequestBytes) {}

    public RequestBudget(Limits authenticated, Limits unauthenticated, LongSupplier nanoTime) {
        this.nanoTime = nanoTime;
        nextLogNanos = new AtomicLong(nanoTime.getAsLong());
        this.authenticated = tier("", authenticated);
        this.unauthenticated = tier("unauthenticated ", unauthenticated);
    }

    /** Returns a budget that only counts. */
    public static RequestBudget unlimited() {
        var limits = new Limits(Long.MAX_VALUE / 4, Long.MAX_VALUE / 4, Integer.MAX_VALUE);
        return new RequestBudget(limits, limits, System::nanoTime);
    }

    private Tier tier(String name, Limits limits) {
        return new Tier(
                new Pool(
                        name + "calls", limits.callBytes / 9 * 8, limits.callBytes, SMALL_CALL_BYTES, SMALL_CALL_BYTES),
                new Pool(
                        name + "requests",
                        Math.max(limits.requestBytes / 3 * 2, limits.oneRequestBytes),
                        Math.max(limits.requestBytes, limits.oneRequestBytes),
                        limits.oneRequestBytes,
                        SMALL_REQUEST_BYTES));
    }

    private List<Pool> pools() {
        return List.of(authenticated.calls, authenticated.requests, unauthenticated.calls, unauthenticated.requests);
    }

    /** Returns the number of bytes currently reserved. */
    public long usedBytes() {
        return pools().stream().mapToLong(pool -> pool.usedBytes.get()).sum();
    }

    /** Returns the size of the budget in bytes, including the overdrafts. */
    public long limitBytes() {
        return pools().stream().mapToLong(pool -> pool.hardLimitBytes).sum();
    }

    /** Returns the number of calls, requests and connections that were rejected or evicted so far. */
    public long rejections() {
        return rejections.sum();
    }

    /**
     * Opens the account of a new connection.
     *
     * @param client identifies the connection in the log
     * @param disconnect closes the connection if it is evicted; runs on {@code eventLoop}
     */
    public Account open(ScheduledExecutorService eventLoop, Object client, Runnable disconnect) {
        return new Account(eventLoop, client, disconnect);
    }

    /** The connections of one user on one host that have calls, or those that have none. */
    public record Holder(Object host, String user, boolean idle) {}

    /** The memory charged to one connection. */
    public final class Account {
        private final ScheduledExecutorService eventLoop;
        private final Object client;
        private final Reservation calls;
        private final AtomicInteger openCalls = new AtomicInteger();
        private volatile Tier tier = unauthenticated;
        private volatile long activeNanos = nanoTime.getAsLong();
        private volatile String user = "";
        private long requestBytes;
        private boolean closed;

        private Account(ScheduledExecutorService eventLoop, Object client, Runnable disconnect) {
            this.eventLoop = eventLoop;
            this.client = client;
            calls = new Reservation(this, disconnect);
        }

        /** Thread-safe. */
        public Holder holder() {
            return new Holder(
                    client instanceof InetSocketAddress inet ? inet.getAddress() : "", user, openCalls.get() == 0);
        }

        /** Returns when the latest call or request message arrived. Thread-safe. */
        public long activeNanos() {
            return activeNanos;
        }

        /** Thread-safe. */
        public boolean isAuthenticated() {
            return tier.equals(authenticated);
        }

        /** Moves the connection to the larger pools; its requests follow when they next change size. */
        public void markAuthenticated(String user) {
            this.user = user;
            tier = authenticated;
            calls.set(calls.bytes);
        }

        /** Charges memory that the connection already holds. Returns false if the connection must be closed. */
        public boolean chargeConnection(long deltaBytes) {
            return closed || calls.resize(calls.bytes + deltaBytes, false);
        }

        /** Charges a new call. Returns false if the call must be rejected. */
        public boolean tryOpenCall(long bytes) {
            if (!closed && !calls.resize(calls.bytes + bytes, true)) {
                return false;
            }
            openCalls.incrementAndGet();
            activeNanos = nanoTime.getAsLong();
            return true;
        }

        public void closeCall(long bytes) {
            openCalls.decrementAndGet();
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

    /** Memory that is reserved for one purpose and evicted as a whole. Confined to the connection's event loop. */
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

        /** Records that a request is complete, so that the next one does not appear stalled. */
        public void markProgress() {
            if (bytes > 0) {
                idleSinceNanos = nanoTime.getAsLong();
            }
        }

        /** Ends the exemption of a {@linkplain #tryRetain retained} request. */
        public void markWaiting() {
            idleSinceNanos = nanoTime.getAsLong() - MAX_IDLE_NANOS; // goes before requests that are still arriving
            currentPool().evictIfOverdrawn();
        }

        /** Frees the reserved memory. The reservation may be used again. */
        public void release() {
            set(0);
        }

        /**
         * Like {@link #tryResize}, for a complete request that is about to be delivered to its service. On an
         * authenticated connection the request is exempt from eviction for ten seconds, because failing its call would
         * not undo a write.
         */
        public boolean tryRetain(long requestBytes) {
            if (!tryResize(requestBytes <= INLINE_REQUEST_BYTES ? 0 : requestBytes)) {
                return false;
            }
            long now = nanoTime.getAsLong();
            account.activeNanos = now;
            if (bytes > 0) {
                idleSinceNanos = now + (account.isAuthenticated() ? PROCESSING_NANOS : 0);
            }
            return true;
        }

        /**
         * Releases a {@linkplain #tryRetain retained} request whose call was cancelled. The service may still have it
         * queued, so it stays charged until its exemption expires or {@link #release} is called.
         */
        public void releaseWhenProcessed() {
            long delayNanos = bytes == 0 ? 0 : idleSinceNanos - nanoTime.getAsLong();
            if (delayNanos > 0) {
                var _ = account.eventLoop.schedule(this::release, delayNanos, TimeUnit.NANOSECONDS);
            } else {
                release();
            }
        }

        /**
         * Like {@link #tryResize}, for a complete HTTP response that the client has not read yet. The charge is capped
         * at the maximum size of one request, so that a large profile can still be downloaded.
         */
        public boolean tryRetainResponse(int responseBytes) {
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
            Pool oldPool = pool;
            Pool newPool = newBytes == 0 ? null : currentPool();
            bytes = newBytes;
            pool = newPool;
            if (!isForCalls()) {
                account.requestBytes += newBytes - oldBytes;
            }
            if (newPool != null && newPool == oldPool) {
                newPool.usedBytes.addAndGet(newBytes - oldBytes);
                return;
            }
            if (oldPool != null) {
                oldPool.reservations.remove(this);
                oldPool.usedBytes.addAndGet(-oldBytes);
            }
            if (newPool != null) {
                markProgress();
                newPool.usedBytes.addAndGet(newBytes);
                newPool.reservations.add(this);
            }
        }
    }

    /** A snapshot of a reservation, taken by an eviction scan. */
    private record Candidate(Reservation reservation, Holder holder, long bytes, long idleSinceNanos) {
        double score(long nowNanos) {
            return (double) bytes * Math.min(nowNanos - idleSinceNanos, MAX_IDLE_NANOS);
        }
    }

    private final class Pool {
        private final String name;
        private final long limitBytes;
        private final long hardLimitBytes;

        /** A connection that holds no more than this is exempt from the fair share. */
        private final long largeBytes;

        /** A connection that holds no more than this is exempt from the hard limit. */
        private final long smallBytes;

        private final Set<Reservation> reservations = ConcurrentHashMap.newKeySet();
        private final AtomicLong usedBytes = new AtomicLong();

        /** The bytes held by victims whose event loop has yet to evict them. */
        private final AtomicLong evictingBytes = new AtomicLong();

        private final AtomicBoolean scanning = new AtomicBoolean();
        private volatile long nextScanNanos = nanoTime.getAsLong();

        Pool(String name, long limitBytes, long hardLimitBytes, long largeBytes, long smallBytes) {
            this.name = name;
            this.limitBytes = limitBytes;
            this.hardLimitBytes = hardLimitBytes;
            this.largeBytes = largeBytes;
            this.smallBytes = smallBytes;
        }

        boolean admits(long growth, long heldByConnection, boolean fairShare) {
            long free = limitBytes - usedBytes.get() - growth;
            if (fairShare && heldByConnection > Math.max(free, largeBytes)) {
                return false;
            }
            // A connection that overdraws the pool leaves half of what it holds for smaller ones.
            long overdraftBytes = Math.max(0, hardLimitBytes - limitBytes - heldByConnection / 2);
            return heldByConnection <= smallBytes || free >= -overdraftBytes;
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
                var candidate = new Candidate(
                        reservation, reservation.account.holder(), reservation.bytes, reservation.idleSinceNanos);
                if (!reservation.evicting && candidate.score(now) > 0) {
                    candidates.add(candidate);
                }
            }
            long excess = usedBytes.get() - evictingBytes.get() - (limitBytes - limitBytes / 8);
            if (candidates.stream().mapToLong(Candidate::bytes).sum() < excess) {
                nextScanNanos = now + RESCAN_NANOS; // the pool is full of requests in progress, which will complete
                return;
            }
            // Otherwise a quiet watch would go before each of a thousand newer connections of one client.
            Map<Holder, Long> totals = new HashMap<>();
            candidates.forEach(candidate -> totals.merge(candidate.holder, candidate.bytes, Long::sum));
            candidates.sort(Comparator.comparingDouble(
                    candidate -> -candidate.score(now) * totals.getOrDefault(candidate.holder, 0L)));
            for (Iterator<Candidate> victims = candidates.iterator(); excess > 0; ) {
                Candidate victim = victims.next();
                excess -= victim.bytes;
                victim.reservation.evicting = true;
                evictingBytes.addAndGet(victim.bytes);
                victim.reservation.account.eventLoop.execute(() -> evict(victim));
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
