/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A member with a small heap must be able to apply and replay everything that a member with a large heap admits. */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("memory")
class SmallHeapMemberTest {
    private static final int LARGE = 0;
    private static final int SMALL = 1;

    /** Keeps large transactions on a busy machine from causing elections or request timeouts. */
    private static final String LONG_ELECTION_TIMEOUT = "--election-timeout=10000";

    private static final int KEYS = 200_000;

    private final Cluster cluster;

    SmallHeapMemberTest(@TempDir Path directory) {
        // With two members, every write needs the small member for a quorum.
        cluster = Cluster.start(
                ServerKind.NIGHTJAR, directory, 2, "-Xmx1g", ManyKeys.MAX_TXN_OPS_FLAG, LONG_ELECTION_TIMEOUT);
        cluster.server(SMALL).setJavaOptions("-Xmx96m");
        restartSmallMember();
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    private void restartSmallMember() {
        cluster.server(SMALL).kill();
        cluster.server(SMALL).start();
        Await.untilSuccess("a read", Duration.ofMinutes(1), this::countKeys);
    }

    private long countKeys() {
        return cluster.api(SMALL)
                .kv()
                .range(RangeRequest.newBuilder()
                        .setKey(ManyKeys.rangeStart())
                        .setRangeEnd(ManyKeys.rangeEnd())
                        .setCountOnly(true)
                        .build())
                .getCount();
    }

    @Test
    void delete_size_is_not_limited_by_the_heap() throws Exception {
        ManyKeys.write(cluster.api(LARGE), KEYS);

        assertThat(cluster.api(SMALL)
                        .kv()
                        .deleteRange(ManyKeys.deleteRequest().build())
                        .getDeleted())
                .isEqualTo(KEYS);

        restartSmallMember();
        assertThat(countKeys()).isZero();
    }

    @Test
    void leased_and_long_keys_are_rejected_before_they_exhaust_the_heap() {
        ApiClient api = cluster.api(LARGE);
        long lease = api.grant(3600);
        fillUntilRejected(900, lease);
        var _ = api.lease()
                .leaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease).build());
        assertThat(countKeys()).isZero();

        fillUntilRejected(10_000, 0);
        restartSmallMember();
        var _ = api.kv().deleteRange(ManyKeys.deleteRequest().build());
        assertThat(countKeys()).isZero();
    }

    private void fillUntilRejected(int keyBytes, long lease) {
        ManyKeys.writeUntilOutOfMemory(cluster.api(LARGE), keyBytes, lease);
        assertThat(cluster.api(SMALL).put("other", "value")).isPositive();
        assertThat(cluster.api(LARGE)
                        .maintenance()
                        .alarm(AlarmRequest.getDefaultInstance())
                        .getAlarmsList())
                .isEmpty();
    }
}
