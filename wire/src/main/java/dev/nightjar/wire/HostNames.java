/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.security.Security;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Resolves host names with the system's resolver, avoiding the JVM's cache. Thread-safe.
 *
 * <p>By default the JVM caches addresses for 30 seconds and failures for 10, which is too long for a member that
 * restarts with a new address. Only a process-wide setting turns that off, which an embedded server must not change.
 * However, the cache is case-sensitive and host names are not. So while the cache is on, each lookup spells the name in
 * random case.
 */
public final class HostNames {

    private static final List<String> TTL_PROPERTIES =
            List.of("networkaddress.cache.ttl", "networkaddress.cache.negative.ttl");

    private HostNames() {}

    /** Turns the JVM's cache off. Only for the owner of the process, before the first lookup. */
    public static void disableJvmCache() {
        TTL_PROPERTIES.forEach(property -> Security.setProperty(property, "0"));
    }

    /** Returns all current addresses of a host name or address literal. Blocks. */
    public static List<InetAddress> resolve(String host) throws UnknownHostException {
        boolean isCached = !TTL_PROPERTIES.stream().allMatch(property -> "0".equals(Security.getProperty(property)));
        if (isCached && host.indexOf(':') < 0) { // the zone of an IPv6 literal is case-sensitive
            try {
                return List.of(InetAddress.getAllByName(inRandomCase(host)));
            } catch (UnknownHostException e) {
                // Some resolvers are case-sensitive, such as musl's for /etc/hosts.
                return List.of(InetAddress.getAllByName(host));
            }
        }
        return List.of(InetAddress.getAllByName(host));
    }

    private static String inRandomCase(String host) {
        char[] letters = host.toCharArray();
        for (int i = 0; i < letters.length; i++) {
            if (letters[i] >= 'a'
                    && letters[i] <= 'z'
                    && ThreadLocalRandom.current().nextBoolean()) {
                letters[i] = Character.toUpperCase(letters[i]);
            }
        }
        return new String(letters);
    }
}
