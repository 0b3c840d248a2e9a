/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.kv;

import dev.nightjar.mvcc.ChunkedRead;
import dev.nightjar.mvcc.RangeCursor.ReadTooLargeException;
import dev.nightjar.mvcc.ResponseBudget;
import dev.nightjar.services.CallTasks;
import dev.nightjar.services.ChunkSender;
import dev.nightjar.services.ChunkedResponse;
import dev.nightjar.services.ChunkedResponse.Envelope;
import dev.nightjar.services.UnaryCall;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.Result;
import dev.nightjar.wire.RawCall;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.util.concurrent.Executor;

/**
 * Sends responses that are read on a reader thread: up to 1 MiB in one buffer if the call has reserved that much, and
 * otherwise as a {@link ChunkedResponse}.
 *
 * <p>A message can only be compressed as a whole, because its length comes first. A client that requests compression
 * therefore gets responses up to 16 MiB compressed and larger ones uncompressed, which gRPC allows per message.
 */
final class LargeResponseSender {

    /** Copying this much takes well under a millisecond. */
    static final long MAX_UNCHUNKED_BYTES = 1 << 20;

    /** Compressing this much occupies a reader thread for most of a second. */
    static final long MAX_COMPRESSED_BYTES = 16 << 20;

    /** The limit of gRPC. */
    static final long MAX_MESSAGE_BYTES = Integer.MAX_VALUE;

    static final Status NO_MEMORY = Status.RESOURCE_EXHAUSTED.withDescription(
            "etcdserver: no memory for the response, other responses wait for their clients");

    /** Ten seconds of retries, in which other responses complete unless their clients have stalled. */
    private static final int MAX_MEMORY_RETRIES = 500;

    private final Executor readers;
    private final ChunkSender.Readers chunkReaders;
    private final ResponseBudget budget;
    private final KvEncoder encoder;

    LargeResponseSender(Executor readers, ChunkSender.Readers chunkReaders, ResponseBudget budget, KvEncoder encoder) {
        this.readers = readers;
        this.chunkReaders = chunkReaders;
        this.budget = budget;
        this.encoder = encoder;
    }

    static Status tooLarge(long bytes) {
        return Status.RESOURCE_EXHAUSTED.withDescription(
                "grpc: trying to send message larger than max (" + bytes + " vs. " + MAX_MESSAGE_BYTES + ")");
    }

    /** Runs on a reader thread and returns the step that sends the response. Takes ownership of {@code body}. */
    Runnable prepare(UnaryCall call, Envelope envelope, ChunkedRead body) {
        boolean transferred = false;
        try {
            RawCall raw = call.raw();
            long bytes = envelope.messageBytes();
            if (bytes > MAX_MESSAGE_BYTES) {
                return () -> call.finish(tooLarge(bytes));
            }
            if (bytes <= MAX_UNCHUNKED_BYTES && raw.memory().isReserved(bytes)) {
                ByteBuf response = KvEncoder.encodeUnchunked(raw, envelope, body);
                return () -> call.respond(response);
            }
            if (raw.isCompressionEnabled()
                    && bytes <= MAX_COMPRESSED_BYTES
                    && raw.memory().isReserved(2 * bytes)) {
                ByteBuf response = raw.compress(KvEncoder.encodeUnchunked(raw, envelope, body));
                return () -> call.respond(response);
            }
            transferred = true;
            return () -> call.respond(new ChunkedResponse(call, chunkReaders, envelope, body));
        } finally {
            if (!transferred) {
                body.close();
            }
        }
    }

    /**
     * Reads and sends a deferred response, and takes ownership of it. The command has already been applied, so this
     * waits for memory where a plain read would be rejected.
     */
    void respond(UnaryCall call, Result.Deferred result) {
        respond(call, result, MAX_MEMORY_RETRIES);
    }

    private void respond(UnaryCall call, Result.Deferred result, int retries) {
        if (call.isClosed()) {
            result.discard();
            call.release();
        } else if (!CallTasks.tryOffload(call.raw(), readers, () -> measure(call, result, retries))) {
            result.discard();
            call.runFinalStep(() -> call.fail(ApiError.STOPPED));
        }
    }

    /** Runs on a reader thread and returns the next step for the event loop. */
    private Runnable measure(UnaryCall call, Result.Deferred result, int retries) {
        try {
            ChunkedRead body = result.response().measure(budget);
            Runnable send = prepare(call, encoder.envelope(result.revision(), body), body);
            return () -> call.runFinalStep(send);
        } catch (ReadTooLargeException e) {
            if (retries > 0) {
                return () -> CallTasks.retryLater(call.raw(), () -> respond(call, result, retries - 1));
            }
            result.discard();
            return () -> call.runFinalStep(() -> call.finish(NO_MEMORY));
        } catch (RuntimeException | Error e) {
            result.discard();
            return () -> call.runFinalStep(() -> call.failInternal(e));
        }
    }
}
