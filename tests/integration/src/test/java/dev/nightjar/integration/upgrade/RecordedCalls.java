/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.upgrade;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.DescribeStandbyRequest;
import dev.nightjar.proto.v1.KeyRange;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import io.grpc.CallOptions;
import io.grpc.Context;
import io.grpc.stub.ClientCalls;
import java.time.Duration;
import java.util.Iterator;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/** The requests that create a {@link DataSet}, and that are repeated after the upgrade. Stateless. */
final class RecordedCalls {
    static final Duration TIMEOUT = Duration.ofMinutes(2);

    /** The keys that {@link #READER} may read, and that are exported and subscribed to. */
    static final String PREFIX = "app/";

    static final String READER = "alice";
    static final long LEASE = 0xa1;
    static final long LEASE_TTL_SECONDS = 3600;

    private static final long REVOKED_LEASE = 0xb2;

    private RecordedCalls() {}

    /** Writes a partly compacted history, leases and a user. */
    static void populate(ApiClient api) {
        api.put(PREFIX + "unchanged", "two\nlines\n");
        api.put(PREFIX + "compacted", "gone");
        var _ = api.delete(PREFIX + "compacted");
        api.put(PREFIX + "counter", "0");
        api.compact(api.put(PREFIX + "counter", "1"));
        var _ = api.maintenance().defragment(DefragmentRequest.getDefaultInstance());
        for (int i = 2; i < 8; i++) {
            api.put(PREFIX + "counter", Integer.toString(i));
        }
        api.put(ByteString.copyFromUtf8(PREFIX + "binary").concat(ApiClient.ZERO), ByteString.fromHex("00ff80"));
        var _ = api.fill(2, i -> ApiClient.putRequest(PREFIX + "txn" + i, ByteString.EMPTY));
        var _ = api.delete(PREFIX + "txn0");
        putWithLease(api, "leased", LEASE);
        putWithLease(api, "revoked", REVOKED_LEASE);
        Accounts.addRole(api, "reader", Permission.Type.READ, PREFIX, "app0");
        Accounts.addUser(api, READER, "reader");
    }

    private static void putWithLease(ApiClient api, String key, long lease) {
        var _ = api.lease()
                .leaseGrant(LeaseGrantRequest.newBuilder()
                        .setID(lease)
                        .setTTL(LEASE_TTL_SECONDS)
                        .build());
        var _ = api.kv()
                .put(ApiClient.putRequest(key, ByteString.EMPTY).toBuilder()
                        .setLease(lease)
                        .build());
    }

    /** Follows {@link #populate} with one command of each common kind, and returns the client of root. */
    static ApiClient finish(ApiClient api) {
        var _ = api.lease()
                .leaseRevoke(
                        LeaseRevokeRequest.newBuilder().setID(REVOKED_LEASE).build());
        var _ = renewLease(api);
        ApiClient root = Accounts.enable(api);
        root.put(PREFIX + "txn0", "again");
        return root;
    }

    /** Returns the TTL. */
    static long renewLease(ApiClient api) {
        return ClientCalls.blockingUnaryCall(
                        api.channel(),
                        LeaseGrpc.getLeaseKeepAliveMethod(),
                        CallOptions.DEFAULT.withDeadlineAfter(ApiClient.TIMEOUT_SECONDS, TimeUnit.SECONDS),
                        LeaseKeepAliveRequest.newBuilder().setID(LEASE).build())
                .getTTL();
    }

    /** Subscribes to {@link #PREFIX}, and returns the first response that matches. */
    static SubscribeResponse subscribe(ApiClient api, String resumeToken, Predicate<SubscribeResponse> wanted) {
        ByteString prefix = ByteString.copyFromUtf8(PREFIX);
        SubscribeRequest request = SubscribeRequest.newBuilder()
                .addRanges(KeyRange.newBuilder().setKey(prefix).setRangeEnd(ApiClient.prefixEnd(prefix)))
                .setResumeToken(resumeToken)
                .build();
        Context.CancellableContext call = Context.current().withCancellation();
        Context previous = call.attach();
        try {
            Iterator<SubscribeResponse> responses = SubscriptionGrpc.newBlockingStub(api.channel())
                    .withDeadlineAfter(ApiClient.TIMEOUT_SECONDS, TimeUnit.SECONDS)
                    .subscribe(request);
            SubscribeResponse response = responses.next();
            while (!wanted.test(response)) {
                response = responses.next();
            }
            return response;
        } finally {
            call.detachAndCancel(previous, null);
        }
    }

    static void awaitBackup(String endpoint, long revision) {
        Await.until(
                "the backup of revision " + revision,
                TIMEOUT,
                () -> ServerHttp.metricSum(endpoint, "nightjar_backup_revision") >= revision);
    }

    static AdminGrpc.AdminBlockingStub admin(ApiClient root) {
        return AdminGrpc.newBlockingStub(root.channel()).withDeadlineAfter(ApiClient.TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    static StandbyStatus standbyStatus(ApiClient root) {
        return admin(root)
                .describeStandby(DescribeStandbyRequest.getDefaultInstance())
                .getStandby();
    }

    static void awaitStandby(ApiClient root, String description, Predicate<StandbyStatus> condition) {
        Await.until(description, TIMEOUT, () -> condition.test(standbyStatus(root)));
    }
}
