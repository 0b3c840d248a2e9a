/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.lease;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.api.etcdserverpb.LeaseGrantResponse;
import dev.nightjar.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.nightjar.api.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.api.etcdserverpb.RangeResponse;
import dev.nightjar.api.etcdserverpb.WatchCreateRequest;
import dev.nightjar.api.etcdserverpb.WatchCreateRequest.FilterType;
import dev.nightjar.ctl.client.Connection;
import dev.nightjar.ctl.client.CtlException;
import dev.nightjar.ctl.client.ExitCode;
import dev.nightjar.ctl.client.LeaseRenewer;
import dev.nightjar.ctl.client.RawText;
import dev.nightjar.ctl.command.Console;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * A candidate in a {@link LockQueue} together with its lease, which a background thread renews until the session is
 * closed. Not thread-safe.
 */
final class LockSession implements AutoCloseable {

    /** The reason for which the session ended. */
    private enum EndReason {
        INTERRUPTED,
        LEASE_LOST
    }

    private final Connection connection;
    private final long lease;
    private final LockQueue queue;
    private final CompletableFuture<EndReason> end = new CompletableFuture<>();
    private final CountDownLatch closed = new CountDownLatch(1);

    private LockSession(Connection connection, Console console, String name, long lease) {
        this.connection = connection;
        this.lease = lease;
        this.queue = new LockQueue(connection, console, name, end);
    }

    /**
     * Grants the lease and starts renewing it, without joining the queue.
     *
     * @param ttlSeconds TTL of the lease
     */
    static LockSession open(Connection connection, Console console, String name, long ttlSeconds) {
        LeaseGrantResponse granted = connection
                .leases()
                .leaseGrant(LeaseGrantRequest.newBuilder().setTTL(ttlSeconds).build());
        LockSession session = new LockSession(connection, console, name, granted.getID());
        LeaseRenewer renewer = new LeaseRenewer(connection, granted.getID(), granted.getTTL(), console.nanoTime());
        Thread.ofVirtual().name("lease-renewal").start(() -> session.keepAlive(renewer));
        console.onInterrupt().accept(() -> session.end.complete(EndReason.INTERRUPTED));
        return session;
    }

    /**
     * Joins the queue and blocks until this session is the owner.
     *
     * @return the session's own key
     * @throws CtlException if the user interrupts or the lease is lost
     */
    RangeResponse acquire(String value) throws InterruptedException {
        ByteString key = queue.key(lease);
        PutRequest request = PutRequest.newBuilder()
                .setKey(key)
                .setValue(RawText.bytes(value))
                .setLease(lease)
                .build();
        long created = connection.kv().put(request).getHeader().getRevision();
        for (RangeResponse predecessor = queue.predecessor(created);
                predecessor.getKvsCount() > 0;
                predecessor = queue.predecessor(created)) {
            queue.watch(
                    WatchCreateRequest.newBuilder()
                            .setKey(predecessor.getKvs(0).getKey())
                            .setStartRevision(predecessor.getHeader().getRevision() + 1)
                            .addFilters(FilterType.NOPUT),
                    deleted -> true);
        }
        if (end.isDone()) {
            throw end.join() == EndReason.INTERRUPTED
                    ? new CtlException(ExitCode.ERROR, "context canceled")
                    : sessionExpired();
        }
        RangeResponse ownKey =
                connection.kv().range(RangeRequest.newBuilder().setKey(key).build());
        if (ownKey.getKvsCount() == 0) {
            throw sessionExpired();
        }
        return ownKey;
    }

    /**
     * Blocks until the user interrupts.
     *
     * @throws CtlException if the lease is lost first
     */
    void hold() {
        if (end.join() == EndReason.LEASE_LOST) {
            throw sessionExpired();
        }
    }

    /** Revokes the lease, which deletes the session's key. */
    @Override
    public void close() {
        closed.countDown();
        try {
            var _ = connection
                    .leases()
                    .leaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease).build());
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != Status.Code.NOT_FOUND) {
                throw e;
            }
        }
    }

    private void keepAlive(LeaseRenewer renewer) {
        try {
            while (!closed.await(renewer.delay().toNanos(), TimeUnit.NANOSECONDS)) {
                Optional<LeaseKeepAliveResponse> renewed = renewer.renew();
                if (renewed.isPresent() && renewed.get().getTTL() <= 0) {
                    end.complete(EndReason.LEASE_LOST);
                    return;
                }
            }
        } catch (StatusRuntimeException e) {
            end.complete(EndReason.LEASE_LOST);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private static CtlException sessionExpired() {
        return new CtlException(ExitCode.ERROR, "session expired");
    }
}
