/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.AlarmMember;
import dev.nightjar.api.etcdserverpb.AlarmRequest;
import dev.nightjar.api.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.api.etcdserverpb.RequestOp;
import dev.nightjar.api.etcdserverpb.TxnRequest;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.Await;
import dev.nightjar.verify.driver.Cluster;
import dev.nightjar.verify.driver.ServerKind;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A member with a small heap applies and replays whatever a member with a large heap admits. */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
class SmallHeapMemberTest {
    private static final int LARGE = 0;
    private static final int SMALL = 1;

    /** Large transactions on a busy machine must not run into elections or the request timeout. */
    private static final String PATIENT = "--election-timeout=10000";

    private static final int KEYS = 200_000;

    private final Cluster cluster;

    SmallHeapMemberTest(@TempDir Path directory) {
        // With two members every write waits for the small one.
        cluster = Cluster.start(ServerKind.NIGHTJAR, directory, 2, "-Xmx1g", ManyKeys.FLAG, PATIENT);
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
        Await.untilTaken("a read", Duration.ofMinutes(1), this::count);
    }

    private long count() {
        return cluster.api(SMALL)
                .kv()
                .range(RangeRequest.newBuilder()
                        .setKey(ManyKeys.from())
                        .setRangeEnd(ManyKeys.end())
                        .setCountOnly(true)
                        .build())
                .getCount();
    }

    @Test
    void the_number_of_keys_in_a_delete_does_not_depend_on_the_heap() throws Exception {
        ManyKeys.write(cluster.api(LARGE), KEYS);

        assertThat(cluster.api(SMALL)
                        .kv()
                        .deleteRange(ManyKeys.delete().build())
                        .getDeleted())
                .isEqualTo(KEYS);

        restartSmallMember();
        assertThat(count()).isZero();
    }

    @Test
    void leased_and_long_keys_raise_the_alarm_before_they_fill_the_heap() {
        ApiClient api = cluster.api(LARGE);
        long lease = api.grant(3600);
        fillUntilAlarm(900, lease);
        var _ = api.lease()
                .leaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease).build());
        assertThat(count()).isZero();
        disarmAndWrite();

        fillUntilAlarm(10_000, 0);
        restartSmallMember();
        var _ = api.kv().deleteRange(ManyKeys.delete().build());
        assertThat(count()).isZero();
        disarmAndWrite();
    }

    private void fillUntilAlarm(int keyBytes, long lease) {
        ByteString padding = ByteString.copyFrom(new byte[keyBytes]);
        int keysPerTxn = (256 << 10) / keyBytes;
        assertThatThrownBy(() -> {
                    for (int next = 0; (long) next * keyBytes < 128 << 20; ) {
                        TxnRequest.Builder txn = TxnRequest.newBuilder();
                        for (int i = 0; i < keysPerTxn; i++) {
                            txn.addSuccess(RequestOp.newBuilder()
                                    .setRequestPut(PutRequest.newBuilder()
                                            .setKey(ManyKeys.key(next++).concat(padding))
                                            .setLease(lease)));
                        }
                        var _ = cluster.api(LARGE).kv().txn(txn.build());
                    }
                })
                .hasMessageContaining("database space exceeded");
        assertThat(alarm().getMemberID()).isEqualTo(cluster.id(SMALL));
    }

    private AlarmMember alarm() {
        return cluster.api(LARGE)
                .maintenance()
                .alarm(AlarmRequest.getDefaultInstance())
                .getAlarms(0);
    }

    private void disarmAndWrite() {
        var _ = cluster.api(LARGE)
                .maintenance()
                .alarm(AlarmRequest.newBuilder()
                        .setAction(AlarmRequest.AlarmAction.DEACTIVATE)
                        .setMemberID(cluster.id(SMALL))
                        .setAlarm(alarm().getAlarm())
                        .build());
        assertThat(cluster.api(SMALL).put("other", "value")).isPositive();
    }
}
