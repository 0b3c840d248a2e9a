/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.listener;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.replication.testing.TestStore;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.server.metrics.PeerMetrics;
import dev.nightjar.state.cluster.MemberRegistry;
import dev.nightjar.state.lease.LeaseTable;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class PeerAddressBookTest {
    private static final MemberId ONE = new MemberId(1);
    private static final MemberId TWO = new MemberId(2);

    @TempDir
    Path directory;

    private static Member member(MemberId id, String... urls) {
        return Member.newBuilder()
                .setID(id.value())
                .addAllPeerURLs(List.of(urls))
                .build();
    }

    @Test
    void replaced_members_leave_neither_advertised_urls_nor_metrics_behind() throws Exception {
        List<ServerUrl> advertised = ServerUrl.parseList("http://b:1");
        PeerAddressBook addresses = new PeerAddressBook(List.of(), List.of());
        Metrics metrics = new Metrics();
        PeerMetrics peers = new PeerMetrics(metrics, ONE, addresses);
        try (MvccStore store = TestStore.open(directory, new LeaseTable())) {
            MemberRegistry registry = new MemberRegistry(store);
            addresses.useRegistry(registry, _ -> false);
            registry.set(member(ONE, "http://a:1"));
            for (long id = 0xabc00; id <= 0xabcff; id++) {
                MemberId peer = new MemberId(id);
                registry.keepOnly(ONE.value());
                registry.set(member(peer));
                addresses.recordAdvertisedUrls(peer, advertised);
                assertThat(addresses.urls(peer)).isEqualTo(advertised);
                peers.forPeer(peer).onDisconnect();
                peers.forPeer(peer).onReceiveFailure();
            }
        }
        assertThat(metrics.text()).contains("abcff").doesNotContain("abcfe", "abc00");
    }

    @Test
    void registry_replaces_the_bootstrap_list_once_it_has_members() throws Exception {
        List<ServerUrl> bootstrapUrls = ServerUrl.parseList("http://a:1,http://b:1");
        List<ServerUrl> replicated = ServerUrl.parseList("http://c:1");
        PeerAddressBook addresses = new PeerAddressBook(List.of(member(ONE, "http://a:1", "http://b:1")), List.of());
        assertThat(addresses.members()).isEqualTo(Map.of(ONE, bootstrapUrls));
        assertThat(addresses.isRemoved(TWO)).isFalse();

        try (MvccStore store = TestStore.open(directory, new LeaseTable())) {
            MemberRegistry registry = new MemberRegistry(store);
            Set<MemberId> needed = new HashSet<>();
            addresses.useRegistry(registry, needed::contains);
            assertThat(addresses.members()).isEqualTo(Map.of(ONE, bootstrapUrls));

            registry.set(member(ONE, "nowhere", "http://c:1"));
            registry.set(member(TWO, "http://d:1"));
            Map<MemberId, List<ServerUrl>> both = Map.of(ONE, replicated, TWO, ServerUrl.parseList("http://d:1"));
            assertThat(addresses.members()).isEqualTo(both);

            registry.keepOnly(ONE.value());
            needed.add(TWO); // its removal is still in progress
            assertThat(addresses.members()).isEqualTo(both);
            assertThat(addresses.isRemoved(TWO)).isFalse();

            addresses.recordAdvertisedUrls(ONE, ServerUrl.parseList("http://c:1,http://e:1"));
            addresses.recordAdvertisedUrls(new MemberId(3), ServerUrl.parseList("http://f:1"));
            assertThat(addresses.urls(ONE)).isEqualTo(ServerUrl.parseList("http://c:1,http://e:1"));
            assertThat(addresses.urls(new MemberId(3))).isEqualTo(ServerUrl.parseList("http://f:1"));
            assertThat(addresses.members()).isEqualTo(both);

            needed.clear();
            assertThat(addresses.members()).isEqualTo(Map.of(ONE, replicated));
            assertThat(addresses.isRemoved(TWO)).isTrue();
        }
    }
}
