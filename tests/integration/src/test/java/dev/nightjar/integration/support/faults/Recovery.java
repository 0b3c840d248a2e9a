/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.HashKVResponse;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesRequest;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** Waits for a cluster to recover from injected faults. Not thread-safe. */
public record Recovery(TestedCluster cluster) {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    /** Waits until every member accepts a write, disarming any NOSPACE alarm left by a full disk. */
    void awaitWrites() {
        for (int member : cluster.running()) {
            try (ApiClient api = new ApiClient(cluster.endpoint(member))) {
                Await.untilSuccess("a write on member " + member, TIMEOUT, () -> write(api));
            }
        }
    }

    private static void write(ApiClient api) {
        assertThat(alarms(api)).as("alarms").noneMatch(alarm -> alarm.getAlarm() == AlarmType.CORRUPT);
        int _ = disarm(api, AlarmType.NOSPACE);
        long _ = api.put(ByteString.copyFromUtf8("recovered"), ByteString.EMPTY);
    }

    /**
     * Fails unless each healthy member accepts a write and a lease expires while the other members are still faulty.
     * Followers can commit writes for a leader whose disk is frozen, but only a working leader expires leases.
     */
    public void awaitProgressOfMajority(List<Integer> healthy) {
        for (int member : healthy) {
            Await.untilSuccess("a write on member " + member + " of the healthy majority", TIMEOUT, () -> {
                try (ApiClient api = new ApiClient(cluster.endpoint(member))) {
                    var _ = api.kv()
                            .withDeadlineAfter(Calls.DEADLINE_MILLIS, TimeUnit.MILLISECONDS)
                            .put(ApiClient.putRequest("majority", ByteString.EMPTY));
                }
            });
        }
        try (ApiClient api = new ApiClient(cluster.endpoint(healthy.getFirst()))) {
            long[] lease = {0};
            Await.untilSuccess("a lease of the healthy majority", TIMEOUT, () -> lease[0] = api.grant(1));
            Await.until("the expiry of a lease of the healthy majority", TIMEOUT, () -> isExpired(api, lease[0]));
        }
    }

    private static boolean isExpired(ApiClient api, long lease) {
        try {
            return api.lease().leaseLeases(LeaseLeasesRequest.getDefaultInstance()).getLeasesList().stream()
                    .noneMatch(status -> status.getID() == lease);
        } catch (StatusRuntimeException e) {
            Calls.requireTransient(e);
            return false;
        }
    }

    static List<AlarmMember> alarms(ApiClient api) {
        return api.maintenance().alarm(AlarmRequest.getDefaultInstance()).getAlarmsList();
    }

    /** Disarms all alarms of a type and returns how many there were. */
    static int disarm(ApiClient api, AlarmType type) {
        List<AlarmMember> active =
                alarms(api).stream().filter(alarm -> alarm.getAlarm() == type).toList();
        for (AlarmMember alarm : active) {
            var _ = api.maintenance()
                    .alarm(AlarmRequest.newBuilder()
                            .setAction(AlarmRequest.AlarmAction.DEACTIVATE)
                            .setAlarm(type)
                            .setMemberID(alarm.getMemberID())
                            .build());
        }
        return active.size();
    }

    /** Waits until all members report the same KV hash, and returns its revision. */
    long awaitAgreement() {
        List<ApiClient> clients = cluster.running().stream()
                .map(member -> new ApiClient(cluster.endpoint(member)))
                .toList();
        Set<HashKVResponse> hashes = new HashSet<>();
        try {
            Await.until("equal hashes", TIMEOUT, () -> {
                hashes.clear();
                clients.forEach(api -> hashes.add(hash(api)));
                return hashes.size() == 1;
            });
        } finally {
            clients.forEach(ApiClient::close);
        }
        return hashes.iterator().next().getHashRevision();
    }

    private static HashKVResponse hash(ApiClient api) {
        HashKVRequest request = HashKVRequest.getDefaultInstance();
        return api.maintenance().hashKV(request).toBuilder().clearHeader().build();
    }
}
