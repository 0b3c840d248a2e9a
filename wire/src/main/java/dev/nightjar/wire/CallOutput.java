/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import dev.nightjar.wire.grpc.GrpcHeaders;
import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2Stream;

/**
 * What a call sends to the client, and how much of it is on the way: begins the answer, compresses, counts. Owned by
 * the call's loop. Used while the call is open, except for what leaves afterwards.
 */
final class CallOutput {

    static final Status READS_TOO_LITTLE =
            Status.RESOURCE_EXHAUSTED.withDescription("too many unread answers on this connection");

    private static final Status SERVER_FULL = Status.RESOURCE_EXHAUSTED.withDescription("too many unread responses");

    /** An answer that goes out however much is queued already: it costs no more than the call itself. */
    private static final int SMALL_ANSWER_BYTES = 16 * 1024;

    /**
     * Queued bytes beyond which a call that sends parts takes no more: enough to fill a network, little for each call.
     */
    static final int PART_QUEUE_BYTES = 256 * 1024;

    /** Larger messages are not compressed here, which would hold up the loop for a millisecond and more. */
    private static final int GZIP_BYTES = 64 * 1024;

    private final GrpcCall call;
    private final ServerConnection connection;
    private final Http2Stream stream;
    private final boolean gzip;
    private final StreamOutput output;

    private boolean headersSent;

    CallOutput(GrpcCall call, ServerConnection connection, Http2Stream stream, boolean gzip) {
        this.call = call;
        this.connection = connection;
        this.stream = stream;
        this.gzip = gzip;
        output = new StreamOutput(connection, stream, call);
    }

    StreamOutput stream() {
        return output;
    }

    /** Begins the answer with metadata; does nothing if it has begun. */
    void sendHeaders(Metadata metadata) {
        if (!headersSent) {
            headersSent = true;
            connection.output().writeHeaders(stream, GrpcHeaders.responseHeaders(gzip, metadata));
        }
    }

    /** Queues whole messages, and takes the buffer over. */
    void send(ByteBuf framedMessages, int messages) {
        output.limit(Integer.MAX_VALUE);
        if (begins(framedMessages)) {
            int bytes = framedMessages.readableBytes() - messages * MessageDeframer.PREFIX_BYTES;
            connection.config().observer().messagesSent(call.method(), messages, bytes);
            output.write(
                    gzip
                            ? Gzip.deflateFrames(
                                    framedMessages, GZIP_BYTES, connection.ctx().alloc())
                            : framedMessages);
        }
    }

    /** Queues a part of a message, as it is, and takes the buffer over. */
    void sendPart(ByteBuf part, boolean first) {
        output.limit(PART_QUEUE_BYTES);
        if (begins(part)) {
            int bytes = part.readableBytes() - (first ? MessageDeframer.PREFIX_BYTES : 0);
            connection.config().observer().messagesSent(call.method(), first ? 1 : 0, bytes);
            output.write(part);
        }
    }

    boolean compresses() {
        return gzip;
    }

    /** Sees to it that the answer has begun; false if the connection has no room for it, and the call is ended. */
    private boolean begins(ByteBuf data) {
        output.made();
        if (headersSent) {
            return true;
        }
        AnswerRoom room = connection.room();
        if (data.readableBytes() > SMALL_ANSWER_BYTES && (room.isOverfull() || room.isExhausted())) {
            data.release();
            call.fail(room.isOverfull() ? READS_TOO_LITTLE : SERVER_FULL);
            return false;
        }
        headersSent = true;
        connection
                .output()
                .writeHeaders(stream, gzip ? GrpcHeaders.GZIP_RESPONSE_HEADERS : GrpcHeaders.RESPONSE_HEADERS);
        return true;
    }

    /** Ends the answer. */
    void finish(Status status, Metadata trailers) {
        Http2Headers block =
                headersSent ? GrpcHeaders.trailers(status, trailers) : GrpcHeaders.trailersOnly(200, status, trailers);
        connection.output().writeEnd(stream, block);
    }
}
