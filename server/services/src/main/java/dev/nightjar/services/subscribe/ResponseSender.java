/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import dev.nightjar.proto.v1.Bookmark;
import dev.nightjar.proto.v1.Reset;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.proto.v1.Synced;
import dev.nightjar.services.ProtoEncoding;
import dev.nightjar.wire.RawCall;
import io.netty.buffer.ByteBuf;
import java.nio.charset.StandardCharsets;
import java.util.function.LongFunction;

/**
 * Frames and sends the responses of one subscription, and records how far its client has come. Confined to the call's
 * event loop.
 */
final class ResponseSender {
    private static final int TAG_RESUME_REVISION = 0x08;
    private static final int TAG_RESUME_TOKEN = 0x12;
    private static final int TAG_SNAPSHOT = 0x22;
    private static final int TAG_CHANGES = 0x32;
    private static final int MAX_HEAD_BYTES =
            ProtoEncoding.PREFIX_BYTES + 2 * (1 + ProtoEncoding.MAX_VARINT_BYTES) + 2 + ResumeToken.LENGTH;

    private final RawCall call;
    private final LongFunction<String> tokens;
    private long resumeRevision;
    private long sentBytes;
    private long lastSentNanos = System.nanoTime();

    /**
     * @param tokens returns the resume token for a revision
     * @param resumeAfter the revision that the client has, or 0
     */
    ResponseSender(RawCall call, LongFunction<String> tokens, long resumeAfter) {
        this.call = call;
        this.tokens = tokens;
        this.resumeRevision = resumeAfter;
    }

    /**
     * Returns the revision that the client reaches with the responses so far, or 0 inside a snapshot or transaction.
     */
    long resumeRevision() {
        return resumeRevision;
    }

    /** Returns the bytes that have left the call's queue. */
    long readBytes() {
        return sentBytes - call.queuedBytes();
    }

    /** Returns the time since the last response. */
    long idleNanos() {
        return System.nanoTime() - lastSentNanos;
    }

    void reset(Reset.Reason reason) {
        send(SubscribeResponse.newBuilder().setReset(Reset.newBuilder().setReason(reason)));
    }

    /** Sends a copy of an encoded {@code SnapshotChunk}. */
    void snapshot(ByteBuf chunk) {
        send(TAG_SNAPSHOT, chunk, 0);
    }

    void synced(long revision) {
        send(SubscribeResponse.newBuilder()
                .setResumeRevision(revision)
                .setResumeToken(tokens.apply(revision))
                .setSynced(Synced.getDefaultInstance()));
    }

    /**
     * Sends a copy of encoded {@code Changes}.
     *
     * @param revision 0 if they end inside a transaction
     */
    void changes(ByteBuf events, long revision) {
        send(TAG_CHANGES, events, revision);
    }

    void bookmark(long revision) {
        send(SubscribeResponse.newBuilder()
                .setResumeRevision(revision)
                .setResumeToken(tokens.apply(revision))
                .setBookmark(Bookmark.getDefaultInstance()));
    }

    private void send(SubscribeResponse.Builder response) {
        sendFrame(ProtoEncoding.frame(call, response.build()), response.getResumeRevision());
    }

    private void send(int tag, ByteBuf content, long revision) {
        int length = content.readableBytes();
        ByteBuf out = ProtoEncoding.beginFrame(call.buffer(MAX_HEAD_BYTES + length));
        ProtoEncoding.writeVarintField(out, TAG_RESUME_REVISION, revision);
        if (revision != 0) {
            ProtoEncoding.writeBytesField(
                    out, TAG_RESUME_TOKEN, tokens.apply(revision).getBytes(StandardCharsets.US_ASCII));
        }
        ProtoEncoding.writeVarint(out.writeByte(tag), length);
        sendFrame(ProtoEncoding.endFrame(out.writeBytes(content, content.readerIndex(), length)), revision);
    }

    private void sendFrame(ByteBuf frame, long revision) {
        resumeRevision = revision;
        sentBytes += frame.readableBytes();
        lastSentNanos = System.nanoTime();
        call.send(frame);
    }
}
