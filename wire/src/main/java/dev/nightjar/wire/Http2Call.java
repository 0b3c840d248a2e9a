/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Stream;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A plain request on an HTTP/2 stream that comes and is answered piece by piece. Owned by the connection's loop.
 *
 * <p>What comes before it is asked for is gathered, and its bytes are not given back to the client's window until then.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
final class Http2Call extends StreamCall implements HttpCall {

    private final Http2Stream stream;
    private final Http2Request request;
    private final StreamOutput output;
    private final Listener listener;
    private final RequestBudget.Reservation reservation;

    private @Nullable ByteBuf received;
    private boolean wanted;
    private boolean delivering;
    private boolean ended;
    private boolean endTold;

    /** Nothing more is sent, by whatever reason. */
    private boolean over;

    Http2Call(
            ServerConnection connection,
            Http2Stream stream,
            Http2Request request,
            Function<HttpCall, Listener> handler) {
        super(connection);
        this.stream = stream;
        this.request = request;
        output = new StreamOutput(connection, stream, request);
        reservation = connection.account().reserve(this::evict);
        listener = handler.apply(this);
    }

    StreamOutput output() {
        return output;
    }

    // ---- Inbound ----

    /** See {@link StreamOwner#onData}. */
    int onData(ByteBuf data, boolean endOfStream) {
        int bytes = data.readableBytes();
        if (over) {
            return bytes;
        }
        ByteBuf kept = received;
        if (kept == null) {
            kept = connection.ctx().alloc().buffer(bytes);
            received = kept;
        }
        kept.writeBytes(data);
        ended |= endOfStream;
        if (reservation.tryResize(kept.capacity())) {
            deliverLater();
        } else {
            evict();
        }
        return 0;
    }

    /** Drops the request's bytes, and resets the stream unless the listener ends the response. */
    private void evict() {
        listener.onInputFailed(RequestBudget.TOO_MANY_BYTES);
        if (!over) {
            abort();
            listener.onClosed();
        }
    }

    @Override
    public RequestBudget.Reservation reserve(Runnable onEvicted) {
        return connection.account().reserve(onEvicted);
    }

    void onHalfClose() {
        ended = true;
        deliverLater();
    }

    @Override
    public void read() {
        wanted = true;
        deliverLater();
    }

    /** In a task of its own: what the listener does may bring more. */
    private void deliverLater() {
        if (wanted && !delivering && (received != null || (ended && !endTold))) {
            delivering = true;
            connection.loop().execute(this::deliver);
        }
    }

    private void deliver() {
        delivering = false;
        ByteBuf piece = received;
        if (over || !wanted) {
            return;
        }
        wanted = false;
        if (piece == null) {
            endTold = true;
            listener.onEnd();
            return;
        }
        received = null;
        int bytes = piece.readableBytes();
        reservation.release();
        connection.giveBack(stream, bytes);
        try {
            listener.onBody(piece);
        } finally {
            piece.release();
        }
    }

    private void drop() {
        ByteBuf kept = received;
        if (kept != null) {
            received = null;
            int bytes = kept.readableBytes();
            reservation.release();
            connection.giveBack(stream, bytes);
            kept.release();
        }
    }

    void onStreamClosed() {
        if (!over) {
            close();
            listener.onClosed();
        }
    }

    void onMaybeWritable() {
        if (output.unblock()) {
            listener.onWritable();
        }
    }

    private void close() {
        over = true;
        drop();
        output.close();
    }

    // ---- the answer ----

    @Override
    public void begin(int status, String contentType, Map<String, String> headers) {
        if (!over) {
            connection.output().writeHeaders(stream, request.answer(status, contentType, headers));
        }
    }

    @Override
    public void send(ByteBuf piece) {
        if (over || !piece.isReadable()) {
            piece.release();
            return;
        }
        output.made();
        output.write(piece);
    }

    @Override
    public void keeps(int bytes) {
        connection.config().unread().add(bytes);
    }

    @Override
    public void end() {
        if (!over) {
            close();
            connection.output().writeLastData(stream, request, Unpooled.EMPTY_BUFFER);
        }
    }

    @Override
    public void abort() {
        if (!over) {
            close();
            var ctx = connection.ctx();
            connection.resetStream(ctx, stream.id(), Http2Error.INTERNAL_ERROR.code(), ctx.newPromise());
            connection.output().requestFlush();
        }
    }

    // ---- the connection ----

    @Override
    public boolean isWritable() {
        return output.isWritable();
    }

    @Override
    public void whenRoom(long expectedBytes, Runnable make) {
        if (!over && !connection.room().ask(request, expectedBytes, make)) {
            abort();
            listener.onClosed();
        }
    }

    @Override
    public long queuedBytes() {
        return output.queuedBytes();
    }
}
