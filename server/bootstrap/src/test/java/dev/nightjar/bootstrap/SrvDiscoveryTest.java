/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.config.InitialCluster;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.network.dns.DnsServer;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
final class SrvDiscoveryTest {
    private final Map<String, Set<String>> hosts = Map.of(
            "one.example", Set.of("10.0.0.1"), "10.0.0.1", Set.of("10.0.0.1"), "two.example", Set.of("10.0.0.2"));

    private InitialCluster discover(DnsServer dns, String advertised, String srvName) throws Exception {
        ServerConfig config = ServerConfig.of(Map.of(
                "name",
                "m",
                "initial-advertise-peer-urls",
                advertised,
                "discovery-srv",
                "example",
                "discovery-srv-name",
                srvName));
        return new SrvDiscovery(dns.client(), host -> hosts.getOrDefault(host, Set.of())).discover(config);
    }

    @Test
    void local_member_is_recognized_by_its_address() throws Exception {
        try (DnsServer dns = new DnsServer(Map.of(
                "_etcd-server-ssl._tcp.example", Set.of("one.example:2380", "two.example:2380"),
                "_etcd-server._tcp.example", Set.of("two.example:2390")))) {
            assertThat(discover(dns, "https://10.0.0.1:2380", "").text())
                    .isEqualTo("m=https://one.example:2380,two.example:2380=https://two.example:2380,"
                            + "two.example:2390=http://two.example:2390");
            assertThatThrownBy(() -> discover(dns, "https://10.0.0.1:1", ""))
                    .hasMessage("error setting up initial cluster: cannot find local etcd member \"m\" in SRV records");
        }
    }

    @Test
    void srv_name_is_appended_to_the_service() throws Exception {
        try (DnsServer dns = new DnsServer(Map.of("_etcd-server-blue._tcp.example", Set.of("one.example:7")))) {
            assertThat(discover(dns, "http://10.0.0.1:7", "blue").text()).isEqualTo("m=http://one.example:7");
            assertThatThrownBy(() -> discover(dns, "http://10.0.0.1:7", ""))
                    .isInstanceOf(BootstrapException.class)
                    .hasMessageStartingWith(
                            "error setting up initial cluster: error querying DNS SRV records for _etcd-server-ssl ")
                    .hasMessageContaining("; error querying DNS SRV records for _etcd-server ");
        }
    }

    @Test
    void names_may_have_underscores() throws Exception {
        try (DnsServer dns = new DnsServer(Map.of("_etcd-server._tcp.example", Set.of("stack_etcd1.example:7")))) {
            assertThat(discover(dns, "http://stack_etcd1.example:7", "").text())
                    .isEqualTo("m=http://stack_etcd1.example:7");
        }
    }
}
