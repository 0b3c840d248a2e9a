/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.network.dns;

import io.netty.resolver.HostsFileEntriesProvider;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import javax.naming.NameNotFoundException;
import javax.naming.NamingException;
import org.jspecify.annotations.Nullable;

/**
 * Finds all names of an address, like Go's {@code net.LookupAddr}: its names and aliases in the hosts file, or else its
 * PTR records. {@link InetAddress#getCanonicalHostName} returns only the first. Thread-safe.
 *
 * @param dns null to use the hosts file alone
 */
public record ReverseResolver(Path hostsFile, @Nullable DnsClient dns) {
    /** Returns a resolver that uses the same sources as {@link InetAddress}. */
    public static ReverseResolver system() {
        String hostsFile = System.getProperty("jdk.net.hosts.file");
        if (hostsFile != null) {
            return new ReverseResolver(Path.of(hostsFile), null);
        }
        String windows = System.getenv("SystemRoot");
        Path systemFile = windows == null ? Path.of("/etc/hosts") : Path.of(windows, "System32/drivers/etc/hosts");
        return new ReverseResolver(systemFile, DnsClient.SYSTEM);
    }

    /**
     * Returns the names in lower case and without a trailing dot; empty if there are none. Blocks.
     *
     * @throws NamingException if the DNS query fails
     */
    public List<String> names(InetAddress address) throws NamingException {
        List<String> names = namesInHostsFile(address);
        if (names.isEmpty() && dns != null) {
            try {
                names = dns.query(pointerName(address), "PTR");
            } catch (NameNotFoundException e) {
                return List.of();
            }
        }
        return names.stream()
                .map(name -> name.replaceFirst("\\.$", "").toLowerCase(Locale.ROOT))
                .toList();
    }

    private List<String> namesInHostsFile(InetAddress address) {
        HostsFileEntriesProvider hosts =
                HostsFileEntriesProvider.parser().parseSilently(hostsFile.toFile(), StandardCharsets.ISO_8859_1);
        var entries = address instanceof Inet4Address ? hosts.ipv4Entries() : hosts.ipv6Entries();
        return entries.entrySet().stream()
                .filter(entry -> entry.getValue().contains(address))
                .map(Map.Entry::getKey)
                .toList();
    }

    private static String pointerName(InetAddress address) {
        if (address instanceof Inet4Address) {
            List<String> octets = List.of(address.getHostAddress().split("\\.", -1));
            return String.join(".", octets.reversed()) + ".in-addr.arpa";
        }
        List<String> nibbles = HexFormat.of()
                .formatHex(address.getAddress())
                .chars()
                .mapToObj(Character::toString)
                .toList();
        return String.join(".", nibbles.reversed()) + ".ip6.arpa";
    }
}
