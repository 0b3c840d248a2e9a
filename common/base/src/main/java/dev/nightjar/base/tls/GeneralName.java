/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base.tls;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.security.cert.X509Certificate;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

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

    /** The URIs that Go's {@code url.Parse} accepts, with a tab in place of each valid percent escape. */
    private static final Pattern URI_SYNTAX = Pattern.compile("""
            (?: [a-z][a-z\\d+.-]*+: (?!/) [^?\\#]*+                       # opaque
              | (?: [a-z][a-z\\d+.-]*+: | (?![^/?\\#]*:) )                # scheme
                (?: // (?: [\\w.~!$&'()*+,;=:@\\t-]* @ )?                 # user
                    (?: \\[ [\\da-f]*+:[\\da-f:.]++ ] | (?<host> [\\w.~!$&'()*+,;=<>"-]*+ ) )
                    (?<port> (?: :\\d*+ )? ) (?= [/?\\#] | $ )
                  | (?!//) )
                [^?\\#%]*+ )                                              # path
            (?: \\? [^\\#]*+ )? (?: \\# [^%]*+ )?
            """, Pattern.COMMENTS | Pattern.CASE_INSENSITIVE);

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

    /** Returns whether there are only printable characters and no empty labels. Go also allows the empty name. */
    static boolean isDomain(String name) {
        return name.isEmpty()
                || (!("." + name + ".").contains("..") && name.chars().allMatch(c -> c > ' ' && c <= '~'));
    }

    /** Throws {@link IllegalArgumentException} if this is not a valid alternative name. */
    void checkSyntax() {
        Der.require(!isSupported() || text().chars().allMatch(c -> c < 0x80), "alternative name");
        Der.require(!isIpv4Mapped(), "alternative name: an IPv4-mapped IPv6 address");
        if (tag == URI) {
            uriHost();
        }
    }

    /** Go rejects such an address or network, because it is unclear whether it belongs to IPv4 or to IPv6. */
    boolean isIpv4Mapped() {
        return tag == IP && HexFormat.of().formatHex(value).startsWith("00000000000000000000ffff");
    }

    /**
     * Returns the host of a URI; empty if it has none, or an IPv6 address.
     *
     * @throws IllegalArgumentException if the URI is malformed
     */
    String uriHost() {
        Matcher uri = URI_SYNTAX.matcher(text().replaceAll("%\\p{XDigit}{2}", "\t"));
        Der.require(text().chars().noneMatch(Character::isISOControl) && uri.matches(), "URI");
        String host = uri.group("host");
        Der.require(host == null || isDomain(host + uri.group("port")), "URI");
        return host == null ? "" : host;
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
