/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.base.TaskRunner;
import dev.nightjar.base.ThreadTracker;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerQueries;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.v1.MemberStatus;
import dev.nightjar.replication.LoopbackNetwork;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class MemberStatusCollectorTest {
    private static final MemberId SELF = new MemberId(1);
    private static final MemberId PEER = new MemberId(2);
    private static final MemberId DEAD = new MemberId(3);

    private final LoopbackNetwork network = new LoopbackNetwork();

    @AutoClose
    private final TaskRunner tasks = new TaskRunner(new ThreadTracker(), "test");

    private final AtomicLong nanos = new AtomicLong();
    private final AtomicInteger peerQueries = new AtomicInteger();
    private final MemberStatusCollector collector = start(SELF, () -> 7);

    MemberStatusCollectorTest() {
        var _ = start(PEER, () -> 9 + peerQueries.incrementAndGet());
    }

    private MemberStatusCollector start(MemberId self, LongSupplier appliedIndex) {
        List<Member> members = Stream.of(SELF, PEER, DEAD)
                .map(id -> Member.newBuilder().setID(id.value()).build())
                .toList();
        return new MemberStatusCollector(
                self,
                () -> members,
                new PeerQueries(network.connect(self), tasks),
                () -> MemberStatus.newBuilder()
                        .setAppliedIndex(appliedIndex.getAsLong())
                        .build(),
                nanos::get);
    }

    @Test
    void lag_is_relative_to_the_highest_index_and_dead_members_are_absent() {
        Map<MemberId, MemberStatus> statuses = collector.collect().join();

        assertThat(statuses).containsOnlyKeys(SELF, PEER);
        assertThat(statuses)
                .hasEntrySatisfying(SELF, status -> assertThat(status.getLag()).isEqualTo(3));
        assertThat(statuses)
                .hasEntrySatisfying(PEER, status -> assertThat(status.getLag()).isZero());
    }

    @Test
    void peers_are_queried_once_per_interval() {
        for (int i = 0; i < 100; i++) {
            var _ = collector.collect().join();
        }
        assertThat(peerQueries).hasValue(1);

        nanos.addAndGet(MemberStatusCollector.MIN_INTERVAL.toNanos());
        var _ = collector.collect().join();
        assertThat(peerQueries).hasValue(2);
    }
}
