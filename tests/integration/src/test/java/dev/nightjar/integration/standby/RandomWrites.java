/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import static dev.nightjar.integration.standby.Standbys.leasedPut;
import static dev.nightjar.integration.standby.Standbys.prefixDeletion;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import io.grpc.StatusRuntimeException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;

/** Sends puts, transactions, range deletes, short leases and compactions to random members of etcd. Not thread-safe. */
final class RandomWrites {
    private static final int KEYS = 200;

    /** Compactions keep at most this many revisions, so that they sometimes overtake a standby that fails over. */
    private static final int MAX_RETAINED_REVISIONS = 150;

    private final List<ApiClient> members;
    private final RandomGenerator random;
    private long compactedRevision;

    RandomWrites(List<ApiClient> members, RandomGenerator random) {
        this.members = members;
        this.random = random;
    }

    /** Returns the highest revision that may have been compacted. */
    long compactedRevision() {
        return compactedRevision;
    }

    void run(int steps) {
        for (int i = 0; i < steps; i++) {
            step();
        }
    }

    /** Ignores errors, because the tests compare with what the source has really done. */
    void step() {
        ApiClient api = members.get(random.nextInt(members.size()));
        KVGrpc.KVBlockingStub kv = api.kv().withDeadlineAfter(1, TimeUnit.SECONDS);
        int kind = random.nextInt(200);
        try {
            if (kind < 90) {
                kv.put(put(key()));
            } else if (kind < 140) {
                kv.txn(transaction());
            } else if (kind < 165) {
                kv.deleteRange(prefixDeletion(key()));
            } else if (kind < 196) {
                useLease(kv, api.lease().withDeadlineAfter(1, TimeUnit.SECONDS));
            } else if (kind < 197) {
                deleteLargeKeys(kv);
            } else {
                long revision = kv.put(put(key())).getHeader().getRevision() - random.nextInt(MAX_RETAINED_REVISIONS);
                compactedRevision = Math.max(compactedRevision, revision);
                kv.compact(CompactionRequest.newBuilder()
                        .setRevision(Math.max(1, revision))
                        .build());
            }
        } catch (StatusRuntimeException e) {
            // A fault, an expired lease, a duplicate key or a revision that is already compacted.
        }
    }

    private String key() {
        return "k" + random.nextInt(KEYS);
    }

    private PutRequest put(String key) {
        byte[] value = new byte[random.nextInt(100)];
        random.nextBytes(value);
        return ApiClient.putRequest(key, ByteString.copyFrom(value));
    }

    /** Overlapping deletes, and puts in no order of keys. */
    private TxnRequest transaction() {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (int i = random.nextInt(2, 8); i > 0; i--) {
            if (random.nextInt(4) == 0) {
                txn.addSuccessBuilder().setRequestDeleteRange(prefixDeletion(key()));
            } else {
                txn.addSuccessBuilder().setRequestPut(put(key()));
            }
        }
        return txn.build();
    }

    /** Reuses a few IDs, so that a lease can be gone, or be another one, when the standby asks for it. */
    private void useLease(KVGrpc.KVBlockingStub kv, LeaseGrpc.LeaseBlockingStub leases) {
        long id = random.nextLong(1, 20);
        leases.leaseGrant(LeaseGrantRequest.newBuilder()
                .setID(id)
                .setTTL(random.nextInt(2, 4))
                .build());
        for (int i = random.nextInt(4); i > 0; i--) {
            kv.put(leasedPut(key(), id));
        }
        if (random.nextBoolean()) {
            leases.leaseRevoke(LeaseRevokeRequest.newBuilder().setID(id).build());
        }
    }

    /** Makes a revision of 2 MB. */
    private void deleteLargeKeys(KVGrpc.KVBlockingStub kv) {
        for (int batch = 0; batch < 2; batch++) {
            TxnRequest.Builder txn = TxnRequest.newBuilder();
            for (int i = 0; i < 100; i++) {
                txn.addSuccessBuilder().setRequestPut(put("large/" + batch + "/" + i + "x".repeat(10_000)));
            }
            kv.txn(txn.build());
        }
        kv.deleteRange(prefixDeletion("large/"));
    }
}
