/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.grpc.Status;
import io.netty.channel.EventLoop;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.Comparator;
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
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Limits the memory of responses from before they are built until their clients have read them, across all transports
 * and ports that share the pool. Each call has an {@link Account}. Thread-safe.
 */
public final class ResponsePool {
    /*
     * Flow control does not bound memory, because a response is serialized before flow control sees it. Calls therefore
     * ask the pool first. It applies three rules, so that a shortage costs the client that causes it.
     *
     * 1. Fair share. A client, which is a user on a host, must leave free a multiple of what it holds. The multiple
     * depends on the Priority, so a client first loses its read-ahead, and its small responses last.
     *
     * 2. Backpressure. A call that gets no memory waits, and is woken when some is released. It is not granted anything
     * but asks again, because it may have nothing to send by then.
     *
     * 3. Eviction. If calls keep waiting, the largest accounts whose clients have stopped reading are evicted. A call
     * never evicts a client that holds less than its own.
     */

    /** The status of an evicted call. etcd clients resume their watches after this code. */
    public static final Status EVICTED = Status.UNAVAILABLE.withDescription("too many unread responses");

    /** A response up to this size needs no reservation, because it costs no more than its call. */
    public static final int EXEMPT_BYTES = RequestBudget.CALL_BYTES;

    /** A response up to this size has the highest priority. */
    public static final int SMALL_BYTES = 64 << 10;

    /** The chunk size while memory is low. It is also what a client must read in order not to count as stalled. */
    public static final int MIN_CHUNK_BYTES = 16 << 10;

    /** Memory counts as low if less than this is left for read-ahead. */
    private static final long LOW_BYTES = 1 << 20;

    /** Lets about a hundred slow readers fill their stream queues, however large the pool is. */
    private static final long MAX_READ_AHEAD_BYTES = 128L << 20;

    /** Clients are hashed to counters, which therefore need no life cycle. Those that collide have one share. */
    private static final int CLIENT_BITS = 12;

    private static final int GOLDEN_RATIO = 0x9e3779b9;

    private static final long TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long SECOND_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final Logger LOG = LoggerFactory.getLogger(ResponsePool.class);

    /** What memory is needed for, and how much of the pool a single client can take for it. */
    private enum Priority {
        /** A small response that has been built without a reservation, and fails otherwise: 8/9. */
        UNRESERVED(0.125),
        /** Watch events, and the start of a response: 4/5. */
        SMALL(0.25),
        /** The next chunk of a long transfer: 2/3. */
        CHUNK(0.5),
        /** A large message that cannot be divided: 1/2. */
        LARGE(1),
        /** Large chunks and long queues, which only add throughput and are never waited for: 1/4. */
        READ_AHEAD(3);

        final double freePerHeldByte;

        Priority(double freePerHeldByte) {
            this.freePerHeldByte = freePerHeldByte;
        }

        /** A slow reader opens its window in large steps, and looks stalled for seconds in between. */
        long stallNanos() {
            return this == SMALL ? SECOND_NANOS : 10 * SECOND_NANOS;
        }
    }

    /** The transport of a call. Called on its event loop. */
    public interface Owner {
        /** Called after the account was denied memory, when it is worth asking again. */
        void onMemoryAvailable();

        /** Ends the call with {@link #EVICTED} and discards what it has queued. */
        void evict();

        /** Returns whether the client accepts no data, although none is queued. */
        default boolean isBlocked() {
            return false;
        }

        /** Returns whether its stream rather waits for memory than have others evicted after a short stall. */
        default boolean isPatient() {
            return false;
        }
    }

    private record QueueKey(int client, Priority priority) {}

    /** The waiting accounts of one client and priority, with the bytes that each needs. */
    private static final class WaitQueue {
        final LinkedHashMap<Account, Long> accounts = new LinkedHashMap<>();
        long servedNanos;
        boolean newestNext = true;
    }

    private final long limitBytes;
    private final LongSupplier nanoTime;
    private final AtomicLong usedBytes = new AtomicLong();
    private final AtomicLongArray clientBytes = new AtomicLongArray(1 << CLIENT_BITS);
    private final AtomicLong evictions = new AtomicLong();
    private final AtomicLong nextLogNanos;
    private final AtomicBoolean wakeScheduled = new AtomicBoolean();
    private final AtomicBoolean tickScheduled = new AtomicBoolean();

    /** The accounts that have ever held more than {@link #EXEMPT_BYTES}, until they are closed and empty. */
    private final Set<Account> holders = ConcurrentHashMap.newKeySet();

    /** Changed only under the pool's lock. The {@link RequestBudget} bounds the number of calls in it. */
    private final Map<QueueKey, WaitQueue> queues = new ConcurrentHashMap<>();

    public ResponsePool(long limitBytes) {
        this(limitBytes, System::nanoTime);
    }

    ResponsePool(long limitBytes, LongSupplier nanoTime) {
        this.limitBytes = limitBytes;
        this.nanoTime = nanoTime;
        nextLogNanos = new AtomicLong(nanoTime.getAsLong());
    }

    /** Opens the account of a call, which must be closed. */
    public Account open(EventLoop loop, SocketAddress address, Owner owner) {
        return new Account(loop, address, owner, null);
    }

    public long limitBytes() {
        return limitBytes;
    }

    public long usedBytes() {
        return usedBytes.get();
    }

    /** Returns the number of calls that were evicted so far. */
    public long evictions() {
        return evictions.get();
    }

    /** Returns how much a client may add; negative if it holds too much. */
    private long available(int client, Priority priority) {
        double factor = priority.freePerHeldByte;
        return (long) ((limitBytes - usedBytes.get() - factor * clientBytes.get(client)) / (1 + factor));
    }

    /** Caps the charge of a call, so that a client can get a message of any size, one at a time. */
    private long charge(long bytes) {
        return bytes <= EXEMPT_BYTES ? 0 : Math.min(bytes, limitBytes / 3);
    }

    /** Caps a request at what is left for a client when another one has its whole share of large messages. */
    private long required(long bytes) {
        return Math.min(bytes, limitBytes / 4);
    }

    // ---- Waiting

    private synchronized void enqueue(Account account, QueueKey key, long bytes) {
        dequeue(account);
        WaitQueue queue = queues.computeIfAbsent(key, _ -> new WaitQueue());
        if (queue.accounts.isEmpty()) {
            queue.servedNanos = nanoTime.getAsLong();
        }
        queue.accounts.put(account, bytes);
        account.waitingIn = key;
        scheduleTick(account.loop);
    }

    private synchronized void dequeue(Account account) {
        QueueKey key = account.waitingIn;
        if (key != null) {
            account.primary.progressIfDrained(); // the wait was not the client's fault
            account.waitingIn = null;
            WaitQueue queue = Objects.requireNonNull(queues.get(key));
            queue.accounts.remove(account);
            if (queue.accounts.isEmpty()) {
                queues.remove(key);
            }
        }
    }

    /** Takes from both ends in turn, so that a new call need not wait for the end of a flood. */
    private synchronized void wakeWaiters() {
        wakeScheduled.set(false);
        queues.forEach((key, queue) -> {
            long available = available(key.client, key.priority);
            while (!queue.accounts.isEmpty()) {
                var next = queue.newestNext ? queue.accounts.lastEntry() : queue.accounts.firstEntry();
                queue.newestNext = !queue.newestNext;
                available -= next.getValue();
                if (available < 0) {
                    break;
                }
                queue.servedNanos = nanoTime.getAsLong();
                dequeue(next.getKey());
                execute(next.getKey().loop, next.getKey().owner::onMemoryAvailable);
            }
        });
    }

    private static void execute(EventLoop loop, Runnable task) {
        if (!loop.isShuttingDown()) {
            loop.execute(task);
        }
    }

    // ---- Eviction

    private void scheduleTick(EventLoop loop) {
        if (!loop.isShuttingDown() && tickScheduled.compareAndSet(false, true)) {
            var _ = loop.schedule(() -> execute(loop, () -> tick(loop)), TICK_NANOS, TimeUnit.NANOSECONDS);
        }
    }

    /** Runs periodically during a shortage. */
    private synchronized void tick(EventLoop loop) {
        tickScheduled.set(false);
        wakeWaiters(); // those woken before may have left the memory unused
        if (queues.isEmpty()) {
            return;
        }
        scheduleTick(loop);
        long now = nanoTime.getAsLong();
        List<Holder> largestFirst = holders.stream()
                .map(account -> new Holder(account, account.heldBytes, account.primary.stalledNanos(now)))
                .filter(holder -> holder.bytes > 0 && holder.stalledNanos >= Priority.SMALL.stallNanos())
                .sorted(Comparator.comparingLong(Holder::bytes).reversed())
                .toList();
        queues.forEach((key, queue) -> {
            // Long transfers that take turns are only slow.
            if (key.priority == Priority.SMALL || now - queue.servedNanos >= SECOND_NANOS) {
                long wanted = queue.accounts.values().stream()
                        .mapToLong(Long::longValue)
                        .sum();
                long missing = required(wanted) - available(key.client, key.priority);
                evict(largestFirst, missing, key.priority.stallNanos(), clientBytes.get(key.client));
            }
        });
    }

    private record Holder(Account account, long bytes, long stalledNanos) {}

    private void evict(List<Holder> largestFirst, long bytes, long stallNanos, long minClientBytes) {
        long remaining = bytes;
        for (int i = 0; i < largestFirst.size() && remaining > 0; i++) {
            Holder holder = largestFirst.get(i);
            Account account = holder.account.primary;
            if (holder.stalledNanos >= stallNanos && clientBytes.get(account.client) >= minClientBytes) {
                remaining -= holder.bytes;
                execute(account.loop, () -> account.evictIfStalled(stallNanos, holder.bytes));
            }
        }
    }

    /** The response memory of one call. Not thread-safe; confined to the call's event loop. */
    public final class Account {
        private final EventLoop loop;
        private final SocketAddress address;
        private final Owner owner;

        /** The account that tracks the call's progress: this one, unless it was opened by {@link #tryHold}. */
        private final Account primary;

        private @Nullable Account secondary;
        private String user = "";
        private long queuedBytes;
        private long bufferedBytes;
        private long sentBytes;
        private long recentlyReadBytes;
        private boolean registered;
        private boolean evicted;
        private boolean closed;

        // Also read by other event loops during a shortage.
        private volatile int client;
        private volatile long reservedBytes;
        private volatile long heldBytes;
        private volatile long progressNanos;
        private volatile boolean hasUnread;
        private volatile @Nullable QueueKey waitingIn;

        private Account(EventLoop loop, SocketAddress address, Owner owner, @Nullable Account primary) {
            this.loop = loop;
            this.address = address;
            this.owner = owner;
            this.primary = primary == null ? this : primary;
            client = primary == null ? client(address, "") : primary.client;
        }

        private static int client(SocketAddress address, String user) {
            int host = address instanceof InetSocketAddress inet ? Objects.hashCode(inet.getAddress()) : 0;
            return ((host * GOLDEN_RATIO + user.hashCode()) * GOLDEN_RATIO) >>> (Integer.SIZE - CLIENT_BITS);
        }

        /** Names the authenticated user, to whose share the call then counts. */
        public void setUser(String name) {
            if (!name.equals(user)) {
                user = name;
                clientBytes.addAndGet(client, -heldBytes);
                client = client(address, name);
                clientBytes.addAndGet(client, heldBytes);
            }
        }

        // ---- For handlers. If one of the first three denies memory, the listener's onWritable is called later.

        /**
         * Replaces the call's reservation for a response that is about to be built.
         *
         * @param minBytes the least that is of use; a call that needs 0 is never woken
         * @return the reserved bytes, which are {@code maxBytes} unless memory is low; 0 if denied
         */
        public long tryReserve(long minBytes, long maxBytes) {
            release();
            if (closed || (minBytes > 0 && !hasMemoryFor(minBytes))) {
                return 0;
            }
            if (minBytes > 0 && waitingIn != null) {
                dequeue(this);
            }
            reservedBytes = Math.clamp(available(client, Priority.READ_AHEAD), minBytes, Math.max(minBytes, maxBytes));
            update();
            return reservedBytes;
        }

        /** Returns whether a message may be built without a reservation, because it is sent at once. */
        public boolean hasMemoryFor(long bytes) {
            Priority ifSmall = sentBytes < SMALL_BYTES ? Priority.SMALL : Priority.CHUNK;
            return fitsOrWait(bytes, bytes > SMALL_BYTES ? Priority.LARGE : ifSmall);
        }

        /**
         * Holds memory of another pool until the call ends, and returns false if denied. The call is evicted if it
         * stalls while that pool is full. After one success, further calls have no effect.
         */
        public boolean tryHold(ResponsePool pool, long bytes) {
            if (closed || bytes <= EXEMPT_BYTES) {
                return !closed;
            }
            if (secondary == null) {
                secondary = pool.new Account(loop, address, owner, this);
            }
            if (secondary.bufferedBytes == 0 && secondary.hasMemoryFor(bytes)) {
                progressIfDrained();
                secondary.addBuffered(bytes);
            }
            return secondary.bufferedBytes > 0;
        }

        /** Returns whether the reservation covers a response of this size. Thread-safe. */
        public boolean isReserved(long bytes) {
            return bytes <= reservedBytes + EXEMPT_BYTES;
        }

        /** Returns whether a response that has already been built, and so cannot wait, may be sent. */
        public boolean admits(long bytes) {
            return isReserved(bytes)
                    || required(bytes)
                            <= available(client, bytes <= SMALL_BYTES ? Priority.UNRESERVED : Priority.LARGE);
        }

        /** Releases the reservation, if any. */
        public void release() {
            if (reservedBytes != 0) {
                progressIfDrained();
                reservedBytes = 0;
                update();
            }
        }

        /** Returns whether large messages should be sent in chunks, so that a stalled client holds only one. */
        public boolean isLow() {
            return readAheadBytes() < LOW_BYTES;
        }

        /** Adds memory that is freed only by sending more, or subtracts it if negative. */
        public void addBuffered(long bytes) {
            bufferedBytes += bytes;
            update();
        }

        // ---- For transports

        /** Returns whether the pool lets the call queue more. If not, ask again after a write or when woken. */
        public boolean isWritable() {
            if (queuedBytes > Math.max(EXEMPT_BYTES, readAheadBytes() / 4)) {
                return false;
            }
            boolean patient = owner.isPatient() && sentBytes >= SMALL_BYTES;
            return bufferedBytes > EXEMPT_BYTES
                    || fitsOrWait(MIN_CHUNK_BYTES, patient ? Priority.CHUNK : Priority.SMALL);
        }

        public long queuedBytes() {
            return queuedBytes;
        }

        /** Records bytes that wait for the client. */
        public void onQueued(long bytes) {
            queuedBytes += bytes;
            sentBytes += bytes;
            update();
        }

        /** Records that queued bytes were delivered or discarded. */
        public void onSent(long bytes) {
            queuedBytes -= bytes;
            update();
        }

        /** Records that the client has accepted bytes, possibly a part of a buffer that is still queued. */
        public void onRead(long bytes) {
            recentlyReadBytes += bytes;
            if (recentlyReadBytes >= MIN_CHUNK_BYTES) {
                recentlyReadBytes = 0;
                progressNanos = nanoTime.getAsLong();
            }
        }

        /** Ends reservations and waits. Queued and buffered bytes count until they are reported as freed. Idempotent. */
        public void close() {
            closed = true;
            if (waitingIn != null) {
                dequeue(this);
            }
            if (secondary != null) {
                secondary.bufferedBytes = 0;
                secondary.close();
            }
            release();
            update();
        }

        private long readAheadBytes() {
            return Math.min(available(client, Priority.READ_AHEAD), MAX_READ_AHEAD_BYTES - clientBytes.get(client));
        }

        private boolean fitsOrWait(long bytes, Priority priority) {
            QueueKey current = waitingIn;
            if (required(bytes) <= available(client, priority)) {
                return true;
            }
            if (!closed && (current == null || priority.compareTo(current.priority) < 0)) {
                enqueue(this, new QueueKey(client, priority), required(bytes));
            }
            return false;
        }

        /** Applies a change of the account to the pool. */
        private void update() {
            long held = charge(reservedBytes + queuedBytes + bufferedBytes);
            long added = held - heldBytes;
            if (hasUnread != (queuedBytes > EXEMPT_BYTES)) {
                progressIfDrained();
                hasUnread = !hasUnread;
            }
            if (!registered && held > 0) {
                registered = holders.add(this);
            } else if (registered && closed && held == 0) {
                registered = !holders.remove(this);
            }
            if (added == 0) {
                return;
            }
            heldBytes = held;
            clientBytes.addAndGet(client, added);
            usedBytes.addAndGet(added);
            if (added < 0 && !queues.isEmpty() && wakeScheduled.compareAndSet(false, true)) {
                execute(loop, ResponsePool.this::wakeWaiters);
            }
        }

        /** Restarts the stall timer if the client has nothing to read. */
        private void progressIfDrained() {
            if (!hasUnread) {
                progressNanos = nanoTime.getAsLong();
            }
        }

        /** Returns for how long the client has not read; 0 while it waits for the server. */
        private long stalledNanos(long now) {
            return !hasUnread && (reservedBytes > 0 || waitingIn != null) ? 0 : now - progressNanos;
        }

        private void evictIfStalled(long stallNanos, long bytes) {
            long now = nanoTime.getAsLong();
            if (queuedBytes == 0 && !owner.isBlocked()) {
                progressNanos = now; // the server has yet to produce more
            }
            if (stalledNanos(now) < stallNanos || (closed && heldBytes == 0)) {
                return;
            }
            if (!evicted) {
                evicted = true;
                logEviction(evictions.incrementAndGet(), bytes, now);
            }
            owner.evict();
        }

        private void logEviction(long total, long bytes, long now) {
            long next = nextLogNanos.get();
            if (now - next >= 0 && nextLogNanos.compareAndSet(next, now + SECOND_NANOS)) {
                LOG.atWarn()
                        .addKeyValue("client", address)
                        .addKeyValue("user", user)
                        .addKeyValue("held-bytes", bytes)
                        .addKeyValue("evictions", total)
                        .log("response memory exhausted; evicting the largest stalled readers");
            }
        }
    }
}
