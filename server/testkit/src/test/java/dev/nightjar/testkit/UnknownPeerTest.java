/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.peer.PeerChannel;
import dev.nightjar.peer.PeerProtocol;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.AuthRoleAddRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings.MemberPorts;
import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Peers that are missing from a member's view of the cluster: outsiders, and members that were added meanwhile. */
@Timeout(120)
@Tag("full")
final class UnknownPeerTest {
    private static final long OUTSIDER = 0xbad;

    /** What distinguishes a cluster from a first member that was wiped. */
    enum Content {
        PEER,
        KEY,
        LEASE,
        ROLE,
        REPLICA
    }

    @ParameterizedTest
    @EnumSource
    void outsider_is_rejected_on_every_channel_and_stops_nobody(Content content) throws Exception {
        try (LocalCluster cluster = LocalCluster.start(content == Content.PEER ? 3 : 1);
                TextClient client = new TextClient(cluster.member(0))) {
            LocalMember member = cluster.member(0);
            AdminClient admin = new AdminClient(member);
            switch (content) {
                case PEER -> {}
                case KEY -> client.put("key", "before");
                case LEASE ->
                    admin.call(channel -> LeaseGrpc.newBlockingStub(channel)
                            .leaseGrant(
                                    LeaseGrantRequest.newBuilder().setTTL(600).build()));
                case ROLE ->
                    admin.call(channel -> AuthGrpc.newBlockingStub(channel)
                            .roleAdd(AuthRoleAddRequest.newBuilder()
                                    .setName("role")
                                    .build()));
                case REPLICA -> admin.addReplica(MemberPorts.free().peerUrl());
            }
            ResponseHeader ids = admin.status().getHeader();
            for (byte[] hello : List.of(new byte[0], hello(OUTSIDER), hello(OUTSIDER, ids.getMemberId()))) {
                for (PeerChannel channel : PeerChannel.values()) {
                    assertThat(openStream(member, ids, channel, hello))
                            .as("%s", channel)
                            .startsWith("HTTP/1.1 412 ")
                            .contains("nightjar-hello: ")
                            .containsPattern("handshake is missing|does not know|belongs to a different history");
                }
            }
            client.put("key", "value");
            assertThat(member.isRunning()).isTrue();
        }
    }

    @Test
    void lagging_member_elects_and_follows_a_voter_that_was_added_while_it_was_away() throws Exception {
        try (LocalCluster cluster =
                LocalCluster.start(TestSettings.stableLeader(3).with("strict-reconfig-check", "false"))) {
            int leader = cluster.leader();
            AdminClient admin = new AdminClient(cluster.member(leader));
            LocalMember lagging = cluster.member((leader + 1) % 3);
            LocalMember replaced = cluster.member((leader + 2) % 3);
            lagging.stop();
            LocalMember added = addVoter(cluster, admin);
            var _ = admin.remove(new AdminClient(replaced).id());
            try (TextClient client = new TextClient(added)) {
                client.put("key", "value");
            }
            replaced.kill();
            admin.member().kill();

            lagging.start();

            try (TextClient client = new TextClient(lagging)) {
                assertThat(client.get("key")).isEqualTo("value");
            }
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void wiped_first_member_of_a_grown_cluster_exits_although_it_knows_no_peer(boolean quorumRemains) throws Exception {
        try (LocalCluster cluster = LocalCluster.start(ClusterSettings.of(1).with("strict-reconfig-check", "false"))) {
            LocalMember first = cluster.member(0);
            AdminClient admin = new AdminClient(first);
            List<LocalMember> added = List.of(addVoter(cluster, admin), addVoter(cluster, admin));
            if (!quorumRemains) {
                added.getLast().pause();
            }
            first.wipe();

            Throwable reason;
            try {
                first.start();
                reason = first.stopped().get();
            } catch (StartupException e) {
                reason = e;
            }

            assertThat(reason).hasMessageContaining("has already been bootstrapped");
            assertThat(added).allMatch(LocalMember::isRunning);
        }
    }

    @Test
    void rebuilt_single_member_with_data_outlives_a_voter_of_the_old_cluster() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(ClusterSettings.of(1).with("strict-reconfig-check", "false"))) {
            LocalMember first = cluster.member(0);
            LocalMember second = addVoter(cluster, new AdminClient(first));
            second.pause();
            first.wipe();
            first.start();
            try (TextClient client = new TextClient(first)) {
                client.put("key", "value");
            }

            second.resume();

            assertThat(second.stopped().get()).hasMessageContaining("back up this data directory");
            assertThat(first.isRunning()).isTrue();
        }
    }

    private static LocalMember addVoter(LocalCluster cluster, AdminClient admin) throws StartupException {
        MemberPorts ports = MemberPorts.free();
        long id = admin.add(ports.peerUrl(), true);
        LocalMember added = cluster.join(ports);
        var _ = admin.promote(id);
        return added;
    }

    /** Encodes the hello of a voter that has a leader and has recorded a data directory for each of the members. */
    private static byte[] hello(long... members) {
        ByteBuffer hello = ByteBuffer.allocate(11 + 32 * members.length)
                .put(new byte[] {1, 1})
                .putInt(members.length);
        for (long member : members) {
            hello.putLong(member).putLong(1).putLong(1).putLong(1);
        }
        return hello.putInt(0).put((byte) 1).array();
    }

    /** Tries to open a stream as the outsider, and returns the rejection. */
    private static String openStream(LocalMember target, ResponseHeader ids, PeerChannel channel, byte[] hello)
            throws IOException {
        String request = String.join(
                "\r\n",
                "GET /raft/nightjar/" + channel.name().toLowerCase(Locale.ROOT) + " HTTP/1.1",
                "Host: localhost",
                "Upgrade: nightjar-peer",
                "nightjar-protocol: " + PeerProtocol.VERSION,
                "nightjar-cluster: " + Long.toHexString(ids.getClusterId()),
                "nightjar-to: " + Long.toHexString(ids.getMemberId()),
                "nightjar-from: " + Long.toHexString(OUTSIDER),
                "nightjar-hello: " + Base64.getEncoder().encodeToString(hello),
                "\r\n");
        URI url = URI.create(target.peerUrl());
        try (Socket socket = new Socket(url.getHost(), url.getPort())) {
            socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        }
    }
}
