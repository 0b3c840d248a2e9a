/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.admin;

import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.scan.UsageScan;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.DescribeUsageRequest;
import dev.nightjar.proto.v1.MemoryUsage;
import dev.nightjar.services.AccessPolicy;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.UnaryCall;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.memory.Use;
import io.grpc.Status;
import java.time.Duration;
import java.util.concurrent.Executor;

/** Serves {@code Admin.DescribeUsage} from the local store, so it needs neither a leader nor free space. */
public final class UsageServer implements MethodRegistry.Service {

    /** A longer user name is cut. */
    private static final int MAX_USER_CHARS = 64;

    private static final int MAX_CLIENT_BYTES = 300;

    private final long memberId;
    private final StoreReader store;
    private final ResourcePool pool;
    private final long quotaBytes;
    private final ThrottledScans scans;

    /** @param quotaBytes the quota to report, or -1 if there is none */
    public UsageServer(
            long memberId,
            StoreReader store,
            ResourcePool pool,
            long quotaBytes,
            Executor readers,
            Duration maxThrottleDelay) {
        this.memberId = memberId;
        this.store = store;
        this.pool = pool;
        this.quotaBytes = quotaBytes;
        this.scans = new ThrottledScans(store, readers, maxThrottleDelay);
    }

    @Override
    public void register(MethodRegistry registry) {
        registry.unary(AdminGrpc.getDescribeUsageMethod(), AccessPolicy.ROOT_MAINTENANCE, this::describeUsage);
    }

    void describeUsage(UnaryCall call, DescribeUsageRequest request) {
        UsageReport report;
        try {
            report = new UsageReport(request);
        } catch (IllegalArgumentException e) {
            call.finish(Status.INVALID_ARGUMENT.withDescription(e.getMessage()));
            return;
        }
        call.reauthorizeBeforeResponse(Authorization.Check.NONE);
        UsageScan scan = new UsageScan(store, request.getPrefix().toByteArray());
        long revision = store.publishedRevision();
        scans.run(
                call,
                report.maxResponseBytes() + (long) report.limit() * MAX_CLIENT_BYTES,
                () -> scan.step(report::add),
                () -> report.finish()
                        .setMemberId(memberId)
                        .setRevision(revision)
                        .setDbSize(store.sizeBytes())
                        .setDbSizeInUse(store.sizeInUseBytes())
                        .setDbSizeQuota(quotaBytes)
                        .setMemory(describeMemory(report.limit()))
                        .build());
    }

    private MemoryUsage describeMemory(int limit) {
        MemoryUsage.Builder memory = MemoryUsage.newBuilder()
                .setHeapBytes(pool.used(Resource.HEAP))
                .setHeapLimitBytes(pool.limit(Resource.HEAP))
                .setOffHeapBytes(pool.used(Resource.OFF_HEAP))
                .setOffHeapLimitBytes(pool.limit(Resource.OFF_HEAP))
                .setLeaseBytes(pool.used(Resource.HEAP, Use.STATE))
                .setIndexBytes(store.indexBytes());
        for (ResourcePool.ClientUsage usage : pool.largestClients(limit)) {
            String user = usage.client().user();
            memory.addLargestClientsBuilder()
                    .setHost(usage.client().host())
                    .setUser(user.substring(0, Math.min(user.length(), MAX_USER_CHARS)))
                    .setConnections(usage.connections())
                    .setConnectionBytes(usage.bytes(Use.NEW_CONNECTIONS, Use.CONNECTIONS))
                    .setStreamBytes(usage.bytes(Use.STREAMS, Use.CACHES))
                    .setRequestBytes(usage.bytes(Use.CALLS, Use.BUFFERS, Use.REQUESTS))
                    .setResponseBytes(usage.bytes(Use.RESPONSES, Use.CURSORS));
        }
        return memory.build();
    }
}
