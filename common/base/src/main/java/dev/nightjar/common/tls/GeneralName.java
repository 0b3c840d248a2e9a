/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.common.tls;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.security.cert.X509Certificate;
import java.util.List;

/**
 * An alternative name of a certificate, or the base of a name constraint (RFC 5280, 4.2.1.6).
 *
 * @param tag the DER tag, which gives the type of the name
 */
public record GeneralName(int tag, byte[] value) {
    static final String ALTERNATIVE_NAMES = "2.5.29.17";

    static final int EMAIL = 0x81;
    public static final int DNS = 0x82;
    static final int URI = 0x86;
    public static final int IP = 0x87;

    /**
     * Reads the extension itself, because the JDK reports no names at all if it cannot parse one of them.
     *
     * @throws IllegalArgumentException if the extension is malformed
     */
    static List<GeneralName> alternativeNames(X509Certificate certificate) {
        return Der.extension(certificate, ALTERNATIVE_NAMES).stream()
                .map(GeneralName::of)
                .toList();
    }

    static GeneralName of(Der.Element element) {
        return new GeneralName(element.tag(), element.contents());
    }

    boolean isSupported() {
        return tag == EMAIL || tag == DNS || tag == URI || tag == IP;
    }

    /** Returns the name, or the literal of an IP address. */
    String text() {
        if (tag != IP) {
            return new String(value, StandardCharsets.ISO_8859_1);
        }
        try {
            return InetAddress.getByAddress(value).getHostAddress();
        } catch (UnknownHostException e) {
            throw new IllegalArgumentException("IP address of " + value.length + " bytes", e);
        }
    }
}
