/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.tls;

import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;

/** The few pieces of ASN.1, in its encoding DER, that keys and certificates are made of here. Stateless. */
public final class TlsDer {
    static final int INTEGER = 0x02;
    static final int BIT_STRING = 0x03;
    static final int OCTET_STRING = 0x04;
    static final int UTC_TIME = 0x17;
    static final int GENERALIZED_TIME = 0x18;
    private static final int OBJECT_IDENTIFIER = 0x06;
    private static final int SEQUENCE = 0x30;

    /** Tag of the part with number 0 of something whose parts have numbers; the others follow. */
    static final int PART = 0xa0;

    public static final byte[] NULL = {5, 0};
    public static final byte[] RSA = identifier("2a864886f70d010101");
    public static final byte[] EC = identifier("2a8648ce3d0201");

    private TlsDer() {}

    /** A value: tag, length, and what it is made of. */
    static byte[] value(int tag, byte[]... parts) {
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

    static byte[] integer(BigInteger number) {
        return value(INTEGER, number.toByteArray());
    }

    /** A name that the world has agreed on, by its bytes in hexadecimal. */
    public static byte[] identifier(String hex) {
        return value(OBJECT_IDENTIFIER, HexFormat.of().parseHex(hex));
    }

    /** A private key in the form that Java reads, from what stands for its kind and the key in that kind's own form. */
    public static byte[] pkcs8(byte[] kind, byte[] key) {
        return sequence(integer(BigInteger.ZERO), kind, value(OCTET_STRING, key));
    }

    /** The curve that an elliptic key in its own form names: a sequence of version, key, and curve as part 0. */
    static byte[] curveOf(byte[] key) {
        return new Element(SEQUENCE, key)
                .firstChild().children().stream()
                        .filter(element -> element.tag() == PART)
                        .findFirst()
                        .orElseThrow(() -> new IllegalArgumentException("the key names no curve"))
                        .contents();
    }

    /** The elements of an extension that is a sequence; empty if the certificate does not have it. */
    static List<Element> extension(X509Certificate certificate, String oid) {
        byte[] wrapped = certificate.getExtensionValue(oid);
        return wrapped == null
                ? List.of()
                : new Element(SEQUENCE, wrapped).firstChild().firstChild().children();
    }

    /** A parsed value. Its methods throw {@link IllegalArgumentException} if the contents are malformed. */
    record Element(int tag, byte[] contents) {
        Element firstChild() {
            return read(ByteBuffer.wrap(contents));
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
