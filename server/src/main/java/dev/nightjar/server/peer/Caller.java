/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.peer;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.ServerUrl;
import io.netty.handler.codec.http2.Http2Headers;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;
import java.util.Map;

/**
 * Who opens a stream to another member, as the request's headers tell. An immutable value.
 *
 * @param clusterId of the caller's cluster
 * @param member the caller
 */
record Caller(long clusterId, MemberId member) {

    /** Goes up when members of different versions would not understand each other. */
    private static final String PROTOCOL = "1";

    private static final String PROTOCOL_HEADER = "nightjar-protocol";
    private static final String CLUSTER_HEADER = "nightjar-cluster";
    private static final String FROM_HEADER = "nightjar-from";
    private static final String TO_HEADER = "nightjar-to";
    private static final String URLS_HEADER = "nightjar-peer-urls";
    private static final String HELLO_HEADER = "nightjar-hello";

    /**
     * What is told to a member that is called.
     *
     * @param urls where the caller is reached
     * @param hello see {@link Handshake#hello}
     */
    Map<String, String> headers(MemberId target, List<ServerUrl> urls, ByteBuffer hello) {
        return Map.of(
                PROTOCOL_HEADER,
                PROTOCOL,
                CLUSTER_HEADER,
                Long.toHexString(clusterId),
                FROM_HEADER,
                member.toString(),
                TO_HEADER,
                target.toString(),
                URLS_HEADER,
                ServerUrl.join(urls),
                HELLO_HEADER,
                StandardCharsets.US_ASCII
                        .decode(Base64.getEncoder().encode(hello))
                        .toString());
    }

    /** The caller's {@link Handshake#hello}; empty if it sent none. */
    static ByteBuffer hello(Http2Headers headers) throws RefusedException {
        try {
            return ByteBuffer.wrap(Base64.getDecoder().decode(text(headers, HELLO_HEADER)));
        } catch (IllegalArgumentException e) {
            throw new RefusedException("malformed hello: " + e.getMessage());
        }
    }

    /** Where the caller says that it is reached; nowhere if it says nothing that can be read. */
    static List<ServerUrl> urls(Http2Headers headers) {
        String text = text(headers, URLS_HEADER);
        try {
            return text.isEmpty() ? List.of() : ServerUrl.parseList(text);
        } catch (ConfigException e) {
            return List.of();
        }
    }

    /**
     * Who calls.
     *
     * @param self who is called
     * @throws RefusedException if this is not how members speak, or if somebody else is meant
     */
    static Caller read(Http2Headers headers, MemberId self) throws RefusedException {
        if (!text(headers, PROTOCOL_HEADER).equals(PROTOCOL)) {
            throw new RefusedException("members speak protocol " + PROTOCOL + " here");
        }
        if (headers.contains("grpc-encoding")) { // 160 kB could inflate to the largest message of a member
            throw new RefusedException("members do not compress");
        }
        if (!text(headers, TO_HEADER).equals(self.toString())) {
            throw new RefusedException("member ID mismatch: this is " + self);
        }
        try {
            return new Caller(
                    Long.parseUnsignedLong(text(headers, CLUSTER_HEADER), 16),
                    MemberId.parse(text(headers, FROM_HEADER)));
        } catch (NumberFormatException e) {
            throw new RefusedException("malformed ID: " + e.getMessage());
        }
    }

    private static String text(Http2Headers headers, String name) {
        CharSequence value = headers.get(name);
        return value == null ? "" : value.toString();
    }

    /** A call that is not answered; the message is for the caller. */
    static final class RefusedException extends Exception {
        private static final long serialVersionUID = 1;

        RefusedException(String message) {
            super(message);
        }
    }
}
