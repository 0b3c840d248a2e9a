/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.common.tls;

import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;

/** A minimal ASN.1 DER encoder and parser for keys and certificates. */
public final class Der {
    static final int INTEGER = 0x02;
    public static final int BIT_STRING = 0x03;
    public static final int OCTET_STRING = 0x04;
    public static final int UTC_TIME = 0x17;
    public static final int GENERALIZED_TIME = 0x18;
    private static final int OBJECT_IDENTIFIER = 0x06;
    private static final int SEQUENCE = 0x30;

    /** The context-specific constructed tag {@code [0]}; add n for {@code [n]}. */
    public static final int CONTEXT_TAG = 0xa0;

    static final byte[] NULL = {5, 0};

    private Der() {}

    /** Encodes a tag, a length and the concatenated parts. */
    public static byte[] value(int tag, byte[]... parts) {
        int length = Arrays.stream(parts).mapToInt(part -> part.length).sum();
        byte[] size = BigInteger.valueOf(length).toByteArray();
        ByteBuffer out = ByteBuffer.allocate(2 + size.length + length).put((byte) tag);
        if (length < 0x80) {
            out.put((byte) length);
        } else {
            int zero = size[0] == 0 ? 1 : 0;
            out.put((byte) (0x80 + size.length - zero)).put(size, zero, size.length - zero);
        }
        for (byte[] part : parts) {
            out.put(part);
        }
        return Arrays.copyOf(out.array(), out.position());
    }

    public static byte[] sequence(byte[]... parts) {
        return value(SEQUENCE, parts);
    }

    public static byte[] integer(BigInteger number) {
        return value(INTEGER, number.toByteArray());
    }

    /** Encodes an object identifier, given its content bytes in hexadecimal. */
    public static byte[] oid(String hex) {
        return value(OBJECT_IDENTIFIER, HexFormat.of().parseHex(hex));
    }

    static Element parse(byte[] der) {
        return read(ByteBuffer.wrap(der));
    }

    /** Returns the elements of an extension that is a sequence; empty if the certificate does not have it. */
    static List<Element> extension(X509Certificate certificate, String oid) {
        byte[] wrapped = certificate.getExtensionValue(oid);
        return wrapped == null ? List.of() : parse(wrapped).firstChild().children();
    }

    /** A parsed value. Its methods throw {@link IllegalArgumentException} if the contents are malformed. */
    record Element(int tag, byte[] contents) {
        Element firstChild() {
            return parse(contents);
        }

        List<Element> children() {
            List<Element> children = new ArrayList<>();
            for (ByteBuffer in = ByteBuffer.wrap(contents); in.hasRemaining(); ) {
                children.add(read(in));
            }
            return children;
        }
    }

    private static Element read(ByteBuffer in) {
        byte[] header = take(in, 2);
        int length = header[1] & 0xff;
        if (length >= 0x80) {
            BigInteger longForm = new BigInteger(1, take(in, length - 0x80));
            length = longForm.min(BigInteger.valueOf(Integer.MAX_VALUE)).intValue();
        }
        return new Element(header[0] & 0xff, take(in, length));
    }

    private static byte[] take(ByteBuffer in, int length) {
        if (length > in.remaining()) {
            throw new IllegalArgumentException("truncated DER value");
        }
        byte[] bytes = new byte[length];
        in.get(bytes);
        return bytes;
    }
}
