/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import com.google.common.primitives.Bytes;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.DefaultHttp2HeadersEncoder;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Flags;
import io.netty.handler.codec.http2.Http2FrameTypes;
import io.netty.handler.codec.http2.Http2Headers;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.zip.GZIPOutputStream;

/** Encodes the client side of an HTTP/2 connection, independently of any frames from the server. */
final class Http2Frames {
    static final int END_STREAM = Http2Flags.END_STREAM;

    private static final int HEADER_BYTES = 9;
    private static final int MAX_FRAME_BYTES = 16 << 10;

    /**
     * The connection preface. It also maximizes the client's flow-control windows and acknowledges the server's
     * settings.
     */
    static final byte[] PREFACE = Bytes.concat(
            Template.text("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"),
            frame(Http2FrameTypes.SETTINGS, 0, 0, new byte[] {0, 4, 0x7f, 0, 0, 0}),
            frame(Http2FrameTypes.SETTINGS, Http2Flags.ACK, 0, new byte[0]),
            frame(Http2FrameTypes.WINDOW_UPDATE, 0, 0, new byte[] {0x7f, 0, 0, 0}));

    private Http2Frames() {}

    static byte[] frame(int type, int flags, int stream, byte[] payload) {
        return ByteBuffer.allocate(HEADER_BYTES + payload.length)
                .putInt(payload.length << 8 | type)
                .put((byte) flags)
                .putInt(stream)
                .put(payload)
                .array();
    }

    /** Returns the HEADERS frame of a POST. Additional headers are given as alternating names and values. */
    static byte[] headers(int stream, String path, String contentType, String... extraHeaders) {
        Http2Headers headers = new DefaultHttp2Headers(false)
                .method("POST")
                .scheme("http")
                .authority("localhost")
                .path(path)
                .add("content-type", contentType);
        for (int i = 0; i < extraHeaders.length; i += 2) {
            headers.add(extraHeaders[i], extraHeaders[i + 1]);
        }
        ByteBuf block = Unpooled.buffer();
        try (var encoder = new DefaultHttp2HeadersEncoder((_, _) -> true)) { // independent of the dynamic table
            encoder.encodeHeaders(stream, headers, block);
        } catch (Http2Exception e) {
            throw new IllegalArgumentException(e);
        }
        return frame(Http2FrameTypes.HEADERS, Http2Flags.END_HEADERS, stream, ByteBufUtil.getBytes(block));
    }

    /** Splits the bytes into DATA frames and sets the flags on the last one. */
    static byte[] data(int stream, int flags, byte[] bytes) {
        var out = new ByteArrayOutputStream();
        int start = 0;
        do {
            int end = Math.min(bytes.length, start + MAX_FRAME_BYTES);
            byte[] payload = Arrays.copyOfRange(bytes, start, end);
            out.writeBytes(frame(Http2FrameTypes.DATA, end == bytes.length ? flags : 0, stream, payload));
            start = end;
        } while (start < bytes.length);
        return out.toByteArray();
    }

    /** Returns a length-prefixed gRPC message. */
    static byte[] grpcMessage(boolean gzip, byte[] message) {
        byte[] body = gzip ? gzip(message) : message;
        return Bytes.concat(grpcPrefix(gzip, body.length), body);
    }

    static byte[] grpcPrefix(boolean gzip, int length) {
        return ByteBuffer.allocate(5).put((byte) (gzip ? 1 : 0)).putInt(length).array();
    }

    private static byte[] gzip(byte[] bytes) {
        var out = new ByteArrayOutputStream();
        try (var gzip = new GZIPOutputStream(out)) {
            gzip.write(bytes);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return out.toByteArray();
    }

    /** Counts the HEADERS frames in a possibly malformed sequence of frames. */
    static int countRequests(byte[] frames) {
        int requests = 0;
        ByteBuffer in = ByteBuffer.wrap(frames);
        for (int offset = 0;
                offset + HEADER_BYTES <= frames.length;
                offset += HEADER_BYTES + (in.getInt(offset) >>> 8)) {
            requests += frames[offset + 3] == Http2FrameTypes.HEADERS ? 1 : 0;
        }
        return requests;
    }
}
