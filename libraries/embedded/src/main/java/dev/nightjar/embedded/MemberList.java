/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import dev.nightjar.StartException;
import dev.nightjar.base.Endpoint;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** The addresses of the members that the instances of a service run. Immutable. */
record MemberList(List<Entry> entries) {
    private static final int DEFAULT_PEER_PORT = 2380;

    /** @param host a name in lower case or an IP address, without brackets */
    record Entry(String host, int peerPort) {
        static Entry parse(String text) {
            String address = text.strip().toLowerCase(Locale.ROOT);
            try {
                boolean hasPort = address.matches(".*:\\d+");
                Endpoint parsed = Endpoint.parse(hasPort ? address : address + ":" + DEFAULT_PEER_PORT, false);
                if (address.contains("/") || parsed.port() < 2) {
                    throw new IllegalArgumentException("the address is a URL, or its port is below 2");
                }
                return new Entry(parsed.host(), parsed.port());
            } catch (IllegalArgumentException e) {
                throw new StartException("the member address \"" + text + "\" is neither host nor host:port", e);
            }
        }

        String name() {
            return peerPort == DEFAULT_PEER_PORT ? host : host + "-" + peerPort;
        }

        Endpoint peer(boolean tls) {
            return new Endpoint(tls, host, peerPort);
        }

        Endpoint client(boolean tls) {
            return new Endpoint(tls, host, peerPort - 1);
        }

        /** Resolves no name, so that all instances get the same result at all times. */
        boolean isLoopback() {
            return MemberList.isLoopback(host);
        }

        /** A pod's host name is the first label of its name in DNS, and a server's host name may be fully qualified. */
        boolean isNamed(String hostName) {
            String name = hostName.toLowerCase(Locale.ROOT);
            return !isLoopback() && ((host + ".").startsWith(name + ".") || name.startsWith(host + "."));
        }

        @Override
        public String toString() {
            return peer(false).authority();
        }
    }

    /** Throws {@link StartException} for a malformed address, or a port that would be used twice. */
    static MemberList parse(List<String> addresses) {
        List<Entry> entries = new ArrayList<>();
        for (String address : addresses) {
            Entry entry = Entry.parse(address);
            for (Entry other : entries) {
                if (other.host().equals(entry.host()) && Math.abs(other.peerPort() - entry.peerPort()) < 2) {
                    throw new StartException(
                            "the members " + other + " and " + entry
                                    + " would use the same port; each member needs its peer port and, for clients, the port below it",
                            null);
                }
            }
            entries.add(entry);
        }
        return new MemberList(List.copyOf(entries));
    }

    static boolean isLoopback(String host) {
        return host.matches("localhost|::1|127(\\.\\d+){3}");
    }

    /**
     * Returns the entry of a host. The host name is matched before the addresses, because DNS may have no record of a
     * new pod yet.
     *
     * @param isLocal whether a name or address resolves to this host
     * @throws StartException if several entries are on this host
     */
    Optional<Entry> find(String hostName, Predicate<String> isLocal) {
        List<Entry> found =
                entries.stream().filter(entry -> entry.isNamed(hostName)).toList();
        if (found.size() != 1) {
            found = entries.stream().filter(entry -> isLocal.test(entry.host())).toList();
        }
        if (found.size() > 1) {
            throw new StartException(
                    "the members " + found + " are all on this host; set nightjar.embedded.self, or call"
                            + " Builder.self, with the address of this instance",
                    null);
        }
        return found.stream().findFirst();
    }

    /** Returns the value of {@code --initial-cluster}. */
    String initialCluster(boolean tls) {
        return entries.stream()
                .map(entry -> entry.name() + "=" + entry.peer(tls))
                .collect(Collectors.joining(","));
    }
}
