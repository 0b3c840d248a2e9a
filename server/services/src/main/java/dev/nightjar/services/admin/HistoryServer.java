/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.admin;

import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.scan.LogScan;
import dev.nightjar.proto.v1.FindRevisionRequest;
import dev.nightjar.proto.v1.FindRevisionResponse;
import dev.nightjar.proto.v1.HistoryGrpc;
import dev.nightjar.proto.v1.LogRequest;
import dev.nightjar.replication.ReadPath;
import dev.nightjar.services.AccessPolicy;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.Request;
import dev.nightjar.services.UnaryCall;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.auth.Access;
import io.grpc.Status;
import java.time.Duration;

/** The {@code nightjar.v1.History} service. Thread-safe. */
public final class HistoryServer implements MethodRegistry.Service {
    private final ReadPath reads;
    private final ThrottledScans scans;

    public HistoryServer(ReadPath reads, Duration maxThrottleDelay) {
        this.reads = reads;
        this.scans = new ThrottledScans(reads.store(), reads.executor(), maxThrottleDelay);
    }

    @Override
    public void register(MethodRegistry registry) {
        registry.described(HistoryGrpc.getFindRevisionMethod(), AccessPolicy.USER, this::findRevision);
        registry.unary(HistoryGrpc.getLogMethod(), AccessPolicy.USER, this::log);
    }

    private Request findRevision(UnaryCall call, FindRevisionRequest request) {
        Runnable find = () -> call.offload(
                reads.executor(),
                () -> reads.store().findRevision(request.getTimeMs()),
                found -> call.respond(FindRevisionResponse.newBuilder()
                        .setRevision(found.revision())
                        .setTimeMs(found.millis())
                        .setOldestRevision(found.oldestRevision())
                        .setOldestTimeMs(found.oldestMillis())
                        .setCompacted(found.compacted())
                        .build()));
        return Request.of(find).barrier(Request.Barrier.CLUSTER);
    }

    private void log(UnaryCall call, LogRequest request) {
        byte[] key = request.getRange().getKey().toByteArray();
        byte[] end = request.getRange().getRangeEnd().toByteArray();
        KeyRange range = key.length == 0 ? null : KeyRange.of(key, end);
        if (range == null) {
            call.finish(Status.INVALID_ARGUMENT.withDescription(
                    "range: must have a key, and a range_end that is empty, greater than the key, or one zero byte"));
            return;
        }
        if (request.getMinRevision() < 0 || request.getMaxRevision() < 0 || request.getLimit() < 0) {
            call.finish(Status.INVALID_ARGUMENT.withDescription(
                    "min_revision, max_revision and limit must not be negative"));
            return;
        }
        Authorization.Check mayRead = check(range, Access.READ);
        call.submit(Request.of(() -> scan(call, range, request, mayRead))
                .barrier(Request.Barrier.CLUSTER)
                .permission(mayRead));
    }

    private void scan(UnaryCall call, KeyRange range, LogRequest request, Authorization.Check mayRead) {
        Authorization.Check mayWrite = check(range, Access.WRITE);
        boolean withAuthors = call.isPermitted(mayWrite);
        call.reauthorizeBeforeResponse(permissions -> {
            ApiError denied = mayRead.apply(permissions);
            return denied == null && withAuthors ? mayWrite.apply(permissions) : denied;
        });
        LogScan scan = new LogScan(reads.store(), range.key(), range.upperBound(), request, withAuthors);
        scans.run(call, LogScan.MAX_PAGE_BYTES, scan::step, scan::finish);
    }

    private static Authorization.Check check(KeyRange range, Access access) {
        return permissions -> permissions.view().checkKeys(permissions.caller(), access, range.key(), range.rangeEnd());
    }
}
