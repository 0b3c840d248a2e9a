/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http2;

import dev.nightjar.wire.TimeSlicedQueue;
import dev.nightjar.wire.WireLimits;
import dev.nightjar.wire.memory.CallAccount;
import dev.nightjar.wire.memory.ConnectionAccount;
import dev.nightjar.wire.transport.Connection;
import dev.nightjar.wire.transport.ResponseLimiter;
import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2Stream;
import io.netty.util.AsciiString;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The server side of an HTTP/2 stream, on which gRPC calls and plain HTTP exchanges are built. Tracks the stream's
 * queued bytes and its writability. Not thread-safe; confined to the event loop.
 */
public final class ServerStream implements ResponseLimiter.Caller, CallAccount.Owner {
    /** Receives the events of a stream. The defaults discard all input. */
    public interface Listener {
        /**
         * Called with the payload of a DATA frame, which is released when this method returns.
         *
         * @return the number of bytes to return to the receive window now, which may include bytes withheld earlier
         */
        default int onData(ByteBuf data, boolean endOfStream) {
            return data.readableBytes();
        }

        /** Called when the client ends its side of the stream with a HEADERS frame. */
        default void onHalfClose() {}

        /** Called when the stream becomes writable after {@link ServerStream#isWritable} returned false. */
        default void onWritable() {}

        /** Called in the time slice that {@link ServerStream#requestTimeSlice} requested. */
        default void onTimeSlice() {}

        /** Runs a task that had to wait in {@link ServerStream#acquire}. */
        default void resume(Runnable task) {
            task.run();
        }

        /** Called before an evicted stream is closed. Returns trailers that give the reason, if the protocol has any. */
        default @Nullable Http2Headers onEvicted() {
            return null;
        }

        /** Called once when the stream is closed for any reason. No further events follow. */
        default void onStreamClosed() {}
    }

    private static final AsciiString GRPC = AsciiString.cached("application/grpc");

    /** A gRPC call keeps at most its token of the headers that clients usually send. */
    private static final int USUAL_HEADER_BYTES = 1536;

    private static final Listener NOOP = new Listener() {};

    private final Http2Stream stream;
    private final Connection connection;
    private final ConnectionWriter writer;
    private final ResponseLimiter limiter;
    private final BlockedStreams blockedStreams;
    private final TimeSlicedQueue.Group<ServerStream> timeSlices;
    private final CallAccount memory;

    /** The heap of the call and its headers. */
    private final int callBytes;

    private Listener listener = NOOP;
    private boolean open = true;
    private boolean blocked;
    private boolean closeWhenSent;
    private int maxQueuedBytes;

    /** Reserved in the {@link ResponseLimiter} for the response that is being produced. */
    private long reservedBytes;

    private boolean waitingForMemory;

    ServerStream(
            Http2Stream stream,
            Http2Headers headers,
            Connection connection,
            ConnectionWriter writer,
            ResponseLimiter limiter,
            BlockedStreams blockedStreams,
            TimeSlicedQueue.Group<ServerStream> timeSlices) {
        this.stream = stream;
        this.connection = connection;
        this.writer = writer;
        this.limiter = limiter;
        this.blockedStreams = blockedStreams;
        this.timeSlices = timeSlices;
        callBytes = callBytes(headers);
        memory = connection.account().newCall(callBytes, this);
        maxQueuedBytes = connection.config().limits().streamQueueBytes();
    }

    public Connection connection() {
        return connection;
    }

    public void setListener(Listener listener) {
        this.listener = listener;
    }

    Listener listener() {
        return listener;
    }

    // ---- Inbound

    private static int callBytes(Http2Headers headers) {
        int bytes = 0;
        for (Map.Entry<CharSequence, CharSequence> header : headers) {
            bytes += ConnectionAccount.HEADER_BYTES
                    + header.getKey().length()
                    + header.getValue().length();
        }
        boolean keepsHeaders =
                !AsciiString.of(headers.get(HttpHeaderNames.CONTENT_TYPE, "")).startsWith(GRPC);
        return ConnectionAccount.CALL_BYTES + (keepsHeaders ? bytes : Math.max(0, bytes - USUAL_HEADER_BYTES));
    }

    int callBytes() {
        return callBytes;
    }

    /** Sets whether the call waits for the memory to receive a request. */
    public void setWaitingForMemory(boolean waiting) {
        if (waitingForMemory != waiting) {
            waitingForMemory = waiting;
            writer.addWaitingStreams(waiting ? 1 : -1);
        }
    }

    /** Returns bytes that {@link Listener#onData} withheld to the receive window. */
    public void returnProcessedBytes(int bytes) {
        writer.returnProcessedBytes(stream, bytes);
    }

    /** Raises the receive windows of the stream and the connection to at least this size. */
    public void expandWindow(int bytes) {
        writer.expandWindow(stream, bytes);
    }

    /** Schedules {@link Listener#onTimeSlice} for CPU-intensive work. Connections get their slices round-robin. */
    public void requestTimeSlice() {
        timeSlices.add(this);
    }

    public void cancelTimeSlice() {
        timeSlices.remove(this);
    }

    // ---- Outbound

    public void writeHeaders(Http2Headers headers, boolean endOfStream) {
        writer.writeHeaders(stream, headers, endOfStream);
    }

    /** Queues data and takes ownership of the buffer. */
    public void writeData(ByteBuf data, boolean endOfStream) {
        memory.onQueued(data.readableBytes());
        writer.writeData(stream, data, endOfStream, this);
        if (!endOfStream) {
            isWritable(); // registers the stream for onWritable if this write has filled it
        }
    }

    /**
     * Writes a whole response with a few short headers and takes ownership of {@code data}, or returns false if it must
     * be written frame by frame. The request must have ended, and nothing must have been written.
     */
    public boolean tryWriteResponse(Http2Headers headers, ByteBuf data, Http2Headers trailers) {
        if (!writer.canBatch(stream, data.readableBytes()) || !writer.acceptsUsualHeaders()) {
            return false;
        }
        closeWhenSent = true; // the call stays charged until then
        memory.onQueued(data.readableBytes());
        writer.writeResponse(stream, headers, data, trailers, this);
        return true;
    }

    /** Combines the writes until {@link #uncork} into one flush, regardless of their size. */
    public void cork() {
        writer.cork();
    }

    public void uncork() {
        writer.uncork();
    }

    void reset(Http2Error error) {
        writer.reset(stream, error);
    }

    /** Returns false once {@link #closeOutput} was called or the stream was closed. */
    public boolean isOpen() {
        return open;
    }

    /** Marks the response as ended and stops waiting for capacity. Data that is already queued is still sent. */
    public void closeOutput() {
        open = false;
        setWaitingForMemory(false);
        limiter.cancel(this);
        memory.close();
        releaseReservation();
        if (blocked) {
            unblock();
        }
    }

    // ---- Backpressure

    /** See {@link ResponseLimiter#acquire}. */
    public void acquire(long expectedBytes, Runnable task) {
        if (open && expectedBytes == 0) {
            task.run();
        } else if (open) {
            limiter.acquire(this, expectedBytes, task);
        }
    }

    @Override
    public void onReserved(long bytes) {
        reservedBytes += bytes;
    }

    @Override
    public void resume(Runnable task) {
        listener.resume(task);
    }

    /** Releases what {@link #acquire} reserved. Called when the response is about to be queued. */
    public void releaseReservation() {
        if (reservedBytes != 0) {
            long bytes = reservedBytes;
            reservedBytes = 0;
            limiter.release(bytes);
        }
    }

    public CallAccount memory() {
        return memory;
    }

    @Override
    public void onMemoryAvailable() {
        if (isWritable()) {
            unblock();
            listener.onWritable();
        }
    }

    @Override
    public boolean isBlocked() {
        return !writer.isWritable(stream, 0);
    }

    @Override
    public void evict() {
        writer.evict(stream, listener.onEvicted());
    }

    /** Sets the queued bytes at which the stream becomes unwritable, up to {@link WireLimits#streamQueueBytes}. */
    public void setMaxQueuedBytes(int bytes) {
        maxQueuedBytes = Math.min(bytes, connection.config().limits().streamQueueBytes());
    }

    /** Returns whether more data should be written. If not, {@link Listener#onWritable} is called later. */
    public boolean isWritable() {
        boolean writable = hasCapacity();
        if (!writable && !blocked && open) {
            blocked = true;
            blockedStreams.streams.add(this);
        }
        return writable;
    }

    private boolean hasCapacity() {
        return open
                && memory.queuedBytes() < maxQueuedBytes
                && writer.isWritable(stream, memory.queuedBytes())
                && memory.isWritable();
    }

    /** Called when queued bytes were written to the socket or discarded. */
    void onSent(int bytes) {
        memory.onSent(bytes);
        blockedStreams.recheck(this);
        if (closeWhenSent) {
            writer.closeLocal(stream);
        }
    }

    private void unblock() {
        blocked = false;
        blockedStreams.streams.remove(this);
        blockedStreams.toRecheck.remove(this);
    }

    /**
     * The unwritable streams of a connection. They are rechecked after window updates and completed writes, but never
     * from within a write. The check runs after the next I/O poll; otherwise a client that reads as fast as its stream
     * is refilled would monopolize the event loop.
     */
    static final class BlockedStreams {
        private final Connection connection;
        private final Set<ServerStream> streams = new LinkedHashSet<>();
        private final Set<ServerStream> toRecheck = new LinkedHashSet<>();
        private final Runnable recheckTask = this::runRecheck;
        private boolean scheduled;

        BlockedStreams(Connection connection) {
            this.connection = connection;
        }

        void recheck(ServerStream stream) {
            if (stream.blocked) {
                toRecheck.add(stream);
                schedule();
            }
        }

        void recheckAll() {
            if (!streams.isEmpty()) {
                toRecheck.addAll(streams);
                schedule();
            }
        }

        private void schedule() {
            if (!scheduled) {
                scheduled = true;
                connection.executeAfterPoll(recheckTask);
            }
        }

        private void runRecheck() {
            scheduled = false;
            List<ServerStream> batch = List.copyOf(toRecheck);
            toRecheck.clear();
            for (ServerStream stream : batch) {
                if (stream.blocked && stream.hasCapacity()) {
                    stream.unblock();
                    stream.listener.onWritable();
                }
            }
        }
    }
}
