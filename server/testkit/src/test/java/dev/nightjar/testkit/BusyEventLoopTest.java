/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.EventLoops;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class BusyEventLoopTest {
    @Test
    @Tag("full")
    void leader_keeps_serving_its_followers_while_its_client_event_loops_are_blocked() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(TestSettings.stableLeader(3))) {
            LocalMember leader = cluster.member(cluster.leader());
            long term = leader.leaderTerm();
            cluster.member((leader.index() + 1) % 3).stop(); // no quorum without the leader

            leader.pause(EventLoops::all);

            try (TextClient client = new TextClient(cluster.member((leader.index() + 2) % 3))) {
                client.put("key", "value");
                assertThat(client.get("key")).isEqualTo("value");
            }
            assertThat(leader.leaderTerm()).isEqualTo(term);
        }
    }
}
