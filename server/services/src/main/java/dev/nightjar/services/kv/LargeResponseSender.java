/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.kv;

import dev.nightjar.mvcc.read.ChunkedRead;
import dev.nightjar.mvcc.read.RangeCursor.ReadTooLargeException;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.services.CallTasks;
import dev.nightjar.services.ChunkSender;
import dev.nightjar.services.ChunkedResponse;
import dev.nightjar.services.ChunkedResponse.Envelope;
import dev.nightjar.services.ReadResult;
import dev.nightjar.services.UnaryCall;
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

    private static final Status NO_MEMORY = Status.RESOURCE_EXHAUSTED.withDescription(
            "etcdserver: no memory for the response, because other clients have not read their responses yet");

    /** The Java client does not retry an error with the words "does not fit into". */
    private static final Status SORT_TOO_LARGE = Status.RESOURCE_EXHAUSTED.withDescription(
            "nightjar: sorting the range does not fit into the member's memory");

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

    static Status statusOf(ReadTooLargeException failure) {
        return failure.isPermanent() ? SORT_TOO_LARGE : NO_MEMORY;
    }

    /** Runs on a reader thread. Takes ownership of {@code body}. */
    ReadResult prepare(RawCall call, Envelope envelope, ChunkedRead body) {
        long bytes = envelope.messageBytes();
        boolean whole = bytes <= MAX_UNCHUNKED_BYTES && call.memory().isReserved(bytes);
        boolean compressed = !whole
                && call.isCompressionEnabled()
                && bytes <= MAX_COMPRESSED_BYTES
                && call.memory().isReserved(2 * bytes);
        if (!whole && !compressed && bytes <= MAX_MESSAGE_BYTES) {
            return new ReadResult.Chunked(chunkReaders, envelope, body);
        }
        try (body) {
            if (bytes > MAX_MESSAGE_BYTES) {
                return new ReadResult.Failed(tooLarge(bytes));
            }
            ByteBuf response = KvEncoder.encodeUnchunked(call, envelope, body);
            return new ReadResult.Encoded(compressed ? call.compress(response) : response);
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
        } else if (!call.offload(readers, () -> measure(call, result), read -> send(call, result, read, retries))) {
            result.discard();
        }
    }

    /** Runs on a reader thread. */
    private ReadResult measure(UnaryCall call, Result.Deferred result) {
        try {
            ChunkedRead body = result.response().measure(budget);
            return prepare(call.raw(), encoder.envelope(result.revision(), body), body);
        } catch (ReadTooLargeException e) {
            if (!e.isPermanent()) {
                return new ReadResult.TooLarge(0);
            }
            result.discard();
            return new ReadResult.Failed(SORT_TOO_LARGE);
        } catch (RuntimeException | Error e) {
            result.discard();
            throw e;
        }
    }

    private void send(UnaryCall call, Result.Deferred result, ReadResult read, int retries) {
        if (!(read instanceof ReadResult.TooLarge)) {
            call.respond(read);
        } else if (retries > 0) {
            CallTasks.retryLater(call.raw(), () -> respond(call, result, retries - 1));
        } else {
            result.discard();
            call.finish(NO_MEMORY);
        }
    }
}
