/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.memory;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.grpc.Status;
import io.netty.channel.EventLoop;
import java.net.SocketAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The memory and the file descriptors from which all clients and all uses borrow, across the ports that share the pool.
 * Each connection has a {@link ConnectionAccount}, and each call a {@link CallAccount}. Thread-safe.
 */
@SuppressWarnings("EnumOrdinal") // as indexes of arrays in memory
public final class ResourcePool {
    /*
     * 1. Admission. The AdmissionPolicy decides how much a caller may take.
     *
     * 2. Backpressure. Callers that can wait are queued, and woken when the resource is released. A woken caller retries
     * its reservation, because the amount that it needs may have changed.
     *
     * 3. Eviction. While there are waiters, or essential calls exceed their share, the Evictor looks for holders that
     * stall or hog. If there are none, a waiter for a long-lived use is refused, and the others go on waiting.
     */

    /** The status of a call that is rejected because too many connections or calls are open. */
    public static final Status TOO_MANY_CALLS = Status.RESOURCE_EXHAUSTED.withDescription("too many open calls");

    /** The status of a call that is rejected or evicted because requests hold too much memory. */
    public static final Status TOO_MANY_BYTES =
            Status.RESOURCE_EXHAUSTED.withDescription("too many unfinished requests");

    /** The status of a call that is evicted for its responses. etcd clients resume their watches after this code. */
    public static final Status UNREAD_RESPONSES = Status.UNAVAILABLE.withDescription("too many unread responses");

    private static final Logger LOG = LoggerFactory.getLogger(ResourcePool.class);

    private static final int USES = Use.values().length;
    static final int COUNTERS = Resource.values().length * USES;

    /** Clients are hashed to counters, which therefore need no life cycle. Those that collide have one fair share. */
    private static final int CLIENT_BITS = 10;

    private static final int GOLDEN_RATIO = 0x9e3779b9;

    private static final long TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** The tick interval during an overdraft, which grows until the next tick. */
    private static final long URGENT_TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    /** A tick visits every connection. It is followed by a pause of at least this many times its duration. */
    private static final int TICK_DELAY_FACTOR = 10;

    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long REJECTION_LOG_NANOS = TimeUnit.MINUTES.toNanos(1);
    private static final long EVICTION_LOG_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** What the waiters of one queue wait for. */
    record Need(Client client, Resource resource, Use use, Priority priority) {
        @Override
        public boolean equals(@Nullable Object other) {
            return other instanceof Need need
                    && client.equals(need.client)
                    && resource == need.resource
                    && use == need.use
                    && priority == need.priority;
        }

        /** Avoids the identity hashes of enums, so that the order of the queues is reproducible. */
        @Override
        public int hashCode() {
            return (31 * client.hashCode() + counter(resource, use)) * 31 + priority.ordinal();
        }
    }

    /** Told on its event loop that it is worth asking again, or that it is refused. */
    interface Waiter {
        void onWoken(boolean refused);
    }

    private record Wait(long amount, Waiter waiter) {}

    private static final class WaitQueue {
        final LinkedHashMap<Reservation, Wait> waits = new LinkedHashMap<>();
        long servedNanos;
        boolean newestNext = true;
    }

    /** What a client holds, in bytes of memory. */
    public record ClientUsage(Client client, int connections, Map<Use, Long> byUse) {
        public long bytes(Use... uses) {
            return Stream.of(uses).mapToLong(use -> byUse.getOrDefault(use, 0L)).sum();
        }
    }

    private final LongSupplier nanoTime;
    private final AdmissionPolicy policy;
    private final AtomicLongArray limits = new AtomicLongArray(Resource.values().length);
    private final AtomicLongArray used = new AtomicLongArray(COUNTERS);
    private final AtomicLong readBytes = new AtomicLong();
    private final long[] serverUsed = new long[COUNTERS];
    private final AtomicLongArray clientUsed = new AtomicLongArray(COUNTERS << CLIENT_BITS);
    private final AtomicLongArray rejections = new AtomicLongArray(USES);
    private final AtomicLongArray evictions = new AtomicLongArray(USES);
    private final AtomicLongArray nextEvictionLogNanos = new AtomicLongArray(USES);
    private final AtomicLong nextRejectionLogNanos;
    private final AtomicLong openedAccounts = new AtomicLong();
    private final AtomicBoolean wakeScheduled = new AtomicBoolean();
    private final AtomicBoolean tickScheduled = new AtomicBoolean();
    private final Set<Reservation> evictable = ConcurrentHashMap.newKeySet();
    private final Set<ConnectionAccount> accounts = ConcurrentHashMap.newKeySet();

    /** Changed only under the pool's lock. */
    private final Map<Need, WaitQueue> queues = new ConcurrentHashMap<>();

    /** The connections that have exceeded their client's share since the last tick. */
    private final Map<Need, ConnectionAccount> overdrafts = new ConcurrentHashMap<>();

    private volatile long minTickDelayNanos;

    /**
     * Creates a pool with any number of descriptors.
     *
     * @param maxResponseBytes caps the part of the off-heap memory that responses take
     */
    public ResourcePool(long heapBytes, long offHeapBytes, long maxResponseBytes, LongSupplier nanoTime) {
        this.policy = new AdmissionPolicy(maxResponseBytes);
        this.nanoTime = nanoTime;
        setLimit(Resource.HEAP, heapBytes);
        setLimit(Resource.OFF_HEAP, offHeapBytes);
        setLimit(Resource.DESCRIPTORS, Integer.MAX_VALUE);
        long now = nanoTime.getAsLong();
        nextRejectionLogNanos = new AtomicLong(now);
        for (int use = 0; use < USES; use++) {
            nextEvictionLogNanos.set(use, now);
        }
    }

    /** Returns a pool that only counts. */
    public static ResourcePool unlimited() {
        return new ResourcePool(Long.MAX_VALUE / 4, Long.MAX_VALUE / 4, Long.MAX_VALUE, System::nanoTime);
    }

    public void setLimit(Resource resource, long limit) {
        limits.set(resource.ordinal(), limit);
    }

    /** Opens the account of a connection, which must be {@linkplain ConnectionAccount#start started}. */
    public ConnectionAccount open(SocketAddress address) {
        long sequence = openedAccounts.incrementAndGet();
        return new ConnectionAccount(this, address, sequence, (int) sequence * GOLDEN_RATIO);
    }

    // ---- Usage

    public long limit(Resource resource) {
        return limits.get(resource.ordinal());
    }

    public long used(Resource resource, Use use) {
        return used.get(counter(resource, use))
                + (resource == Resource.HEAP && use == Use.CACHES ? unreservedReadBytes() : 0);
    }

    public long used(Resource resource) {
        long sum = resource == Resource.HEAP ? unreservedReadBytes() : 0;
        for (int i = resource.ordinal() * USES, end = i + USES; i < end; i++) {
            sum += used.get(i);
        }
        return sum;
    }

    /** Returns the number of calls and connections that were rejected so far for lack of this use. */
    public long rejections(Use use) {
        return rejections.get(use.ordinal());
    }

    public long evictions(Use use) {
        return evictions.get(use.ordinal());
    }

    /** Returns the clients with open connections that hold the most memory, largest first. */
    public List<ClientUsage> largestClients(int limit) {
        Map<Client, List<ConnectionAccount>> byClient = new HashMap<>();
        accounts.forEach(account ->
                byClient.computeIfAbsent(account.client, _ -> new ArrayList<>()).add(account));
        List<ClientUsage> usages = new ArrayList<>();
        byClient.forEach((client, connections) -> {
            Map<Use, Long> bytes = new EnumMap<>(Use.class);
            for (Use use : Use.values()) {
                connections.forEach(account -> bytes.merge(use, account.bytes(use), Long::sum));
            }
            usages.add(new ClientUsage(client, connections.size(), bytes));
        });
        return usages.stream()
                .sorted(Comparator.comparingLong(usage -> -usage.bytes(Use.values())))
                .limit(limit)
                .toList();
    }

    // ---- What the server holds itself

    /** Sets what the server itself holds for a use, regardless of any limit. Called by one thread. */
    public void setServerUse(Resource resource, Use use, long amount) {
        int counter = counter(resource, use);
        used.addAndGet(counter, amount - serverUsed[counter]);
        serverUsed[counter] = amount;
    }

    /**
     * Returns the counter of the heap bytes held by store reads on all threads. The amount that exceeds the
     * reservations for {@link Use#CURSORS} counts as {@link Use#CACHES}.
     */
    public AtomicLong readBytes() {
        return readBytes;
    }

    /** Returns the limit of {@link #readBytes}: what calls have reserved for it, and half of the rest of the heap. */
    public long readLimit() {
        return used(Resource.HEAP, Use.CURSORS) + Math.max(0, free(Resource.HEAP) + unreservedReadBytes()) / 2;
    }

    /** Returns the most that one call can reserve for its cursor. */
    long maxCursorBytes() {
        return limit(Resource.HEAP) / 4;
    }

    /** Returns the {@link #readLimit} of a call that has the pool to itself. */
    public long maxReadBytes() {
        return maxCursorBytes() + (limit(Resource.HEAP) - maxCursorBytes()) / 2;
    }

    private long unreservedReadBytes() {
        return Math.max(0, readBytes.get() - used.get(counter(Resource.HEAP, Use.CURSORS)));
    }

    /** Returns the limit on the sum of the long-lived uses. */
    public long longLivedLimit(Resource resource) {
        return AdmissionPolicy.longLivedLimit(usage(resource));
    }

    /** Returns the size to which {@link Use#STATE} may grow. */
    public long stateLimit(Resource resource) {
        return AdmissionPolicy.stateLimit(usage(resource));
    }

    /** Evicts connections and streams if {@link Use#STATE} has grown so much that it needs their memory. */
    public void evictForState(Resource resource) {
        long needed = AdmissionPolicy.neededByState(usage(resource));
        if (needed > 0) {
            new Evictor(this, evictable, accounts, nanoTime()).evictForState(resource, needed);
        }
    }

    /** Counts a write that is rejected because {@link Use#STATE} is at its limit. */
    public void onStateRejected() {
        rejections.incrementAndGet(Use.STATE.ordinal());
    }

    /** Returns the memory that all but the essential calls may still take; negative if they hold more. */
    public long free(Resource resource) {
        return AdmissionPolicy.free(usage(resource), Priority.UNRESERVED);
    }

    // ---- Shares

    long nanoTime() {
        return nanoTime.getAsLong();
    }

    static int counter(Resource resource, Use use) {
        return resource.ordinal() * USES + use.ordinal();
    }

    static int slotOf(Client client) {
        return (client.hashCode() * GOLDEN_RATIO) >>> (Integer.SIZE - CLIENT_BITS);
    }

    long unit(Resource resource) {
        return usage(resource).unit();
    }

    private AdmissionPolicy.Usage usage(Resource resource) {
        return new AdmissionPolicy.Usage(
                resource,
                limit(resource),
                used(resource),
                used(resource, Use.CONNECTIONS) + used(resource, Use.STREAMS) + used(resource, Use.STATE),
                used(resource, Use.RESPONSES),
                used(Resource.DESCRIPTORS, Use.NEW_CONNECTIONS));
    }

    long responseLimit(Resource resource) {
        return policy.responseLimit(usage(resource));
    }

    /**
     * Returns how much must be available before an amount is granted. A response needs at most what is left for a client
     * when another one has its whole share of large messages, which changes while the response waits.
     */
    long required(Resource resource, Use use, long amount) {
        return use == Use.RESPONSES ? Math.min(amount, responseLimit(resource) / 4) : amount;
    }

    /** Returns what counts against a client's fair share. New connections have one share together. */
    long held(int slot, Resource resource, Use use) {
        return use == Use.NEW_CONNECTIONS
                ? used(resource, use)
                : clientUsed.get(slot * COUNTERS + counter(resource, use));
    }

    /** Returns how much a connection's client may add; negative if it holds too much. */
    long available(ConnectionAccount account, Resource resource, Use use, Priority priority) {
        return policy.available(usage(resource), account.client, use, priority, held(account.slot, resource, use));
    }

    /** Returns whether a waiter may exceed the available amount, because no other holder could release any. */
    boolean isAlone(Resource resource, Use use) {
        return (use == Use.REQUESTS || use == Use.CURSORS) && used(resource, use) == 0;
    }

    void add(Resource resource, Use use, int slot, long delta) {
        used.addAndGet(counter(resource, use), delta);
        if (!use.longLived && use != Use.NEW_CONNECTIONS) {
            clientUsed.addAndGet(slot * COUNTERS + counter(resource, use), delta);
        }
    }

    void setEvictable(Reservation reservation, boolean value) {
        var _ = value ? evictable.add(reservation) : evictable.remove(reservation);
    }

    void setOpen(ConnectionAccount account, boolean open) {
        var _ = open ? accounts.add(account) : accounts.remove(account);
    }

    // ---- Waiting

    /** Makes a reservation wait for an amount, instead of what it has waited for before. */
    synchronized void enqueue(Reservation reservation, Need need, long amount, Waiter waiter) {
        dequeue(reservation);
        WaitQueue queue = queues.computeIfAbsent(need, _ -> new WaitQueue());
        if (queue.waits.isEmpty()) {
            queue.servedNanos = nanoTime();
        }
        queue.waits.put(reservation, new Wait(amount, waiter));
        reservation.waitingFor = need;
        scheduleTick(reservation.account.loop(), TICK_NANOS);
    }

    synchronized void dequeue(Reservation reservation) {
        Need need = reservation.waitingFor;
        if (need != null) {
            reservation.onDequeued();
            reservation.waitingFor = null;
            WaitQueue queue = Objects.requireNonNull(queues.get(need));
            queue.waits.remove(reservation);
            if (queue.waits.isEmpty()) {
                queues.remove(need);
            }
        }
    }

    boolean hasWaiters(Need need) {
        return !queues.isEmpty() && queues.containsKey(need);
    }

    void onReleased(EventLoop loop) {
        if (!queues.isEmpty() && wakeScheduled.compareAndSet(false, true)) {
            execute(loop, this::wakeWaiters);
        }
    }

    /** Alternates between the oldest and the newest waiter, so that a backlog does not starve new calls. */
    private synchronized void wakeWaiters() {
        wakeScheduled.set(false);
        queues.forEach((need, queue) -> {
            long available = available(queue.waits.firstEntry().getKey().account, need);
            boolean alone = isAlone(need.resource, need.use);
            while (!queue.waits.isEmpty()) {
                var next = queue.newestNext ? queue.waits.lastEntry() : queue.waits.firstEntry();
                queue.newestNext = !queue.newestNext;
                available -= required(need, next.getValue());
                if (available < 0 && !alone) {
                    break;
                }
                alone = false;
                queue.servedNanos = nanoTime();
                wake(next.getKey(), next.getValue(), false);
            }
        });
    }

    private long available(ConnectionAccount account, Need need) {
        return available(account, need.resource, need.use, need.priority);
    }

    private long required(Need need, Wait wait) {
        return required(need.resource, need.use, wait.amount);
    }

    @GuardedBy("this")
    private void wake(Reservation reservation, Wait wait, boolean refused) {
        dequeue(reservation);
        execute(reservation.account.loop(), () -> wait.waiter.onWoken(refused));
    }

    static void execute(EventLoop loop, Runnable task) {
        if (!loop.isShuttingDown()) {
            loop.execute(task);
        }
    }

    // ---- Eviction

    /** Records that an essential call has taken more than its client's share. */
    void onOverdraft(ConnectionAccount account, Resource resource, Use use) {
        overdrafts.putIfAbsent(new Need(account.client, resource, use, Priority.UNRESERVED), account);
        scheduleTick(account.loop(), URGENT_TICK_NANOS);
    }

    private void scheduleTick(EventLoop loop, long delayNanos) {
        if (!loop.isShuttingDown() && tickScheduled.compareAndSet(false, true)) {
            long nanos = Math.max(delayNanos, minTickDelayNanos);
            var _ = loop.schedule(() -> execute(loop, () -> tick(loop)), nanos, TimeUnit.NANOSECONDS);
        }
    }

    /** Runs periodically during a shortage. */
    private void tick(EventLoop loop) {
        long start = nanoTime();
        wakeWaiters(); // those woken before may have left the resource unused
        Evictor evictor = new Evictor(this, evictable, accounts, start);
        for (Evictor.Demand demand : takeDemands(start)) {
            if (!evictor.evictFor(demand) && demand.need().use.longLived) {
                refuse(demand.need());
            }
        }
        minTickDelayNanos = TICK_DELAY_FACTOR * (nanoTime() - start);
        tickScheduled.set(false);
        if (!queues.isEmpty() || !overdrafts.isEmpty()) {
            scheduleTick(loop, overdrafts.isEmpty() ? TICK_NANOS : URGENT_TICK_NANOS);
        }
    }

    private synchronized List<Evictor.Demand> takeDemands(long nowNanos) {
        List<Evictor.Demand> demands = new ArrayList<>();
        queues.forEach((need, queue) -> {
            if (!need.priority.isPatient() || nowNanos - queue.servedNanos >= PATIENCE_NANOS) {
                long wanted = queue.waits.values().stream()
                        .mapToLong(wait -> required(need, wait))
                        .sum();
                // Only the ends of a queue are woken, so one of them must fit however small the waiters between are.
                long next = Math.min(
                        required(need, queue.waits.firstEntry().getValue()),
                        required(need, queue.waits.lastEntry().getValue()));
                long target = Math.max(next, toFree(need, wanted));
                queue.waits.entrySet().stream()
                        .map(entry -> {
                            ConnectionAccount account = entry.getKey().account;
                            long amount = required(need, entry.getValue());
                            long missing = Math.max(amount, target) - available(account, need);
                            return new Evictor.Demand(need, account, amount, missing);
                        })
                        .min(Comparator.comparingLong(Evictor.Demand::connectionFootprint))
                        .ifPresent(demands::add);
            }
        });
        for (Need need : List.copyOf(overdrafts.keySet())) {
            ConnectionAccount account = Objects.requireNonNull(overdrafts.remove(need));
            demands.add(new Evictor.Demand(need, account, 0, unit(need.resource) / 4 - available(account, need)));
        }
        return demands;
    }

    /** Returns how much to free at a time for waiters that want this much together. */
    private long toFree(Need need, long wanted) {
        if (need.priority == Priority.ACCEPT) { // it stands for the connections in the kernel's backlog
            return Math.max(wanted, Math.min(256 * wanted, used(need.resource, need.use) / 2));
        }
        return Math.min(wanted, (need.use == Use.RESPONSES ? responseLimit(need.resource) : limit(need.resource)) / 4);
    }

    private synchronized void refuse(Need need) {
        WaitQueue queue = queues.get(need);
        if (queue != null) {
            new LinkedHashMap<>(queue.waits).forEach((reservation, wait) -> wake(reservation, wait, true));
        }
    }

    void onRejected(ConnectionAccount account, Resource resource, Use use) {
        rejections.incrementAndGet(use.ordinal());
        long now = nanoTime();
        long next = nextRejectionLogNanos.get();
        if (now - next >= 0 && nextRejectionLogNanos.compareAndSet(next, now + REJECTION_LOG_NANOS)) {
            log(account, resource, use, account.footprint(resource, use), "resource limit reached; rejecting new work");
        }
    }

    void onEvicted(Reservation victim, Use use, long amount) {
        evictions.incrementAndGet(use.ordinal());
        long now = nanoTime();
        long next = nextEvictionLogNanos.get(use.ordinal());
        if (now - next >= 0 && nextEvictionLogNanos.compareAndSet(use.ordinal(), next, now + EVICTION_LOG_NANOS)) {
            log(
                    victim.account,
                    victim.resource,
                    use,
                    amount,
                    "resource limit reached; evicting a client that is stalled or uses too much of the resource");
        }
    }

    private void log(ConnectionAccount account, Resource resource, Use use, long held, String message) {
        LOG.atWarn()
                .addKeyValue("client", account.address.toString())
                .addKeyValue("user", account.client.user())
                .addKeyValue("resource", resource.label())
                .addKeyValue("use", use.label())
                .addKeyValue("held", held)
                .addKeyValue("used", used(resource))
                .addKeyValue("limit", limit(resource))
                .log(message);
    }
}
