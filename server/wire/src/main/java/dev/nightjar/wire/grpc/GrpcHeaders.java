/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.grpc;

import io.grpc.Status;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.ReadOnlyHttp2Headers;
import io.netty.util.AsciiString;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/** Encodes and decodes gRPC's HTTP/2 headers: content type, timeout and status. */
public final class GrpcHeaders {

    public static final AsciiString CONTENT_TYPE = AsciiString.cached("content-type");
    public static final AsciiString GRPC = AsciiString.cached("application/grpc");
    static final AsciiString TIMEOUT = AsciiString.cached("grpc-timeout");
    static final AsciiString ENCODING = AsciiString.cached("grpc-encoding");
    private static final AsciiString ACCEPT_ENCODING = AsciiString.cached("grpc-accept-encoding");
    public static final AsciiString STATUS = AsciiString.cached("grpc-status");
    public static final AsciiString MESSAGE = AsciiString.cached("grpc-message");
    static final AsciiString GZIP = AsciiString.cached("gzip");
    static final AsciiString IDENTITY = AsciiString.cached("identity");
    private static final AsciiString SUPPORTED_ENCODINGS = AsciiString.cached("gzip,identity");
    public static final AsciiString POST = AsciiString.cached("POST");

    /** Returned by {@link #parseTimeoutNanos} for an invalid value. */
    public static final long MALFORMED_TIMEOUT = -1;

    private static final AsciiString OK_200 = AsciiString.cached("200");

    static final Http2Headers RESPONSE_HEADERS = ReadOnlyHttp2Headers.serverHeaders(false, OK_200, CONTENT_TYPE, GRPC);

    static final Http2Headers GZIP_RESPONSE_HEADERS =
            ReadOnlyHttp2Headers.serverHeaders(false, OK_200, CONTENT_TYPE, GRPC, ENCODING, GZIP);

    private static final Http2Headers OK_TRAILERS =
            ReadOnlyHttp2Headers.trailers(false, STATUS, AsciiString.cached("0"));

    private static final List<AsciiString> CODES = IntStream.range(0, Status.Code.values().length)
            .mapToObj(code -> AsciiString.cached(Integer.toString(code)))
            .toList();
    private static final HexFormat HEX = HexFormat.of().withUpperCase();

    private static final int MAX_TIMEOUT_DIGITS = 8;

    private GrpcHeaders() {}

    /** Returns whether a content type is gRPC, with or without a message format suffix. gRPC-Web does not match. */
    static boolean isGrpc(CharSequence contentType) {
        int length = GRPC.length();
        if (contentType.length() < length || !AsciiString.regionMatches(contentType, true, 0, GRPC, 0, length)) {
            return false;
        }
        if (contentType.length() == length) {
            return true;
        }
        char next = contentType.charAt(length);
        return next == '+' || next == ';';
    }

    /** Returns the trailers that end a response. */
    static Http2Headers trailers(Status status) {
        if (status.isOk() && status.getDescription() == null) {
            return OK_TRAILERS;
        }
        return addStatus(new DefaultHttp2Headers(false), status);
    }

    /** Returns the single header block of a Trailers-Only response. */
    static Http2Headers trailersOnly(int httpStatus, Status status) {
        Http2Headers headers = new DefaultHttp2Headers(false)
                .status(AsciiString.of(Integer.toString(httpStatus)))
                .set(CONTENT_TYPE, GRPC);
        return addStatus(headers, status);
    }

    private static Http2Headers addStatus(Http2Headers headers, Status status) {
        headers.set(STATUS, CODES.get(status.getCode().value()));
        String description = status.getDescription();
        if (description != null) {
            headers.set(MESSAGE, percentEncode(description));
        }
        if (status.getCode() == Status.Code.UNIMPLEMENTED) {
            headers.set(ACCEPT_ENCODING, SUPPORTED_ENCODINGS);
        }
        return headers;
    }

    /** Percent-encodes the UTF-8 bytes of a status message, except for printable ASCII other than {@code %}. */
    static CharSequence percentEncode(String text) {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        var out = new StringBuilder(bytes.length + 16);
        for (byte b : bytes) {
            if (b >= ' ' && b <= '~' && b != '%') {
                out.append((char) b);
            } else {
                HEX.toHexDigits(out.append('%'), b);
            }
        }
        return AsciiString.of(out);
    }

    /**
     * Parses a {@code grpc-timeout} value, which is up to eight digits followed by a unit.
     *
     * @return nanoseconds, saturated at {@link Long#MAX_VALUE}, or {@link #MALFORMED_TIMEOUT}
     */
    public static long parseTimeoutNanos(CharSequence text) {
        int digits = text.length() - 1;
        if (digits < 1 || digits > MAX_TIMEOUT_DIGITS) {
            return MALFORMED_TIMEOUT;
        }
        long value = 0;
        for (int i = 0; i < digits; i++) {
            char c = text.charAt(i);
            if (c < '0' || c > '9') {
                return MALFORMED_TIMEOUT;
            }
            value = value * 10 + (c - '0');
        }
        return switch (text.charAt(digits)) {
            case 'n' -> value;
            case 'u' -> TimeUnit.MICROSECONDS.toNanos(value);
            case 'm' -> TimeUnit.MILLISECONDS.toNanos(value);
            case 'S' -> TimeUnit.SECONDS.toNanos(value);
            case 'M' -> TimeUnit.MINUTES.toNanos(value);
            case 'H' -> TimeUnit.HOURS.toNanos(value);
            default -> MALFORMED_TIMEOUT;
        };
    }
}
