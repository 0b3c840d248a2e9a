/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.memory;

import dev.nightjar.wire.memory.ResourcePool.Need;
import io.netty.channel.EventLoop;
import java.net.SocketAddress;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLongArray;
import org.jspecify.annotations.Nullable;

/**
 * What one connection holds of a {@link ResourcePool}. Not thread-safe; confined to the connection's event loop once it
 * is {@linkplain #start started}.
 *
 * <p>A connection is <em>new</em> until it is admitted with its first valid call. A new connection soon counts as
 * stalled; an admitted one never does. If the server is full, it stays new, and can make only essential calls.
 */
public final class ConnectionAccount {
    /** The heap of an open call in the transport and the service. */
    public static final int CALL_BYTES = 2 << 10;

    /** The heap of a parsed header, without its name and value. */
    public static final int HEADER_BYTES = 96;

    /** The heap of a channel and its account before a protocol is installed. */
    static final int CHANNEL_BYTES = 3 << 10;

    /** The calls of a connection are essential while they hold less than this. */
    private static final long ESSENTIAL_BYTES = 64 << 10;

    /** The most that such a connection may add at once; enough for the metrics. */
    private static final long MAX_ESSENTIAL_GROWTH_BYTES = 1 << 20;

    /**
     * A new connection can always make one call of this size, such as a login, because a flood of requests can exhaust
     * the reserve for such calls until the next eviction. The limit on new connections bounds the sum.
     */
    private static final long MAX_FIRST_CALL_BYTES = 4 * CALL_BYTES;

    /** The time that a new connection gets for its TLS handshake, and again after its first request. */
    private static final long GRACE_NANOS = TimeUnit.SECONDS.toNanos(4);

    /** Otherwise refused clients that keep retrying would lock everybody out. */
    private static final int MAX_GRACES = 2;

    /** After a refusal, further attempts fail without waiting for this long. */
    private static final long REFUSAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The calls of a connection stall if it reads none of its responses for this long. */
    private static final long MAX_UNREAD_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** Clients interleave request frames, so no request counts as stalled while its connection delivers this much. */
    private static final long BUSY_BYTES = 256 << 10;

    private static final long NEVER = Long.MIN_VALUE;

    final ResourcePool pool;
    final SocketAddress address;

    /** Higher for newer connections. */
    final long sequence;

    volatile Client client = Client.ANONYMOUS;
    volatile int slot = ResourcePool.slotOf(Client.ANONYMOUS);

    /** Its requests that wait for memory, which is not the client's fault. */
    final AtomicInteger waitingRequests = new AtomicInteger();

    private final AtomicLongArray totals = new AtomicLongArray(ResourcePool.COUNTERS);
    private final Part heap;
    private final Part offHeap;
    private final Part descriptor;
    private final Part calls;
    private final Part buffers;
    private volatile @Nullable EventLoop loop;
    private Runnable disconnect = () -> {};
    private volatile long stallStartNanos;
    private volatile long readNanos;
    private volatile boolean admitted;
    private volatile long busyAtNanos = NEVER;
    private long recentRequestBytes;
    private int nextHash;
    private int graces;
    private long refusedUntilNanos;
    private boolean closed;

    ConnectionAccount(ResourcePool pool, SocketAddress address, long sequence, int firstHash) {
        this.pool = pool;
        this.address = address;
        this.sequence = sequence;
        nextHash = firstHash;
        stallStartNanos = pool.nanoTime();
        refusedUntilNanos = stallStartNanos;
        heap = new Part(Resource.HEAP, Use.NEW_CONNECTIONS);
        offHeap = new Part(Resource.OFF_HEAP, Use.NEW_CONNECTIONS);
        descriptor = new Part(Resource.DESCRIPTORS, Use.NEW_CONNECTIONS);
        calls = new Part(Resource.HEAP, Use.CALLS);
        buffers = new Part(Resource.OFF_HEAP, Use.BUFFERS);
    }

    /** Charges an accepted socket at once, because its event loop may be busy. */
    public void onAccepted() {
        heap.set(CHANNEL_BYTES);
        descriptor.set(1);
    }

    /**
     * Hands the account to its event loop, which must {@link #close} it.
     *
     * @param disconnect closes the connection if it is evicted
     */
    public void start(EventLoop loop, Runnable disconnect) {
        this.loop = loop;
        this.disconnect = disconnect;
        stallStartNanos = pool.nanoTime();
        pool.setOpen(this, true);
        parts().forEach(part -> part.setEvictable(true));
    }

    /** Hands the account to another event loop. It must have no calls, and must not be waiting for memory. */
    public void moveTo(EventLoop newLoop) {
        loop = newLoop;
    }

    /** Releases the connection and its calls. What has a reservation of its own is released by its owner. */
    public void close() {
        closed = true;
        pool.setOpen(this, false);
        for (Part part : parts()) {
            part.stopWaiting();
            part.setEvictable(false);
            part.set(0);
        }
    }

    private List<Part> parts() {
        return List.of(heap, offHeap, descriptor, calls, buffers);
    }

    int nextReservationHash() {
        return nextHash++;
    }

    EventLoop loop() {
        return Objects.requireNonNull(loop);
    }

    // ---- The connection itself

    /** For the account of a listener: returns whether it may accept a connection, or runs {@code retry} later. */
    public boolean canAccept(EventLoop listenerLoop, Runnable retry) {
        loop = listenerLoop;
        return heap.fitsOrWait(CHANNEL_BYTES, Priority.ACCEPT, retry)
                && descriptor.fitsOrWait(1, Priority.ACCEPT, retry);
    }

    /** Charges the handlers of a protocol and returns true, or runs {@code retry} later. */
    public boolean tryInstall(long heapBytes, long offHeapBytes, Runnable retry) {
        boolean fits = heap.fitsOrWait(heapBytes, Priority.HANDSHAKE, retry)
                && (offHeapBytes == 0 || offHeap.fitsOrWait(offHeapBytes, Priority.HANDSHAKE, retry));
        if (fits) {
            setInstalled(heapBytes, offHeapBytes);
        }
        return fits;
    }

    /** Replaces the charge of {@link #tryInstall} with a smaller one. */
    public void setInstalled(long heapBytes, long offHeapBytes) {
        if (!closed) {
            heap.set(CHANNEL_BYTES + heapBytes);
            offHeap.set(offHeapBytes);
        }
    }

    /** Records that a new connection has begun a TLS handshake, or has sent a request. */
    public void markActive() {
        if (!admitted && graces < MAX_GRACES) {
            graces++;
            stallStartNanos = pool.nanoTime() + GRACE_NANOS;
        }
    }

    /** Records that a request advances, so that a large first one does not make its connection stall. Thread-safe. */
    void onRequestProgress(long nowNanos) {
        if (!admitted && isAuthenticated() && nowNanos - stallStartNanos > 0) {
            stallStartNanos = nowNanos;
        }
    }

    /** Counts the bytes of reserved requests. */
    void onRequestData(long bytes) {
        recentRequestBytes += bytes;
        if (recentRequestBytes >= BUSY_BYTES && isAuthenticated()) {
            recentRequestBytes = 0;
            busyAtNanos = pool.nanoTime();
        }
    }

    /** Returns how long the connection has taken so far for its next {@link #BUSY_BYTES} of requests. Thread-safe. */
    long nanosSinceBusy(long nowNanos) {
        return busyAtNanos == NEVER ? Long.MAX_VALUE : nowNanos - busyAtNanos;
    }

    /** Records that the client has presented valid credentials, or needs none. This grants no permission. */
    public void markAuthenticated(String user) {
        if (!isAuthenticatedAs(user)) {
            client = Client.of(address, user);
            slot = ResourcePool.slotOf(client);
            calls.set(calls.amount);
            buffers.set(buffers.amount);
        }
    }

    public boolean isAuthenticated() {
        return !client.isAnonymous();
    }

    public boolean isAuthenticatedAs(String user) {
        return isAuthenticated() && user.equals(client.user());
    }

    public boolean isAdmitted() {
        return admitted;
    }

    /** Admits the connection regardless of any limit. */
    public void admit() {
        if (!admitted) {
            admitted = true;
            for (Part part : List.of(heap, offHeap, descriptor)) {
                part.set(Use.CONNECTIONS, part.amount);
            }
        }
    }

    void onRefused() {
        refusedUntilNanos = pool.nanoTime() + REFUSAL_NANOS;
    }

    boolean wasRefused() {
        return refusedUntilNanos - pool.nanoTime() > 0;
    }

    /** Sets the size of the connection's own network buffers. Returns false if it must be closed. */
    public boolean tryResizeBuffers(long bytes) {
        return closed || tryResize(buffers, bytes);
    }

    // ---- Calls

    /** Charges a new call. Returns false if the call must be rejected. */
    public boolean tryOpenCall(long bytes) {
        if (!closed && !admitted && calls.amount == 0 && bytes <= MAX_FIRST_CALL_BYTES) {
            if (bytes > pool.available(this, Resource.HEAP, Use.CALLS, Priority.UNRESERVED)) {
                pool.onOverdraft(this, Resource.HEAP, Use.CALLS);
            }
            calls.set(bytes);
            return true;
        }
        return closed || tryResize(calls, calls.amount + bytes);
    }

    /** Charges a call regardless of any limit, or releases it if negative. */
    public void addCall(long bytes) {
        if (!closed) {
            calls.set(calls.amount + bytes);
        }
    }

    /** Returns whether even the reserve for essential calls is nearly used up. */
    public boolean isExhausted() {
        return pool.available(this, Resource.HEAP, Use.CALLS, Priority.ADMISSION) < 0;
    }

    /** Opens the account of a call that has been charged with this many bytes. */
    public CallAccount newCall(long callBytes, CallAccount.Owner owner) {
        return new CallAccount(this, callBytes, owner);
    }

    /** Returns an empty reservation for a buffer whose content the client has yet to complete or to read. */
    public BufferReservation newBuffer(Resource resource, Runnable onEvicted) {
        return new BufferReservation(this, resource, Use.CALLS, onEvicted);
    }

    /** Returns an empty reservation for input that belongs to no call yet. */
    public BufferReservation newInputBuffer(Resource resource, Runnable onEvicted) {
        return new BufferReservation(this, resource, Use.BUFFERS, onEvicted);
    }

    /** Resizes a reservation for memory that cannot wait. Shrinking always succeeds. */
    boolean tryResize(Reservation reservation, long bytes) {
        Resource resource = reservation.resource;
        long growth = bytes - reservation.amount;
        if (growth > 0 && growth > pool.available(this, resource, reservation.use, Priority.UNRESERVED)) {
            Priority essential = isAuthenticated() ? Priority.ESSENTIAL : Priority.ADMISSION;
            Use use = reservation.use == Use.BUFFERS ? Use.BUFFERS : Use.CALLS;
            long held = bytes(use) + (reservation.use == Use.REQUESTS ? bytes(Use.REQUESTS) : 0);
            boolean few = held < ESSENTIAL_BYTES && growth <= MAX_ESSENTIAL_GROWTH_BYTES;
            if (few) {
                pool.onOverdraft(this, resource, use);
            }
            if (!few || growth > pool.available(this, resource, reservation.use, essential)) {
                pool.onRejected(this, resource, reservation.use);
                return false;
            }
        }
        reservation.set(bytes);
        return true;
    }

    // ---- Totals, which other threads read

    void onChanged(Resource resource, Use use, long delta) {
        if (use == Use.RESPONSES && bytes(use) == 0) {
            onRead();
        }
        totals.lazySet(ResourcePool.counter(resource, use), held(resource, use) + delta);
    }

    void onRead() {
        readNanos = pool.nanoTime();
    }

    long held(Resource resource, Use use) {
        return totals.get(ResourcePool.counter(resource, use));
    }

    long bytes(Use use) {
        return held(Resource.HEAP, use) + held(Resource.OFF_HEAP, use);
    }

    /** Returns what it holds for a use, where all long-lived uses count as one. */
    long footprint(Resource resource, Use use) {
        return use.longLived ? held(resource, Use.CONNECTIONS) + held(resource, Use.STREAMS) : held(resource, use);
    }

    /** The calls of a caller without credentials always count as stalled, if only just. */
    long minStallNanos() {
        return isAuthenticated() ? 0 : 1;
    }

    /** A reservation that is evicted by closing the connection. */
    private final class Part extends Reservation {
        Part(Resource resource, Use use) {
            super(ConnectionAccount.this, resource, use);
        }

        boolean fitsOrWait(long growth, Priority priority, Runnable retry) {
            boolean fits = growth <= pool.available(account, resource, use, priority);
            if (!fits && !closed) {
                pool.enqueue(this, new Need(client, resource, use, priority), growth, _ -> retry.run());
            }
            return fits;
        }

        @Override
        long stalledNanos(long nowNanos) {
            if (equals(calls) && bytes(Use.RESPONSES) > 0 && nowNanos - readNanos >= MAX_UNREAD_NANOS) {
                return nowNanos - readNanos;
            }
            boolean waiting = heap.waitingFor != null
                    || offHeap.waitingFor != null
                    || (isAuthenticated() && waitingRequests.get() > 0);
            long ageNanos = admitted || waiting ? 0 : nowNanos - stallStartNanos;
            return equals(calls) || equals(buffers) ? Math.max(minStallNanos(), ageNanos) : ageNanos;
        }

        @Override
        void onDequeued() {
            stallStartNanos = pool.nanoTime();
        }

        @Override
        void evict() {
            disconnect.run();
        }
    }
}
