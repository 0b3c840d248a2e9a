/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.base.Supervisor;
import dev.nightjar.fs.ReadLimiter;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.memory.CallAccount;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.EventLoop;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Sends data from the store as fast as a client reads it. For each chunk it waits until the call is writable, reserves
 * memory in the {@link CallAccount}, and reads on a reader thread. Confined to the call's event loop.
 */
public final class ChunkSender {
    /** Large enough to amortize the hand-off between threads. */
    public static final int CHUNK_BYTES = 256 << 10;

    /** Produces the chunks of one call. Used by one thread at a time: the event loop, unless noted otherwise. */
    public interface Source {
        /** Returns the least memory with which the next read can make progress. */
        default long minBytes() {
            return 0;
        }

        /** Returns the memory that a read should have if there is plenty. */
        default long maxBytes() {
            return CHUNK_BYTES;
        }

        /**
         * Reads the next chunk, on a reader thread.
         *
         * @return about {@code maxBytes} at most; empty if there is nothing to send yet
         */
        ByteBuf read(int maxBytes);

        /** Reads the first chunk on the event loop if that is cheap, and otherwise returns null. */
        default @Nullable ByteBuf tryReadInline(int maxBytes) {
            return null;
        }

        /** Sends a chunk, and must have the sender closed after the last. Retain the buffer to pass it on. */
        void send(ByteBuf chunk);

        /** Returns how long to wait before the next read. */
        default long delayNanos() {
            return 0;
        }

        /** Ends the call after another method has thrown. The source is already closed. */
        void fail(Throwable cause);

        /** Called once, and never during a read. */
        void close();
    }

    private enum State {
        /** Waiting for the call to become writable, or for memory. */
        IDLE,
        /** Waiting for a timer or in a {@link ReadQueue}. */
        SCHEDULED,
        /** A reader thread is using the source. */
        READING,
        CLOSED
    }

    private final RawCall call;
    private final ReadQueue queue;
    private final Source source;
    private State state = State.IDLE;
    private boolean started;

    /** Takes ownership of {@code source}. */
    public ChunkSender(RawCall call, Readers readers, Source source) {
        this.call = call;
        this.queue = readers.queues.computeIfAbsent(call.eventLoop(), loop -> new ReadQueue(loop, readers));
        this.source = source;
    }

    /** Starts or continues sending. Must be called whenever the call becomes writable. */
    public void advance() {
        if (state != State.IDLE || !call.isWritable()) {
            return;
        }
        state = State.SCHEDULED;
        if (started) {
            queue.add(this);
        } else {
            started = true;
            runGuarded(this::start);
        }
    }

    /** Returns whether the next chunk waits for the server, rather than for the client or for memory. */
    public boolean isBusy() {
        return state != State.IDLE;
    }

    /** Stops sending and closes the source, after the current read if there is one. Idempotent. */
    public void close() {
        State previous = state;
        state = State.CLOSED;
        if (previous != State.CLOSED) {
            call.memory().release();
            if (previous != State.READING) {
                source.close();
            }
        }
    }

    private void start() {
        int bytes = tryReserve();
        ByteBuf chunk = bytes == 0 ? null : source.tryReadInline(bytes);
        call.memory().release();
        if (chunk == null) {
            queue.add(this);
        } else {
            send(chunk);
        }
    }

    private int tryReserve() {
        long minBytes = Math.max(source.minBytes(), CallAccount.MIN_CHUNK_BYTES);
        return Math.toIntExact(call.memory().tryReserve(minBytes, source.maxBytes()));
    }

    /** Returns false if no read was started. */
    private boolean tryStartRead(Executor readers, ReadLimiter.Permit permit) {
        if (state == State.CLOSED) {
            return false;
        }
        int bytes = call.isWritable() ? tryReserve() : 0;
        if (bytes == 0) {
            state = State.IDLE;
            return false;
        }
        runGuarded(() -> {
            try {
                readers.execute(() -> permit.run(() -> read(bytes, permit)));
                state = State.READING;
            } catch (RejectedExecutionException e) {
                CallTasks.retryLater(call, this::resume);
                call.memory().release();
            }
        });
        return state == State.READING;
    }

    /** Runs on a reader thread. */
    private void read(int bytes, ReadLimiter.Permit permit) {
        ByteBuf chunk;
        try {
            chunk = source.read(bytes);
        } catch (RuntimeException | Error e) {
            Supervisor.reportIfFatal(e);
            handOver(Unpooled.EMPTY_BUFFER, e, permit);
            return;
        }
        handOver(chunk, null, permit);
    }

    private void handOver(ByteBuf chunk, @Nullable Throwable failure, ReadLimiter.Permit permit) {
        try {
            call.eventLoop().execute(() -> {
                try {
                    onRead(chunk, failure);
                } finally {
                    permit.release();
                    queue.startReads();
                }
            });
        } catch (RejectedExecutionException e) { // the server has stopped
            chunk.release();
            source.close();
        }
    }

    private void onRead(ByteBuf chunk, @Nullable Throwable failure) {
        if (state == State.CLOSED) {
            chunk.release();
            source.close();
            return;
        }
        state = State.SCHEDULED;
        call.memory().release();
        if (failure == null) {
            runGuarded(() -> send(chunk));
        } else {
            fail(failure);
        }
    }

    private void send(ByteBuf chunk) {
        try {
            source.send(chunk);
        } finally {
            chunk.release();
        }
        long delayNanos = state == State.CLOSED ? 0 : source.delayNanos();
        if (delayNanos > 0) {
            var _ = call.eventLoop().schedule(() -> runGuarded(this::resume), delayNanos, TimeUnit.NANOSECONDS);
        } else {
            resume();
        }
    }

    private void resume() {
        if (state == State.SCHEDULED) {
            state = State.IDLE;
            advance();
        }
    }

    private void runGuarded(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) {
            Supervisor.reportIfFatal(e);
            fail(e);
        }
    }

    private void fail(Throwable cause) {
        close();
        source.fail(cause);
    }

    /**
     * The access of one service to the reader threads. Further senders wait in FIFO order, so that a burst of them
     * neither fills the threads' queue nor reserves a chunk each. Thread-safe.
     */
    public static final class Readers {
        private final Executor executor;
        private final int maxReads;
        private final Map<EventLoop, ReadQueue> queues = new ConcurrentHashMap<>();

        /** @param maxReads the chunks that are read at a time per event loop, see {@link ReadLimiter} */
        public Readers(Executor executor, int maxReads) {
            this.executor = executor;
            this.maxReads = maxReads;
        }
    }

    /** The senders of one event loop that wait for a reader thread. */
    private static final class ReadQueue {
        private final Queue<ChunkSender> waiting = new ArrayDeque<>();
        private final Executor executor;
        private final ReadLimiter reads;

        ReadQueue(EventLoop loop, Readers readers) {
            executor = readers.executor;
            reads = new ReadLimiter(readers.maxReads, loop, this::startReads);
        }

        void add(ChunkSender sender) {
            waiting.add(sender);
            startReads();
        }

        void startReads() {
            while (reads.hasCapacity() && !waiting.isEmpty()) {
                ReadLimiter.Permit permit = reads.acquire();
                if (!waiting.remove().tryStartRead(executor, permit)) {
                    permit.release();
                }
            }
        }
    }
}
