/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.LeaseCommand.LeaseRenewals;
import dev.nightjar.core.auth.Access;
import dev.nightjar.core.auth.RequestPermissions;
import dev.nightjar.core.lease.Lease;
import dev.nightjar.core.lease.Lessor;
import dev.nightjar.core.mvcc.WriteTxn;
import org.jspecify.annotations.Nullable;

/** Carries out the commands about leases; apply thread. */
final class LeaseExecutor {
    private final Keys keys;
    private final Lessor lessor;

    LeaseExecutor(Keys keys) {
        this.keys = keys;
        this.lessor = keys.lessor();
    }

    Result grant(LeaseCommand command) {
        if (lessor.find(command.id()) != null) {
            return new Result.Failed(ApiError.LEASE_EXISTS);
        }
        lessor.grant(command.id(), command.ttlSeconds(), command.millis());
        keys.counts().leaseGranted();
        return leased(command.ttlSeconds());
    }

    Result revoke(long id, RequestPermissions may) {
        ApiError denied = may.checkLease(Access.WRITE, id);
        return denied == null ? end(lessor.find(id)) : new Result.Failed(denied);
    }

    Result expire(LeaseCommand command) {
        Lease lease = lessor.find(command.id());
        return end(lease != null && lease.recordedMillis() == command.millis() ? lease : null);
    }

    Result renew(LeaseRenewals renewals) {
        long[] ttlSeconds = new long[renewals.leases().length];
        for (int i = 0; i < ttlSeconds.length; i++) {
            Lease lease = lessor.find(renewals.leases()[i]);
            if (lease != null) {
                lessor.recorded(lease, renewals.millis());
                ttlSeconds[i] = lease.ttlSeconds();
            }
        }
        return new Result.Renewed(ttlSeconds);
    }

    Result clock(LeaseCommand command) {
        lessor.clock(command.millis());
        return leased(0);
    }

    /**
     * Deletes the lease's keys, in their order and in one revision, and the lease. If the keys are more than one entry
     * may delete, some millions, the others and the lease are left to another try.
     */
    private Result end(@Nullable Lease lease) {
        if (lease == null) {
            return new Result.Failed(ApiError.LEASE_NOT_FOUND);
        }
        WriteTxn txn = keys.store().begin();
        try {
            for (byte[] key : lease.keys()) {
                if (!keys.growth().take(WriteTxn.tombstoneBytes(key))) {
                    return new Result.Failed(ApiError.TOO_MANY_REQUESTS);
                }
                txn.deleteExisting(key);
                lessor.moved(key, lease.id(), 0);
                keys.counts().delete();
            }
        } finally {
            txn.end();
        }
        lessor.remove(lease);
        keys.counts().leaseRevoked();
        return leased(0);
    }

    private Result leased(long ttlSeconds) {
        return new Result.Leased(keys.store().currentRevision(), ttlSeconds);
    }
}
