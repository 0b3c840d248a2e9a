/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.api.health.HealthCheckResponse;
import dev.nightjar.server.StartupException;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A cluster of one voter and one read replica. */
@Timeout(120)
final class ReadReplicaTest {
    private static LocalCluster cluster;
    private static LocalMember replica;
    private static AdminClient voter;

    @BeforeAll
    static void start() throws StartupException {
        cluster = LocalCluster.start(1);
        voter = new AdminClient(cluster.member(0));
        var ports = ClusterSettings.MemberPorts.free();
        voter.addReplica(ports.peerUrl());
        replica = cluster.join(ports, Map.of("read-replica", "true"));
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    @Test
    void replica_forwards_writes_and_reads_linearizably() {
        try (TextClient onVoter = new TextClient(cluster.member(0));
                TextClient onReplica = new TextClient(replica)) {
            for (int i = 0; i < 20; i++) {
                onVoter.put("key", "voter " + i);
                assertThat(onReplica.get("key")).isEqualTo("voter " + i);
                onReplica.put("key", "replica " + i);
                assertThat(onVoter.get("key")).isEqualTo("replica " + i);
            }
        }
    }

    @Test
    void replica_is_healthy_and_a_learner_to_etcd_clients() {
        try (OperatorClient client = new OperatorClient(replica)) {
            assertThat(client.http("/readyz")).startsWith("200");
            assertThat(client.http("/health")).startsWith("200");
            assertThat(client.grpcHealth()).isEqualTo(HealthCheckResponse.ServingStatus.SERVING);
            assertThat(client.status().getIsLearner()).isTrue();
            assertThat(client.http("/metrics")).contains("\nnightjar_server_is_read_replica 1");
        }
    }

    @Test
    void replica_can_neither_be_promoted_nor_lead() {
        long id = new AdminClient(replica).id();
        assertThatThrownBy(() -> voter.promote(id)).hasMessageContaining("a read replica cannot be promoted");
        assertThatThrownBy(() -> voter.moveLeader(id)).hasMessageContaining("bad leader transferee");
    }

    @Test
    void learner_started_with_the_flag_becomes_a_replica_and_frees_its_slot() throws StartupException {
        var ports = ClusterSettings.MemberPorts.free();
        long id = voter.add(ports.peerUrl(), true);
        LocalMember converted = cluster.join(ports, Map.of("read-replica", "true"));
        try (TextClient client = new TextClient(converted)) {
            client.put("converted", "yes");
        }
        assertThatThrownBy(() -> voter.promote(id)).hasMessageContaining("a read replica cannot be promoted");
        voter.remove(voter.add("http://127.0.0.1:1", true));
        converted.kill();
        voter.remove(id);
    }
}
