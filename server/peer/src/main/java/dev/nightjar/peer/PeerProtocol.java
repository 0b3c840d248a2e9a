/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http.HttpHeaders;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * The wire format between members. Each channel is a connection that starts as an HTTP/1.1 upgrade request, whose headers
 * identify the sender. The receiver either rejects it with the reason as the body, or switches to frames. After its length
 * (4 bytes), a frame is one of:
 *
 * <pre>
 * request:   ID (8 bytes)                   body
 * response:  ID (8 bytes)  status (1 byte)  body, or the reason for the rejection
 * signal:    0  (8 bytes)  type (1 byte)    body
 * </pre>
 *
 * <p>The acceptor sends {@link #ACCEPT} once it has verified the dialer. Each end sends a {@link #KEEPALIVE} when it is
 * ready for requests. Both ends can send requests: the dialer's have positive IDs, and the acceptor's negative ones.
 */
public final class PeerProtocol {
    /**
     * Members with different versions refuse each other. Raise it for any change of messages, log entries or Raft
     * snapshots that the previous release cannot read or would apply differently.
     */
    public static final int VERSION = 4;

    /** The value of the {@code Upgrade} header. */
    static final String NAME = "nightjar-peer";

    /** The HTTP status of a rejection, which etcd also uses. */
    static final int HTTP_REJECTED = 412;

    /** The HTTP status of a member that cannot take the connection now. */
    static final int HTTP_UNAVAILABLE = 503;

    static final byte OK = 0;
    static final byte REJECTED = 1;

    /** The ID of a request that needs no response. */
    static final long ONE_WAY_ID = Long.MAX_VALUE;

    /** The signal that shows that the connection works. It carries the sender's wall clock in milliseconds (8 bytes). */
    static final int KEEPALIVE = 0;

    /** The signal that asks for an {@link #ACK}. */
    static final int ACK_REQUEST = 1;

    /** The signal that everything before the oldest open {@link #ACK_REQUEST} has arrived. */
    static final int ACK = 2;

    /** The signal that carries a chunk of a large request or response. Only other signals may come between chunks. */
    static final int CHUNK = 3;

    static final int LAST_CHUNK = 4;

    /** The signal that carries the acceptor's wall clock in milliseconds (8 bytes) and its {@link Handshake#hello}. */
    static final int ACCEPT = 5;

    /** The signal that asks for a {@link #PONG} with the same body of 8 bytes. */
    static final int PING = 6;

    static final int PONG = 7;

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

    private static final String PATH_PREFIX = "/raft/nightjar/";

    static final int LENGTH_BYTES = Integer.BYTES;
    private static final int RESPONSE_HEADER_BYTES = Long.BYTES + 1;

    /** The maximum message size, without its length. */
    static final int MAX_MESSAGE_BYTES = Transport.MAX_MESSAGE_BYTES + RESPONSE_HEADER_BYTES;

    /** The maximum frame size, without its length. Larger messages are sent in chunks. */
    static final int MAX_FRAME_BYTES = SendQueue.MAX_CHUNK_BYTES + RESPONSE_HEADER_BYTES;

    /** Bodies up to this size are copied behind their header, which is cheaper than a composite buffer. */
    private static final int MAX_COPY_BYTES = 16 << 10;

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

    /** Returns the path of a channel's upgrade request, such as {@code /raft/nightjar/log}. */
    static String path(PeerChannel channel) {
        return PATH_PREFIX + channel.name().toLowerCase(Locale.ROOT);
    }

    /** Returns the request headers for a stream to {@code target}, advertising the sender's peer URLs. */
    static Map<String, String> headers(Sender sender, MemberId target, List<ServerUrl> urls, ByteBuffer hello) {
        return Map.of(
                "Upgrade",
                NAME,
                VERSION_HEADER,
                Integer.toString(VERSION),
                CLUSTER_HEADER,
                Long.toHexString(sender.clusterId),
                FROM_HEADER,
                sender.member.toString(),
                TO_HEADER,
                target.toString(),
                URLS_HEADER,
                ServerUrl.join(urls),
                HELLO_HEADER,
                encode(hello));
    }

    /** Returns the headers of a rejection that carries the receiver's hello. */
    static Map<String, String> helloHeader(ByteBuffer hello) {
        return Map.of(HELLO_HEADER, encode(hello));
    }

    private static String encode(ByteBuffer hello) {
        return StandardCharsets.US_ASCII
                .decode(Base64.getEncoder().encode(hello))
                .toString();
    }

    /** Returns the sender's {@link #VERSION}, or 0 if it is absent or malformed. */
    static int readVersion(HttpHeaders headers) {
        return headers.getInt(VERSION_HEADER, 0);
    }

    /**
     * Validates the headers of an inbound stream and returns its sender.
     *
     * @throws RejectedException if they violate the protocol
     */
    static Sender readSender(HttpHeaders headers) throws RejectedException {
        try {
            return new Sender(
                    Long.parseUnsignedLong(header(headers, CLUSTER_HEADER), 16),
                    MemberId.parse(header(headers, FROM_HEADER)));
        } catch (NumberFormatException e) {
            throw new RejectedException("malformed ID: " + e.getMessage());
        }
    }

    static boolean isAddressedTo(MemberId member, HttpHeaders headers) {
        return header(headers, TO_HEADER).equals(member.toString());
    }

    /** Returns the sender's {@link Handshake#hello}, which is empty if it sent none. */
    static ByteBuffer readHello(HttpHeaders headers) throws RejectedException {
        try {
            return ByteBuffer.wrap(Base64.getDecoder().decode(header(headers, HELLO_HEADER)));
        } catch (IllegalArgumentException e) {
            throw new RejectedException("malformed hello: " + e.getMessage());
        }
    }

    /** Returns the sender's advertised peer URLs, or an empty list if they are absent or malformed. */
    static List<ServerUrl> readUrls(HttpHeaders headers) {
        String text = header(headers, URLS_HEADER);
        try {
            return text.isEmpty() ? List.of() : ServerUrl.parseList(text);
        } catch (ConfigException e) {
            return List.of();
        }
    }

    private static String header(HttpHeaders headers, String name) {
        return headers.get(name, "");
    }

    static ByteBuf signal(int signal) {
        return response(0, (byte) signal, ByteBuffer.allocate(0));
    }

    static ByteBuf signal(int signal, long number) {
        return response(0, (byte) signal, ByteBuffer.allocate(Long.BYTES).putLong(0, number));
    }

    /** Returns a signal that takes the next bytes from {@code message}. */
    static ByteBuf chunk(ByteBuf message, int bytes) {
        return ByteBufAllocator.DEFAULT
                .directBuffer(LENGTH_BYTES + RESPONSE_HEADER_BYTES + bytes)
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

    static ByteBuf accept(long clockMillis, ByteBuffer hello) {
        ByteBuffer body = ByteBuffer.allocate(Long.BYTES + hello.remaining());
        return response(0, (byte) ACCEPT, body.putLong(clockMillis).put(hello).flip());
    }

    static ByteBuf rejection(long id, String reason) {
        return response(id, REJECTED, ByteBuffer.wrap(reason.getBytes(StandardCharsets.UTF_8)));
    }

    private static ByteBuf allocateHeader(int headerBytes, ByteBuffer body) {
        int copiedBytes = body.remaining() <= MAX_COPY_BYTES ? body.remaining() : 0;
        return ByteBufAllocator.DEFAULT
                .directBuffer(LENGTH_BYTES + headerBytes + copiedBytes)
                .writeInt(headerBytes + body.remaining());
    }

    private static ByteBuf appendBody(ByteBuf header, ByteBuffer body) {
        return body.remaining() <= MAX_COPY_BYTES
                ? header.writeBytes(body.duplicate())
                : Unpooled.wrappedBuffer(header, Unpooled.wrappedBuffer(body));
    }
}
