/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.KeepAliveCall;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import io.grpc.StatusRuntimeException;

/**
 * Grants leases, attaches a key to each, renews and revokes them, and checks that the key exists exactly as long as its
 * lease. Not thread-safe.
 */
final class LeaseClient {
    static final String PREFIX = "lease/";

    /** Longer than any round, so these leases never expire. */
    private static final long TTL_SECONDS = 600;

    private final ApiClient api;
    private final String name;
    private int leaseCount;

    LeaseClient(ApiClient api, String name) {
        this.api = api;
        this.name = name;
    }

    /** Runs one lease from grant to revocation. Returns false if a call failed with a transient error. */
    boolean step() {
        ByteString key = ByteString.copyFromUtf8(PREFIX + name + leaseCount++);
        try (KeepAliveCall renewals = KeepAliveCall.open(api)) {
            long lease = api.grant(TTL_SECONDS);
            var _ = api.kv()
                    .put(PutRequest.newBuilder().setKey(key).setLease(lease).build());
            assertKeyExists(key, true);
            long ttlSeconds = renewals.renew(lease);
            if (ttlSeconds != TTL_SECONDS) {
                throw new AssertionError("lease of " + key.toStringUtf8() + " was renewed for " + ttlSeconds + " s");
            }
            var _ = api.lease()
                    .leaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease).build());
            assertKeyExists(key, false);
            return true;
        } catch (StatusRuntimeException e) {
            Calls.requireTransient(e);
            return false;
        }
    }

    private void assertKeyExists(ByteString key, boolean expected) {
        long found =
                api.kv().range(RangeRequest.newBuilder().setKey(key).build()).getCount();
        if (found != (expected ? 1 : 0)) {
            throw new AssertionError(key.toStringUtf8() + (expected ? " is missing before" : " still exists after")
                    + " its lease was revoked");
        }
    }
}
