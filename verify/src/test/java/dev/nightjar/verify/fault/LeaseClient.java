/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.RenewalCall;
import io.grpc.StatusRuntimeException;

/**
 * One client that makes leases, hangs a key on each, renews and revokes them: a key is there for as long as its lease
 * is, and not longer. Owned by its thread.
 */
final class LeaseClient {
    /** What all its keys begin with. */
    static final String PREFIX = "lease/";

    /** Longer than any round, whatever happens in it. */
    private static final long TTL_SECONDS = 600;

    private final ApiClient api;
    private final String name;
    private int leases;

    LeaseClient(ApiClient api, String name) {
        this.api = api;
        this.name = name;
    }

    /** Leads one lease through its life; returns false when an answer did not come. */
    boolean step() {
        ByteString key = ByteString.copyFromUtf8(PREFIX + name + leases++);
        try (RenewalCall renewals = RenewalCall.open(api)) {
            long lease = api.grant(TTL_SECONDS);
            var _ = api.kv()
                    .put(PutRequest.newBuilder().setKey(key).setLease(lease).build());
            requireKey(key, true);
            long left = renewals.renew(lease);
            if (left != TTL_SECONDS) {
                throw new AssertionError("lease of " + key.toStringUtf8() + " was renewed for " + left + " s");
            }
            var _ = api.lease()
                    .leaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease).build());
            requireKey(key, false);
            return true;
        } catch (StatusRuntimeException e) {
            Calls.requireTransient(e);
            return false;
        }
    }

    private void requireKey(ByteString key, boolean exists) {
        long found =
                api.kv().range(RangeRequest.newBuilder().setKey(key).build()).getCount();
        if (found != (exists ? 1 : 0)) {
            throw new AssertionError(
                    key.toStringUtf8() + " is " + (exists ? "gone before" : "there after") + " the end of its lease");
        }
    }
}
