/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.network.dns;

import java.util.Collections;
import java.util.Hashtable;
import java.util.List;
import javax.naming.Context;
import javax.naming.NamingException;
import javax.naming.directory.Attribute;
import javax.naming.directory.DirContext;
import javax.naming.directory.InitialDirContext;

/**
 * Queries DNS records through the JDK's JNDI provider. Thread-safe.
 *
 * @param servers the JNDI URL of the DNS servers
 */
public record DnsClient(String servers) {
    /** Queries the system's DNS servers. */
    public static final DnsClient SYSTEM = new DnsClient("dns:");

    /**
     * Returns the records of one type in zone file notation; empty if the name has only other types. Blocks for up to
     * 15 seconds per unresponsive server.
     *
     * @throws NamingException if the name does not exist or the query fails
     */
    @SuppressWarnings({"BanJNDI", "JdkObsolete"}) // the DNS provider returns only strings, never deserialized objects
    public List<String> query(String name, String type) throws NamingException {
        Hashtable<String, String> environment = new Hashtable<>();
        environment.put(Context.INITIAL_CONTEXT_FACTORY, "com.sun.jndi.dns.DnsContextFactory");
        environment.put(Context.PROVIDER_URL, servers);
        DirContext dns = new InitialDirContext(environment);
        try {
            Attribute records = dns.getAttributes(name, new String[] {type}).get(type);
            return records == null
                    ? List.of()
                    : Collections.list(records.getAll()).stream()
                            .map(String::valueOf)
                            .toList();
        } finally {
            dns.close();
        }
    }
}
