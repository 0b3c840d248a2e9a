/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc.LeaseBlockingStub;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveRequest;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveResponse;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** Renews a lease and tracks its expiry. Not thread-safe. */
public final class LeaseRenewer {

    /** LeaseKeepAlive as a unary method: each renewal uses its own stream with one request and one response. */
    private static final MethodDescriptor<LeaseKeepAliveRequest, LeaseKeepAliveResponse> KEEP_ALIVE =
            LeaseGrpc.getLeaseKeepAliveMethod().toBuilder()
                    .setType(MethodType.UNARY)
                    .build();

    private final Connection connection;
    private final long lease;
    private final LongSupplier nanoTime;
    private long expiresNanos;
    private Duration delay = Duration.ZERO;

    /** Creates a renewer without sending a request. */
    public LeaseRenewer(Connection connection, long lease, LongSupplier nanoTime) {
        this.connection = connection;
        this.lease = lease;
        this.nanoTime = nanoTime;
        this.expiresNanos = nanoTime.getAsLong();
    }

    /**
     * Renews a lease once.
     *
     * @return the response, whose TTL is not positive if the lease does not exist
     * @throws StatusRuntimeException if the call fails
     */
    public static LeaseKeepAliveResponse renewOnce(LeaseBlockingStub leases, long lease) {
        LeaseKeepAliveRequest request =
                LeaseKeepAliveRequest.newBuilder().setID(lease).build();
        return ClientCalls.blockingUnaryCall(leases.getChannel(), KEEP_ALIVE, leases.getCallOptions(), request);
    }

    /** Returns the delay before the next renewal, normally a third of the TTL. */
    public Duration delay() {
        return delay;
    }

    /**
     * Renews the lease.
     *
     * @return the response, whose TTL is not positive if the lease no longer exists; empty if the cluster is
     *     unavailable and the lease may still be alive
     * @throws StatusRuntimeException if the server rejects the call or stays unavailable until the lease expires
     */
    public Optional<LeaseKeepAliveResponse> renew() {
        try {
            long start = nanoTime.getAsLong();
            LeaseKeepAliveResponse response = renewOnce(Connection.requireLeader(connection.leases()), lease);
            expiresNanos = start + TimeUnit.SECONDS.toNanos(response.getTTL());
            delay = Duration.ofSeconds(response.getTTL()).dividedBy(3);
            return Optional.of(response);
        } catch (StatusRuntimeException e) {
            if (!RpcErrors.isUnavailable(e.getStatus()) || nanoTime.getAsLong() - expiresNanos >= 0) {
                throw e;
            }
            delay = Duration.ZERO; // the failed call has already waited
            return Optional.empty();
        }
    }
}
