/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static dev.nightjar.wire.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import io.grpc.Status;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** {@code --auto-disarm-nospace} in running members. */
@Timeout(180)
class AutoDisarmClusterTest {

    private static final String NO_SPACE = "etcdserver: mvcc: database space exceeded";
    private static final int VALUE_BYTES = 1 << 20;

    @Test
    @Tag("full")
    void compaction_clears_nospace_for_all_members_while_one_is_down_and_leaves_corrupt() throws Exception {
        ClusterSettings settings = ClusterSettings.of(3)
                .with("auto-disarm-nospace", "true")
                .with("quota-backend-bytes", Integer.toString(4 * VALUE_BYTES));
        try (LocalCluster cluster = LocalCluster.start(settings)) {
            int leader = cluster.leader();
            cluster.member((leader + 2) % 3).stop();
            try (var first = new OperatorClient(cluster.member(leader));
                    var second = new OperatorClient(cluster.member((leader + 1) % 3))) {
                await(() -> NO_SPACE.equals(first.put("large", VALUE_BYTES).getDescription()));

                first.deleteAndCompact("large");
                await(() -> first.alarms().isEmpty());

                assertThat(second.put("again", VALUE_BYTES)).isEqualTo(Status.OK);
                assertThat(first.put("again", VALUE_BYTES)).isEqualTo(Status.OK);

                long removedMember = 42;
                List<AlarmMember> corrupt = raise(first, removedMember, AlarmType.CORRUPT);
                var _ = raise(first, removedMember, AlarmType.NOSPACE);
                await(() -> first.alarms().equals(corrupt));
            }
        }
    }

    @Test
    @Tag("full")
    void alarm_for_a_full_disk_clears_when_the_disk_has_space() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(ClusterSettings.of(1).with("auto-disarm-nospace", "true"));
                var client = new OperatorClient(cluster.member(0))) {
            cluster.member(0).disk().fill();
            await(() -> NO_SPACE.equals(client.put("some", 32 << 10).getDescription()));

            cluster.member(0).disk().repair();

            await(() -> client.alarms().isEmpty());
            assertThat(client.put("again", 1)).isEqualTo(Status.OK);
        }
    }

    private static List<AlarmMember> raise(OperatorClient client, long member, AlarmType type) {
        return client.alarm(AlarmRequest.newBuilder()
                .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                .setMemberID(member)
                .setAlarm(type)
                .build());
    }
}
