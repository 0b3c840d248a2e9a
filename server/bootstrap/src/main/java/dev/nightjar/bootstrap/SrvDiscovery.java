/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import dev.nightjar.config.Discovery;
import dev.nightjar.config.InitialCluster;
import dev.nightjar.config.InitialCluster.HostResolver;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.config.ServerUrl.Scheme;
import dev.nightjar.network.dns.DnsClient;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import javax.naming.NamingException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Builds the initial cluster from DNS SRV records: {@code _etcd-server-ssl._tcp} for TLS and {@code _etcd-server._tcp}
 * for plaintext. The records carry no member names, so the local member is recognized by its address and the others are
 * named after theirs.
 *
 * @param hosts resolves host names to match records against the advertised peer URLs
 */
record SrvDiscovery(DnsClient dns, HostResolver hosts) {
    private static final Logger LOG = LoggerFactory.getLogger(SrvDiscovery.class);

    /** An SRV record consists of priority, weight, port and target. */
    private static final int SRV_FIELDS = 4;

    /** Looks up the records of the {@code --discovery-srv} domain. */
    InitialCluster discover(ServerConfig config) throws BootstrapException {
        Discovery discovery = config.cluster().discovery();
        String name = config.member().name();
        SortedMap<String, List<ServerUrl>> members = new TreeMap<>();
        List<String> problems = new ArrayList<>();
        for (Scheme scheme : List.of(Scheme.HTTPS, Scheme.HTTP)) {
            String service = (scheme.isSecure() ? "_etcd-server-ssl" : "_etcd-server")
                    + (discovery.srvName().isEmpty() ? "" : "-" + discovery.srvName());
            try {
                List<ServerUrl> urls = urls(scheme, service + "._tcp." + discovery.srv());
                for (ServerUrl url : urls) {
                    String member = isLocalUrl(config.peer().advertiseUrls(), url, urls) ? name : url.authority();
                    members.computeIfAbsent(member, _ -> new ArrayList<>()).add(url);
                    LOG.atInfo().addKeyValue("node", member + "=" + url).log("got bootstrap from DNS for etcd-server");
                }
            } catch (NamingException e) {
                problems.add("error querying DNS SRV records for " + service + " " + e);
            }
        }
        if (members.isEmpty()) {
            throw new BootstrapException("error setting up initial cluster: " + String.join("; ", problems));
        }
        if (!members.containsKey(name)) {
            throw new BootstrapException(
                    "error setting up initial cluster: cannot find local etcd member \"" + name + "\" in SRV records");
        }
        return new InitialCluster(members, config.cluster().initial().token());
    }

    /** An advertised URL that is listed literally needs no lookup, which could wait for another member's name. */
    private boolean isLocalUrl(List<ServerUrl> advertised, ServerUrl url, List<ServerUrl> listed) {
        return advertised.stream()
                .anyMatch(own -> listed.contains(own) ? own.equals(url) : hosts.isSameEndpoint(own, url));
    }

    private List<ServerUrl> urls(Scheme scheme, String name) throws NamingException {
        List<ServerUrl> urls = new ArrayList<>();
        for (String srv : dns.query(name, "SRV")) {
            urls.add(url(scheme, srv));
        }
        return urls;
    }

    private static ServerUrl url(Scheme scheme, String srv) throws NamingException {
        String[] fields = srv.split(" ", -1);
        if (fields.length != SRV_FIELDS) {
            throw new NamingException("not an SRV record: " + srv);
        }
        String host = fields[3].endsWith(".") ? fields[3].substring(0, fields[3].length() - 1) : fields[3];
        return new ServerUrl(scheme, host, Integer.parseInt(fields[2]), "");
    }
}
