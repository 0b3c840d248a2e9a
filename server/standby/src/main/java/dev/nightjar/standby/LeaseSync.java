/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import com.google.common.util.concurrent.RateLimiter;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesRequest;
import dev.nightjar.proto.etcdserverpb.LeaseStatus;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveRequest;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveResponse;
import dev.nightjar.proto.internal.LeaseUpdate;
import dev.nightjar.proto.internal.StandbyCommand;
import dev.nightjar.state.lease.Lease;
import dev.nightjar.state.lease.Lessor;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;

/**
 * Copies the source's leases. Watch events reveal only the IDs of leases that have keys, so the TTLs and the other
 * leases are polled. Not thread-safe.
 */
final class LeaseSync {

    private static final int CALLS_IN_FLIGHT = 64;
    private static final int LEASES_PER_ENTRY = 4096;

    /** Unthrottled calls would take a whole core of the source for as long as they last. */
    private final RateLimiter throttle = RateLimiter.create(1000);

    private final SourceMember member;
    private final StandbyLog log;
    private final Lessor lessor;

    LeaseSync(SourceMember member, StandbyLog log) {
        this.member = member;
        this.log = log;
        this.lessor = log.registries().lessor();
    }

    /** Reads the TTLs of the leases that events have named, and returns whether all of them still exist. */
    boolean copyUnknown() {
        return copy(
                lessor.all().stream()
                        .filter(Lease::hasUnknownTtl)
                        .mapToLong(Lease::id)
                        .toArray(),
                true);
    }

    /**
     * Lists the source's leases, and adds and removes the standby's accordingly.
     *
     * @param allTtls whether to read the known TTLs again, because an ID may have been reused
     * @return whether the TTL of every listed lease is known
     */
    boolean copyAll(boolean allTtls, boolean throttled) {
        long[] own = lessor.all().stream().mapToLong(Lease::id).toArray();
        var _ = member.revision(); // etcd lists without a read barrier
        long[] listed = Rpc.join(
                        member.startSlow(LeaseGrpc.getLeaseLeasesMethod(), LeaseLeasesRequest.getDefaultInstance()))
                .getLeasesList()
                .stream()
                .mapToLong(LeaseStatus::getID)
                .sorted()
                .toArray();
        long[] gone = LongStream.of(own)
                .filter(id -> Arrays.binarySearch(listed, id) < 0)
                .toArray();
        for (int start = 0; start < gone.length; start += LEASES_PER_ENTRY) {
            LeaseUpdate.Builder update = LeaseUpdate.newBuilder();
            Arrays.stream(gone, start, Math.min(gone.length, start + LEASES_PER_ENTRY))
                    .forEach(id -> remove(id, update));
            commit(update);
        }
        return copy(
                LongStream.of(listed).filter(id -> allTtls || ttlOf(id) == 0).toArray(), throttled);
    }

    /** Returns 0 if the lease or its TTL is not known. */
    private long ttlOf(long id) {
        Lease lease = lessor.find(id);
        return lease == null || lease.hasUnknownTtl() ? 0 : lease.ttlSeconds();
    }

    /** A lease that has keys is kept until the deletion of those keys has arrived from the source. */
    private void remove(long id, LeaseUpdate.Builder update) {
        Lease lease = lessor.find(id);
        if (lease != null && lease.keys().isEmpty()) {
            update.addRemoved(id);
        }
    }

    /** Returns whether the source still had all of these leases. */
    private boolean copy(long[] ids, boolean throttled) {
        boolean all = true;
        LeaseUpdate.Builder update = LeaseUpdate.newBuilder();
        Queue<CompletableFuture<LeaseTimeToLiveResponse>> calls = new ArrayDeque<>();
        for (int done = 0, sent = 0; done < ids.length; done++) {
            for (; sent < ids.length && calls.size() < CALLS_IN_FLIGHT; sent++) {
                if (throttled) {
                    throttle.acquire();
                }
                var request =
                        LeaseTimeToLiveRequest.newBuilder().setID(ids[sent]).build();
                calls.add(member.startSlow(LeaseGrpc.getLeaseTimeToLiveMethod(), request));
            }
            long ttl = Rpc.join(calls.remove()).getGrantedTTL();
            if (ttl <= 0) {
                all = false;
                remove(ids[done], update);
            } else if (ttl != ttlOf(ids[done])) {
                update.addIds(ids[done]).addTtls(ttl);
            }
            if (done % LEASES_PER_ENTRY == LEASES_PER_ENTRY - 1 || done == ids.length - 1) {
                commit(update);
                update.clear();
            }
        }
        return all;
    }

    private void commit(LeaseUpdate.Builder update) {
        if (update.getIdsCount() + update.getRemovedCount() > 0) {
            log.commit(StandbyCommand.newBuilder().setLeases(update.build()));
        }
    }
}
