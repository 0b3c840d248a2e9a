/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base.tls;

import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.HexFormat;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A minimal ASN.1 DER encoder and parser for keys and certificates. */
public final class Der {
    static final int BOOLEAN = 0x01;
    static final int INTEGER = 0x02;
    public static final int BIT_STRING = 0x03;
    public static final int OCTET_STRING = 0x04;
    public static final int UTC_TIME = 0x17;
    public static final int GENERALIZED_TIME = 0x18;
    static final int UTF8_STRING = 0x0c;
    static final int NUMERIC_STRING = 0x12;
    static final int PRINTABLE_STRING = 0x13;
    static final int T61_STRING = 0x14;
    static final int IA5_STRING = 0x16;
    static final int BMP_STRING = 0x1e;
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

    /** Returns the value of an extension, or null if the certificate does not have it. */
    static @Nullable Element extensionValue(X509Certificate certificate, String oid) {
        byte[] wrapped = certificate.getExtensionValue(oid);
        if (wrapped == null) {
            return null;
        }
        List<Element> values = parse(wrapped).strictChildren();
        require(values.size() == 1, "extension " + oid);
        return values.get(0);
    }

    /** Returns the elements of an extension that is a sequence; empty if the certificate does not have it. */
    static List<Element> extension(X509Certificate certificate, String oid) {
        Element value = extensionValue(certificate, oid);
        return value == null ? List.of() : value.sequence(0);
    }

    /** Removes and returns the first field if it has this tag. */
    static @Nullable Element optional(Deque<Element> fields, int tag) {
        return !fields.isEmpty() && fields.element().tag == tag ? fields.remove() : null;
    }

    static void require(boolean wellFormed, String what) {
        if (!wellFormed) {
            throw new IllegalArgumentException("malformed " + what);
        }
    }

    /** A parsed value. Its methods throw {@link IllegalArgumentException} if the contents are malformed. */
    record Element(int tag, byte[] contents) {
        Element firstChild() {
            return parse(contents);
        }

        Element expect(int expectedTag) {
            require(tag == expectedTag, "DER value: unexpected tag");
            return this;
        }

        List<Element> sequence(int minSize) {
            List<Element> children = expect(SEQUENCE).strictChildren();
            require(children.size() >= minSize, "sequence");
            return children;
        }

        /** Returns the content bytes of an object identifier in hexadecimal. */
        String oid() {
            boolean startOfArc = true;
            for (byte next : expect(OBJECT_IDENTIFIER).contents) {
                require(!startOfArc || next != (byte) 0x80, "object identifier");
                startOfArc = next >= 0;
            }
            require(startOfArc && contents.length > 0, "object identifier");
            return HexFormat.of().formatHex(contents);
        }

        long number() {
            BigInteger number = new BigInteger(contents);
            require(contents.length <= Long.BYTES && number.toByteArray().length == contents.length, "integer");
            return number.longValue();
        }

        /** Like {@link #children}, but requires one-byte tags and the shortest encoding of each length. */
        List<Element> strictChildren() {
            List<Element> children = children();
            ByteBuffer in = ByteBuffer.wrap(contents);
            for (Element child : children) {
                byte[] canonical = value(child.tag, child.contents);
                require(
                        (child.tag & 0x1f) != 0x1f && Arrays.equals(canonical, take(in, canonical.length)),
                        "DER value");
            }
            return children;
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
