/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.stamp;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.proto.v1.Author.Kind;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;

/**
 * The client or lease that caused a revision, in the encoding of log entries and records.
 *
 * <pre>
 *   1  user name    2  common name    3  IP address (4 or 16) and port (2)    4  lease ID (8)    5  no address
 *   6  etcd, as copied by a standby
 * </pre>
 *
 * <p>The first byte is the kind. Names are UTF-8, and numbers are big-endian.
 */
public record Author(ByteString encoded) {
    static final int MAX_NAME_BYTES = 240;
    private static final byte USER = 1;
    private static final byte CERTIFICATE = 2;
    private static final byte ADDRESS = 3;
    private static final byte LEASE = 4;
    private static final byte LOCAL = 5;
    private static final byte STANDBY = 6;

    /** The author of a change whose entry names none. */
    public static final Author UNKNOWN = new Author(ByteString.EMPTY);

    /** The author of a revision that a standby has copied from etcd. Its time is that of its arrival. */
    public static final Author ETCD = of(allocate(STANDBY, 0));

    /** @throws IllegalArgumentException if the encoding is malformed */
    public Author {
        int length = encoded.size() - 1;
        boolean valid = encoded.isEmpty()
                || switch (encoded.byteAt(0)) {
                    case USER, CERTIFICATE -> length <= MAX_NAME_BYTES;
                    case ADDRESS -> length == 4 + Short.BYTES || length == 16 + Short.BYTES;
                    case LEASE -> length == Long.BYTES;
                    case LOCAL, STANDBY -> length == 0;
                    default -> false;
                };
        if (!valid) {
            throw new IllegalArgumentException("malformed author");
        }
    }

    public static Author user(String name) {
        return named(USER, name);
    }

    public static Author certificate(String commonName) {
        return named(CERTIFICATE, commonName);
    }

    /** Returns an anonymous client. Those in this process or on a Unix socket have no address. */
    public static Author address(SocketAddress address) {
        if (address instanceof InetSocketAddress inet && !inet.isUnresolved()) {
            byte[] ip = inet.getAddress().getAddress();
            return of(allocate(ADDRESS, ip.length + Short.BYTES).put(ip).putShort((short) inet.getPort()));
        }
        return of(allocate(LOCAL, 0));
    }

    public static Author lease(long id) {
        return of(allocate(LEASE, Long.BYTES).putLong(id));
    }

    /**
     * Reverses {@link #toMessage}. Returns {@link #UNKNOWN} for a message that {@link #toMessage} cannot have produced.
     */
    public static Author fromMessage(dev.nightjar.proto.v1.Author message) {
        String name = message.getName();
        try {
            return switch (message.getKind()) {
                case USER -> user(name);
                case CERTIFICATE -> certificate(name);
                case ADDRESS -> name.equals("local") ? of(allocate(LOCAL, 0)) : parseAddress(name);
                case LEASE -> lease(HexFormat.fromHexDigitsToLong(name));
                case STANDBY -> ETCD;
                case KIND_UNSPECIFIED, UNRECOGNIZED -> UNKNOWN;
            };
        } catch (IllegalArgumentException e) {
            return UNKNOWN;
        }
    }

    private static Author parseAddress(String text) {
        int colon = text.lastIndexOf(':');
        InetAddress host = InetAddress.ofLiteral(text.substring(0, Math.max(0, colon)));
        return address(new InetSocketAddress(host, Integer.parseInt(text.substring(colon + 1))));
    }

    /** Cuts a long name between two characters. */
    private static Author named(byte kind, String name) {
        byte[] bytes = name.getBytes(StandardCharsets.UTF_8);
        int length = Math.min(bytes.length, MAX_NAME_BYTES);
        while (length < bytes.length && (bytes[length] & 0xc0) == 0x80) {
            length--;
        }
        return of(allocate(kind, length).put(bytes, 0, length));
    }

    private static ByteBuffer allocate(byte kind, int length) {
        return ByteBuffer.allocate(1 + length).put(kind);
    }

    private static Author of(ByteBuffer filled) {
        return new Author(UnsafeByteOperations.unsafeWrap(filled.flip()));
    }

    public boolean isKnown() {
        return !encoded.isEmpty();
    }

    /** Returns the API's form of a known author. */
    public dev.nightjar.proto.v1.Author toMessage() {
        ByteString body = encoded.substring(1);
        var message = dev.nightjar.proto.v1.Author.newBuilder();
        switch (encoded.byteAt(0)) {
            case USER -> message.setKind(Kind.USER).setName(body.toStringUtf8());
            case CERTIFICATE -> message.setKind(Kind.CERTIFICATE).setName(body.toStringUtf8());
            case ADDRESS -> message.setKind(Kind.ADDRESS).setName(formatAddress(body.asReadOnlyByteBuffer()));
            case LEASE -> message.setKind(Kind.LEASE).setName(HexFormat.of().formatHex(body.toByteArray()));
            case STANDBY -> message.setKind(Kind.STANDBY).setName("etcd");
            default -> message.setKind(Kind.ADDRESS).setName("local");
        }
        return message.build();
    }

    private static String formatAddress(ByteBuffer body) {
        byte[] ip = new byte[body.remaining() - Short.BYTES];
        int port = Short.toUnsignedInt(body.get(ip).getShort());
        try {
            String host = InetAddress.getByAddress(ip).getHostAddress();
            return (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
        } catch (UnknownHostException e) {
            throw new AssertionError("the constructor has checked the length", e);
        }
    }
}
