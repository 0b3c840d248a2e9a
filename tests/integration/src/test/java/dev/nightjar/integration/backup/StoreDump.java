/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.AuthRoleGetRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleListRequest;
import dev.nightjar.proto.etcdserverpb.AuthStatusRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGetRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserListRequest;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.HashKVResponse;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesRequest;
import dev.nightjar.proto.etcdserverpb.LeaseStatus;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveRequest;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveResponse;
import dev.nightjar.proto.mvccpb.Event;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/** A comparable text dump of all data that a root client can read, except the remaining TTL of leases. */
final class StoreDump {
    private static final int MAX_REPORTED_DIFFERENCES = 3;

    private StoreDump() {}

    /**
     * Returns the hashes, events, leases, users and roles of a server.
     *
     * @param compacted the compact revision; the dump covers all later revisions
     */
    static List<String> of(ApiClient api, long compacted) {
        List<String> dump = new ArrayList<>();
        long revision = api.revision();
        for (long hashRevision = compacted + 1; hashRevision <= revision; hashRevision++) {
            HashKVResponse hash = api.maintenance()
                    .hashKV(HashKVRequest.newBuilder().setRevision(hashRevision).build());
            dump.add("hash %d at %d, compacted %d"
                    .formatted(hash.getHash(), hash.getHashRevision(), hash.getCompactRevision()));
        }
        dump.addAll(events(api, compacted + 1, revision));
        api.lease().leaseLeases(LeaseLeasesRequest.getDefaultInstance()).getLeasesList().stream()
                .sorted(Comparator.comparingLong(LeaseStatus::getID))
                .forEach(lease -> dump.add(lease(api, lease.getID())));
        dump.addAll(authState(api));
        return dump;
    }

    /** Asserts that two dumps are equal, reporting only the first few differences. */
    static void assertEqual(List<String> actual, List<String> expected) {
        List<String> missing = new ArrayList<>(expected);
        missing.removeAll(actual);
        List<String> added = new ArrayList<>(actual);
        added.removeAll(expected);
        assertThat(missing.stream().limit(MAX_REPORTED_DIFFERENCES))
                .as("added: %s", added.stream().limit(MAX_REPORTED_DIFFERENCES).toList())
                .isEmpty();
        assertThat(added.stream().limit(MAX_REPORTED_DIFFERENCES)).isEmpty();
        assertThat(actual).isEqualTo(expected);
    }

    private static List<String> events(ApiClient api, long from, long to) {
        List<String> events = new ArrayList<>();
        try (WatchCall watch = WatchCall.open(api)) {
            watch.createAndAwait(WatchCall.allKeys().setStartRevision(from).setPrevKv(true));
            var _ = watch.until(response -> {
                for (Event event : response.getEventsList()) {
                    events.add(event.toString());
                }
                return response.getEventsList().stream()
                        .anyMatch(event -> event.getKv().getModRevision() == to);
            });
        }
        return events;
    }

    private static String lease(ApiClient api, long id) {
        LeaseTimeToLiveResponse lease = api.lease()
                .leaseTimeToLive(LeaseTimeToLiveRequest.newBuilder()
                        .setID(id)
                        .setKeys(true)
                        .build());
        boolean alive = lease.getTTL() > 0 && lease.getTTL() <= lease.getGrantedTTL();
        return "lease %d: TTL %d s, %s, keys %s"
                .formatted(
                        id,
                        lease.getGrantedTTL(),
                        alive ? "alive" : "expired",
                        lease.getKeysList().stream()
                                .map(ByteString::toStringUtf8)
                                .sorted()
                                .toList());
    }

    private static List<String> authState(ApiClient api) {
        List<String> lines = new ArrayList<>();
        var status = api.auth().authStatus(AuthStatusRequest.getDefaultInstance());
        lines.add("auth enabled: %s, revision %d".formatted(status.getEnabled(), status.getAuthRevision()));
        for (String user :
                api.auth().userList(AuthUserListRequest.getDefaultInstance()).getUsersList()) {
            lines.add(user + " has roles "
                    + api.auth()
                            .userGet(AuthUserGetRequest.newBuilder()
                                    .setName(user)
                                    .build())
                            .getRolesList());
        }
        for (String role :
                api.auth().roleList(AuthRoleListRequest.getDefaultInstance()).getRolesList()) {
            lines.add(role + " has permissions "
                    + api.auth()
                            .roleGet(AuthRoleGetRequest.newBuilder()
                                    .setRole(role)
                                    .build())
                            .getPermList());
        }
        return lines;
    }
}
