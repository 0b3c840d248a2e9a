/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.node.peer;

import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.config.Version;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http2.Http2Headers;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * The wire format between members. Each channel is a bidirectional gRPC stream whose request headers identify the
 * sender. After the gRPC length prefix, the messages are:
 *
 * <pre>
 * request:   ID (8 bytes)                   body
 * response:  ID (8 bytes)  status (1 byte)  body, or the reason for the rejection
 * </pre>
 *
 * <p>The first response has ID 0 and accepts or rejects the stream. Its body is the receiver's wall clock in
 * milliseconds (8 bytes) followed by its {@link Handshake#hello}.
 *
 * <p>Both ends can send requests: the dialer's have positive IDs, and the acceptor's negative ones. A message with ID 0 is
 * a signal, whose type is in the next byte. Each end starts with a {@link #KEEPALIVE}; the dialer's says that it is ready
 * for requests.
 */
final class PeerProtocol {
    static final byte OK = 0;
    static final byte REJECTED = 1;

    /** This release only sends the value. Release 0.3.0 needs it to use the read barrier and to record times. */
    private static final byte MINOR_VERSION = 2;

    /** The ID of a request that needs no response. */
    static final long ONE_WAY_ID = Long.MAX_VALUE;

    /**
     * The signal that shows that the connection works. It carries the {@link #MINOR_VERSION} and the sender's wall
     * clock in milliseconds (8 bytes).
     */
    static final int KEEPALIVE = 0;

    /** The signal that asks for an {@link #ACK}. */
    static final int ACK_REQUEST = 1;

    /** The signal that everything before the oldest open {@link #ACK_REQUEST} has arrived. */
    static final int ACK = 2;

    /** The signal that carries a chunk of a large request or response. Only other signals may come between chunks. */
    static final int CHUNK = 3;

    static final int LAST_CHUNK = 4;

    /** With the ordinal of a channel added, the signal that asks the peer to dial that channel. */
    static final int DIAL = 16;

    /** Senders match this text to detect their own removal. */
    static final String MEMBER_REMOVED = "the member has been permanently removed from the cluster";

    static final String MEMBER_STARTING = "this member is still starting";

    private static final String VERSION_HEADER = "nightjar-protocol";
    private static final String CLUSTER_HEADER = "nightjar-cluster";
    private static final String FROM_HEADER = "nightjar-from";
    private static final String TO_HEADER = "nightjar-to";
    private static final String URLS_HEADER = "nightjar-peer-urls";
    private static final String HELLO_HEADER = "nightjar-hello";

    /** This release only sends the header. Release 0.3.0 rejects a stream without it. */
    private static final String DUPLEX_HEADER = "nightjar-duplex";

    static final int GRPC_PREFIX_BYTES = 5;
    private static final int RESPONSE_HEADER_BYTES = Long.BYTES + 1;

    /** The maximum message size, excluding the gRPC prefix. */
    static final int MAX_MESSAGE_BYTES = Transport.MAX_MESSAGE_BYTES + RESPONSE_HEADER_BYTES;

    /** Bodies up to this size are copied behind their header, which is cheaper than a composite buffer. */
    private static final int MAX_COPY_BYTES = 16 << 10;

    /** Netty appends queued writes to a composite buffer, and would copy all of them each time it hit a lower limit. */
    private static final int MAX_COMPONENTS = Integer.MAX_VALUE;

    private PeerProtocol() {}

    /** The member that opens a stream. */
    record Sender(long clusterId, MemberId member) {}

    /** A stream or request is rejected. The message is sent to the peer. */
    static final class RejectedException extends Exception {
        private static final long serialVersionUID = 1;

        RejectedException(String message) {
            super(message);
        }
    }

    /** Returns the gRPC method of a channel, such as {@code nightjar.Peer/Log}. */
    static String methodName(PeerChannel channel) {
        return "nightjar.Peer/" + channel.name().charAt(0)
                + channel.name().substring(1).toLowerCase(Locale.ROOT);
    }

    /** Returns the request headers for a stream to {@code target}, advertising the sender's peer URLs. */
    static Map<String, String> headers(Sender sender, MemberId target, List<ServerUrl> urls, ByteBuffer hello) {
        String encodedHello = StandardCharsets.US_ASCII
                .decode(Base64.getEncoder().encode(hello))
                .toString();
        return Map.of(
                VERSION_HEADER,
                Integer.toString(Version.PEER_PROTOCOL),
                CLUSTER_HEADER,
                Long.toHexString(sender.clusterId),
                FROM_HEADER,
                sender.member.toString(),
                TO_HEADER,
                target.toString(),
                URLS_HEADER,
                ServerUrl.join(urls),
                DUPLEX_HEADER,
                "1",
                HELLO_HEADER,
                encodedHello);
    }

    /** Returns the sender's {@link Version#PEER_PROTOCOL}, or 0 if it is absent or malformed. */
    static int readVersion(Http2Headers headers) {
        return headers.getInt(VERSION_HEADER, 0);
    }

    /**
     * Validates the headers of an inbound stream and returns its sender.
     *
     * @throws RejectedException if they violate the protocol
     */
    static Sender readSender(Http2Headers headers) throws RejectedException {
        if (headers.contains("grpc-encoding")) { // 160 kB could inflate to the maximum message size
            throw new RejectedException("compression is not supported between members");
        }
        try {
            return new Sender(
                    Long.parseUnsignedLong(header(headers, CLUSTER_HEADER), 16),
                    MemberId.parse(header(headers, FROM_HEADER)));
        } catch (NumberFormatException e) {
            throw new RejectedException("malformed ID: " + e.getMessage());
        }
    }

    static boolean isAddressedTo(MemberId member, Http2Headers headers) {
        return header(headers, TO_HEADER).equals(member.toString());
    }

    /** Returns the sender's {@link Handshake#hello}, which is empty if it sent none. */
    static ByteBuffer readHello(Http2Headers headers) throws RejectedException {
        try {
            return ByteBuffer.wrap(Base64.getDecoder().decode(header(headers, HELLO_HEADER)));
        } catch (IllegalArgumentException e) {
            throw new RejectedException("malformed hello: " + e.getMessage());
        }
    }

    /** Returns the sender's advertised peer URLs, or an empty list if they are absent or malformed. */
    static List<ServerUrl> readUrls(Http2Headers headers) {
        String text = header(headers, URLS_HEADER);
        try {
            return text.isEmpty() ? List.of() : ServerUrl.parseList(text);
        } catch (ConfigException e) {
            return List.of();
        }
    }

    private static String header(Http2Headers headers, String name) {
        return headers.get(name, "").toString();
    }

    static ByteBuf signal(int signal) {
        return response(0, (byte) signal, ByteBuffer.allocate(0));
    }

    static ByteBuf keepalive(long clockMillis) {
        return response(
                0,
                (byte) KEEPALIVE,
                ByteBuffer.allocate(1 + Long.BYTES)
                        .put(MINOR_VERSION)
                        .putLong(clockMillis)
                        .flip());
    }

    static boolean isKeepalive(ByteBuf message) {
        int start = message.readerIndex();
        return message.getLong(start) == 0 && message.getByte(start + Long.BYTES) == KEEPALIVE;
    }

    /** Returns a signal that takes the next bytes from {@code message}. */
    static ByteBuf chunk(ByteBuf message, int bytes) {
        return ByteBufAllocator.DEFAULT
                .directBuffer(GRPC_PREFIX_BYTES + RESPONSE_HEADER_BYTES + bytes)
                .writeByte(0)
                .writeInt(RESPONSE_HEADER_BYTES + bytes)
                .writeLong(0)
                .writeByte(bytes < message.readableBytes() ? CHUNK : LAST_CHUNK)
                .writeBytes(message, bytes);
    }

    static ByteBuf request(long id, ByteBuffer body) {
        return appendBody(allocateHeader(Long.BYTES, body).writeLong(id), body);
    }

    static ByteBuf response(long id, byte status, ByteBuffer body) {
        return appendBody(
                allocateHeader(RESPONSE_HEADER_BYTES, body).writeLong(id).writeByte(status), body);
    }

    static ByteBuf handshakeResponse(byte status, long clockMillis, ByteBuffer hello) {
        ByteBuffer body = ByteBuffer.allocate(Long.BYTES + hello.remaining());
        return response(0, status, body.putLong(clockMillis).put(hello).flip());
    }

    static ByteBuf rejection(long id, String reason) {
        return response(id, REJECTED, ByteBuffer.wrap(reason.getBytes(StandardCharsets.UTF_8)));
    }

    private static ByteBuf allocateHeader(int headerBytes, ByteBuffer body) {
        int copiedBytes = body.remaining() <= MAX_COPY_BYTES ? body.remaining() : 0;
        return ByteBufAllocator.DEFAULT
                .directBuffer(GRPC_PREFIX_BYTES + headerBytes + copiedBytes)
                .writeByte(0)
                .writeInt(headerBytes + body.remaining());
    }

    private static ByteBuf appendBody(ByteBuf header, ByteBuffer body) {
        return body.remaining() <= MAX_COPY_BYTES
                ? header.writeBytes(body.duplicate())
                : Unpooled.compositeBuffer(MAX_COMPONENTS).addComponents(true, header, Unpooled.wrappedBuffer(body));
    }
}
