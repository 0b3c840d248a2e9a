/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.grpc;

import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.ReadOnlyHttp2Headers;
import io.netty.util.AsciiString;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/** Encodes and decodes gRPC's HTTP/2 headers: content type, timeout, status and custom metadata. */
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

    /** Protocol headers, which are never exposed as or taken from custom metadata. */
    private static final Set<String> RESERVED = Set.of(
            "content-type",
            "te",
            "grpc-timeout",
            "grpc-encoding",
            "grpc-accept-encoding",
            "grpc-status",
            "grpc-message",
            "content-length",
            "connection");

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

    /** Returns the response headers with custom metadata. */
    static Http2Headers responseHeaders(boolean gzip, Metadata metadata) {
        if (metadata.keys().isEmpty()) {
            return gzip ? GZIP_RESPONSE_HEADERS : RESPONSE_HEADERS;
        }
        Http2Headers headers = new DefaultHttp2Headers(false).status(OK_200).set(CONTENT_TYPE, GRPC);
        if (gzip) {
            headers.set(ENCODING, GZIP);
        }
        writeMetadata(metadata, headers);
        return headers;
    }

    /** Returns the trailers that end a response. */
    static Http2Headers trailers(Status status, Metadata trailers) {
        if (status.isOk() && status.getDescription() == null && trailers.keys().isEmpty()) {
            return OK_TRAILERS;
        }
        return addStatus(new DefaultHttp2Headers(false), status, trailers);
    }

    /** Returns the single header block of a Trailers-Only response. */
    static Http2Headers trailersOnly(int httpStatus, Status status, Metadata trailers) {
        Http2Headers headers = new DefaultHttp2Headers(false)
                .status(AsciiString.of(Integer.toString(httpStatus)))
                .set(CONTENT_TYPE, GRPC);
        return addStatus(headers, status, trailers);
    }

    private static Http2Headers addStatus(Http2Headers headers, Status status, Metadata trailers) {
        headers.set(STATUS, CODES.get(status.getCode().value()));
        String description = status.getDescription();
        if (description != null) {
            headers.set(MESSAGE, percentEncode(description));
        }
        if (status.getCode() == Status.Code.UNIMPLEMENTED) {
            headers.set(ACCEPT_ENCODING, SUPPORTED_ENCODINGS);
        }
        writeMetadata(trailers, headers);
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

    /**
     * Extracts the custom metadata from request headers. Values of {@code -bin} headers are base64-decoded.
     *
     * @throws IllegalArgumentException if a binary value is not valid base64
     */
    static Metadata readMetadata(Http2Headers headers) {
        var metadata = new Metadata();
        for (Map.Entry<CharSequence, CharSequence> header : headers) {
            String name = header.getKey().toString();
            if (!name.startsWith(":") && !RESERVED.contains(name) && isMetadataKey(name)) {
                addMetadata(metadata, name, header.getValue());
            }
        }
        return metadata;
    }

    private static void addMetadata(Metadata metadata, String name, CharSequence value) {
        if (name.endsWith(Metadata.BINARY_HEADER_SUFFIX)) {
            Metadata.Key<byte[]> key = Metadata.Key.of(name, Metadata.BINARY_BYTE_MARSHALLER);
            for (String part : value.toString().split(",", -1)) {
                metadata.put(key, decodeBinary(name, part.trim()));
            }
        } else {
            metadata.put(Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER), value.toString());
        }
    }

    private static byte[] decodeBinary(String name, String base64) {
        try {
            return Base64.getDecoder().decode(base64);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(
                    "malformed binary metadata \"" + base64 + "\" in header \"" + name + "\"", e);
        }
    }

    private static void writeMetadata(Metadata metadata, Http2Headers headers) {
        for (String name : metadata.keys()) {
            if (RESERVED.contains(name)) {
                continue;
            }
            AsciiString key = AsciiString.of(name);
            if (name.endsWith(Metadata.BINARY_HEADER_SUFFIX)) {
                for (byte[] value : values(metadata, Metadata.Key.of(name, Metadata.BINARY_BYTE_MARSHALLER))) {
                    headers.add(key, Base64.getEncoder().withoutPadding().encodeToString(value));
                }
            } else {
                headers.add(key, values(metadata, Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER)));
            }
        }
    }

    private static <T> Iterable<T> values(Metadata metadata, Metadata.Key<T> key) {
        return Objects.requireNonNullElse(metadata.getAll(key), List.of());
    }

    private static boolean isMetadataKey(String name) {
        return !name.isEmpty()
                && name.chars()
                        .allMatch(c ->
                                (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_' || c == '.');
    }
}
