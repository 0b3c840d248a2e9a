/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc.admin;

import dev.nightjar.api.v1.AdminGrpc;
import dev.nightjar.api.v1.DescribeUsageRequest;
import dev.nightjar.api.v1.DescribeUsageResponse;
import dev.nightjar.api.v1.MemoryUsage;
import dev.nightjar.common.Throttle;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.core.mvcc.UsageScan;
import dev.nightjar.server.rpc.AccessPolicy;
import dev.nightjar.server.rpc.Authorization;
import dev.nightjar.server.rpc.CallSemaphore;
import dev.nightjar.server.rpc.ServiceRegistry;
import dev.nightjar.server.rpc.UnaryCall;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.memory.Use;
import io.grpc.Status;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * Serves {@code Admin.DescribeUsage} from the local store, so it needs neither a leader nor free space. A scan runs in
 * short slices on the reader threads. Between them, its event loop waits for the {@link Throttle} and checks that the
 * call is still open.
 */
public final class UsageServer implements ServiceRegistry.Service {
    /** Bounds memory and CPU time, as each scan has its own report and throttle. */
    static final int MAX_CONCURRENT_SCANS = 2;

    /** Bounds how long a scan keeps other reads from a reader thread. */
    private static final long SLICE_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /** While clients write, a scan takes a fifth of one thread's time. */
    private static final int THROTTLE_DELAY_FACTOR = 4;

    /** A longer user name is cut. */
    private static final int MAX_USER_CHARS = 64;

    private static final int MAX_CLIENT_BYTES = 300;

    private final long memberId;
    private final MvccStore store;
    private final ResourcePool pool;
    private final long quotaBytes;
    private final Executor readers;
    private final Duration maxThrottleDelay;
    private final CallSemaphore scans = new CallSemaphore(MAX_CONCURRENT_SCANS);

    /** @param quotaBytes the quota to report, or -1 if there is none */
    public UsageServer(
            long memberId,
            MvccStore store,
            ResourcePool pool,
            long quotaBytes,
            Executor readers,
            Duration maxThrottleDelay) {
        this.memberId = memberId;
        this.store = store;
        this.pool = pool;
        this.quotaBytes = quotaBytes;
        this.readers = readers;
        this.maxThrottleDelay = maxThrottleDelay;
    }

    @Override
    public void register(ServiceRegistry registry) {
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
        Job job = new Job(call, new UsageScan(store, request.getPrefix().toByteArray()), report);
        call.raw()
                .reserveResponse(
                        report.maxResponseBytes() + (long) report.limit() * MAX_CLIENT_BYTES,
                        () -> scans.acquire(call.raw(), () -> call.runStep(job::start)));
    }

    private MemoryUsage describeMemory(int limit) {
        MemoryUsage.Builder memory = MemoryUsage.newBuilder()
                .setHeapBytes(pool.used(Resource.HEAP))
                .setHeapLimitBytes(pool.limit(Resource.HEAP))
                .setOffHeapBytes(pool.used(Resource.OFF_HEAP))
                .setOffHeapLimitBytes(pool.limit(Resource.OFF_HEAP))
                .setLeaseBytes(pool.used(Resource.HEAP, Use.STATE))
                .setIndexBytes(Math.max(store.indexBytes(), pool.used(Resource.OFF_HEAP, Use.STATE)));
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

    /** One call. It passes between its event loop and the reader threads, and is used by one of them at a time. */
    private final class Job {
        private final UnaryCall call;
        private final UsageScan scan;
        private final UsageReport report;
        private final Throttle throttle = new Throttle(THROTTLE_DELAY_FACTOR, maxThrottleDelay);
        private final long revision = store.publishedRevision();

        Job(UnaryCall call, UsageScan scan, UsageReport report) {
            this.call = call;
            this.scan = scan;
            this.report = report;
        }

        void start() {
            call.onRelease(scans::release);
            submitSlice();
        }

        private void submitSlice() {
            if (call.isClosed()) {
                call.release();
            } else {
                call.offload(readers, this::runSlice);
            }
        }

        /** Runs on a reader thread, and returns what the event loop does next. */
        private Runnable runSlice() {
            long startNanos = System.nanoTime();
            while (scan.step(report::add)) {
                long nowNanos = System.nanoTime();
                if (nowNanos - startNanos >= SLICE_NANOS) {
                    throttle.record(nowNanos - startNanos, store.publishedRevision(), nowNanos);
                    return this::scheduleSlice;
                }
            }
            DescribeUsageResponse response = report.finish()
                    .setMemberId(memberId)
                    .setRevision(revision)
                    .setDbSize(store.sizeBytes())
                    .setDbSizeInUse(store.sizeInUseBytes())
                    .setDbSizeQuota(quotaBytes)
                    .setMemory(describeMemory(report.limit()))
                    .build();
            return () -> call.runFinalStep(() -> call.respond(response));
        }

        private void scheduleSlice() {
            long delayNanos = throttle.remainingNanos(System.nanoTime());
            // A scheduled future would swallow the task's exception; execute() logs it.
            var _ = call.eventLoop()
                    .schedule(() -> call.eventLoop().execute(this::submitSlice), delayNanos, TimeUnit.NANOSECONDS);
        }
    }
}
