/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.memory;

import dev.nightjar.wire.memory.ResourcePool.Need;
import org.jspecify.annotations.Nullable;

/**
 * What one call holds of a {@link ResourcePool}. The account itself is the reservation for its responses, from before they
 * are built until the client has read them: flow control does not bound those, because a response is serialized before flow
 * control sees it. Not thread-safe; confined to the call's event loop.
 */
public final class CallAccount extends Reservation {
    /** A response up to this size needs no reservation, because it costs no more than its call. */
    public static final int EXEMPT_BYTES = ConnectionAccount.CALL_BYTES;

    /** A message up to this size has a higher priority. */
    public static final int SMALL_BYTES = 64 << 10;

    /** The chunk size while memory is low. It is also what a client must transfer in order not to count as stalled. */
    public static final int MIN_CHUNK_BYTES = 16 << 10;

    /** Memory counts as low if less than this is left for read-ahead. */
    private static final long LOW_BYTES = 1 << 20;

    /** Lets about a hundred slow readers fill their stream queues, however large the pool is. */
    private static final long MAX_READ_AHEAD_BYTES = 128L << 20;

    /** The transport of a call. Called on its event loop. */
    public interface Owner {
        /** Called after the account was denied memory for a response, when it is worth asking again. */
        void onMemoryAvailable();

        /** Ends the call with {@link ResourcePool#UNREAD_RESPONSES} and discards what it has queued. */
        void evict();

        /** Returns where its responses are buffered. */
        default Resource buffers() {
            return Resource.OFF_HEAP;
        }

        /** Returns whether the client accepts no data, although none is queued. */
        default boolean isBlocked() {
            return false;
        }

        /** Returns whether its stream rather waits for memory than have others evicted after a short stall. */
        default boolean isPatient() {
            return false;
        }
    }

    private final Owner owner;
    private final long callBytes;
    private final RequestReservation request;
    private @Nullable StreamReservation stream;
    private @Nullable Attachment cursor;
    private @Nullable Attachment cache;
    private long queuedBytes;
    private long bufferedBytes;
    private long sentBytes;
    private long recentlyReadBytes;
    private boolean closed;

    // Also read by other event loops during a shortage.
    private volatile long reservedBytes;
    private volatile long progressNanos;
    private volatile boolean hasUnread;

    CallAccount(ConnectionAccount account, long callBytes, Owner owner) {
        super(account, owner.buffers(), Use.RESPONSES);
        this.callBytes = callBytes;
        this.owner = owner;
        request = new RequestReservation(account);
    }

    public ConnectionAccount connection() {
        return account;
    }

    public RequestReservation request() {
        return request;
    }

    public StreamReservation stream() {
        if (stream == null) {
            stream = new StreamReservation(account, callBytes);
            if (closed) {
                stream.close();
            }
        }
        return stream;
    }

    /** Makes the retained request long-lived, because the call now waits indefinitely. */
    public void keepRequest() {
        stream().add(request.amount);
        request.release();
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
        if (minBytes > 0) {
            stopWaiting();
        }
        reservedBytes = Math.clamp(available(Priority.OPTIONAL), minBytes, Math.max(minBytes, maxBytes));
        update();
        return reservedBytes;
    }

    /** Returns whether a message may be built without a reservation, because it is sent at once. */
    public boolean hasMemoryFor(long bytes) {
        Priority ifSmall = sentBytes < SMALL_BYTES ? Priority.SMALL : Priority.CHUNK;
        return fitsOrWait(bytes, bytes > SMALL_BYTES ? Priority.LARGE : ifSmall);
    }

    /**
     * Holds heap for a cursor until the call ends, and returns false if denied. The call is evicted if it stalls while the
     * heap is full. After one success, further calls have no effect.
     */
    public boolean tryHoldCursor(long bytes) {
        if (closed || bytes <= EXEMPT_BYTES) {
            return !closed;
        }
        Attachment held = cursor == null ? new Attachment(Use.CURSORS) : cursor;
        cursor = held;
        if (held.amount > 0) {
            return true;
        }
        long charged = Math.min(bytes, pool.maxCursorBytes()); // a larger sort has to get by with what is free
        Priority priority = bytes > SMALL_BYTES ? Priority.LARGE : Priority.SMALL;
        if (charged > pool.available(account, Resource.HEAP, Use.CURSORS, priority)) {
            if (!pool.isAlone(Resource.HEAP, Use.CURSORS)) {
                pool.enqueue(held, new Need(account.client, Resource.HEAP, Use.CURSORS, priority), charged, this::wake);
                return false;
            }
            charged = Math.clamp(pool.free(Resource.HEAP) / 2, EXEMPT_BYTES, charged);
        }
        held.stopWaiting();
        progressIfDrained();
        held.set(charged);
        held.setEvictable(true);
        return true;
    }

    /**
     * Takes heap for something that only saves work, or returns it if negative. Returns false if memory is short.
     *
     * @param optional whether it saves so little that it is the first to be denied
     */
    public boolean tryAddCache(long bytes, boolean optional) {
        Priority priority = optional ? Priority.OPTIONAL : Priority.LARGE;
        if (closed || (bytes > 0 && bytes > pool.available(account, Resource.HEAP, Use.CACHES, priority))) {
            return false;
        }
        cache = cache == null ? new Attachment(Use.CACHES) : cache;
        cache.set(cache.amount + bytes);
        return true;
    }

    /** Returns whether the reservation covers a response of this size. Thread-safe. */
    public boolean isReserved(long bytes) {
        return bytes <= reservedBytes + EXEMPT_BYTES;
    }

    /** Returns whether a response that has already been built, and so cannot wait, may be sent. */
    public boolean admits(long bytes) {
        return isReserved(bytes)
                || pool.required(resource, use, bytes)
                        <= available(bytes <= SMALL_BYTES ? Priority.UNRESERVED : Priority.LARGE);
    }

    /** Releases the reservation for a response, if any. */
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

    /** Returns whether the pool lets the call queue more. If not, retry after a write or a wake-up. */
    public boolean isWritable() {
        if (queuedBytes > EXEMPT_BYTES && queuedBytes > readAheadBytes() / 4) {
            return false;
        }
        boolean patient = owner.isPatient() && sentBytes >= SMALL_BYTES;
        return bufferedBytes > EXEMPT_BYTES || fitsOrWait(MIN_CHUNK_BYTES, patient ? Priority.CHUNK : Priority.SMALL);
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
        account.onRead();
        recentlyReadBytes += bytes;
        if (recentlyReadBytes >= MIN_CHUNK_BYTES) {
            recentlyReadBytes = 0;
            progressNanos = pool.nanoTime();
        }
    }

    /**
     * Ends all reservations and waits but that of the {@link #request}. Queued and buffered bytes count until they are
     * reported as freed. Idempotent.
     */
    public void close() {
        closed = true;
        stopWaiting();
        if (stream != null) {
            stream.close();
        }
        if (cursor != null) {
            cursor.close();
        }
        if (cache != null) {
            cache.close();
        }
        release();
        update();
    }

    private long available(Priority priority) {
        return pool.available(account, resource, use, priority);
    }

    private long readAheadBytes() {
        return Math.min(available(Priority.OPTIONAL), MAX_READ_AHEAD_BYTES - pool.held(account.slot, resource, use));
    }

    private boolean fitsOrWait(long bytes, Priority priority) {
        Need current = waitingFor;
        long availableBytes = available(priority);
        if (bytes <= availableBytes || pool.required(resource, use, bytes) <= availableBytes) {
            return true;
        }
        if (!closed && (current == null || priority.compareTo(current.priority()) < 0)) {
            pool.enqueue(this, new Need(account.client, resource, use, priority), bytes, this::wake);
        }
        return false;
    }

    private void wake(boolean unused) {
        owner.onMemoryAvailable();
    }

    /** Applies a change to the pool. The charge is capped, so that a client can get a message of any size, one at a time. */
    private void update() {
        long bytes = reservedBytes + queuedBytes + bufferedBytes;
        long held = bytes <= EXEMPT_BYTES ? 0 : Math.min(bytes, pool.responseLimit(resource) / 3);
        if (hasUnread != (queuedBytes > EXEMPT_BYTES)) {
            progressIfDrained();
            hasUnread = !hasUnread;
        }
        if (held > 0 || closed) {
            setEvictable(held > 0);
        }
        if (held != amount) {
            set(held);
        }
    }

    /** Restarts the stall timer if the client has nothing to read. */
    private void progressIfDrained() {
        if (!hasUnread) {
            progressNanos = pool.nanoTime();
        }
    }

    @Override
    void onDequeued() {
        progressIfDrained(); // the wait was not the client's fault
    }

    @Override
    long stalledNanos(long nowNanos) {
        return !hasUnread && (reservedBytes > 0 || waitingFor != null) ? 0 : nowNanos - progressNanos;
    }

    @Override
    boolean evictIfStalled(long stallNanos) {
        long now = pool.nanoTime();
        if (queuedBytes == 0 && !owner.isBlocked()) {
            progressNanos = now; // the server has yet to produce more
        }
        boolean stalled = stalledNanos(now) >= Math.max(1, stallNanos) && !(closed && amount == 0);
        if (stalled) {
            evict();
        }
        return stalled;
    }

    @Override
    void evict() {
        owner.evict();
    }

    /** Heap that stalls and is evicted with the responses. */
    private final class Attachment extends Reservation {
        Attachment(Use use) {
            super(CallAccount.this.account, Resource.HEAP, use);
        }

        void close() {
            stopWaiting();
            setEvictable(false);
            set(0);
        }

        @Override
        void onDequeued() {
            progressIfDrained();
        }

        @Override
        long stalledNanos(long nowNanos) {
            return CallAccount.this.stalledNanos(nowNanos);
        }

        @Override
        boolean evictIfStalled(long stallNanos) {
            return CallAccount.this.evictIfStalled(stallNanos);
        }

        @Override
        void evict() {
            owner.evict();
        }
    }
}
