/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.admin;

import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.ListWatchersRequest;
import dev.nightjar.services.AccessPolicy;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.CallSemaphore;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.ProtoEncoding;
import dev.nightjar.services.Request;
import dev.nightjar.services.ResponseSize;
import dev.nightjar.services.UnaryCall;
import dev.nightjar.state.ApiError;
import dev.nightjar.watch.stats.WatchStats;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/** Serves {@code Admin.ListWatchers} from local state, so it needs no leader. */
public final class WatcherListServer implements MethodRegistry.Service {
    private static final int DEFAULT_LIMIT = 100;
    private static final int MAX_LIMIT = 10_000;

    /** Bounds memory: each listing can hold up to {@link #MAX_LIMIT} watchers per event loop. */
    private static final int MAX_CONCURRENT_LISTINGS = 4;

    private final long memberId;
    private final IntFunction<CompletableFuture<WatchStats>> watchStats;
    private final Executor executor;
    private final CallSemaphore listings = new CallSemaphore(MAX_CONCURRENT_LISTINGS);

    /**
     * @param watchStats collects the stats of at most the given number of watchers
     * @param executor encodes the responses
     */
    public WatcherListServer(long memberId, IntFunction<CompletableFuture<WatchStats>> watchStats, Executor executor) {
        this.memberId = memberId;
        this.watchStats = watchStats;
        this.executor = executor;
    }

    @Override
    public void register(MethodRegistry registry) {
        registry.unary(AdminGrpc.getListWatchersMethod(), AccessPolicy.ROOT_MAINTENANCE, this::listWatchers);
    }

    private void listWatchers(UnaryCall call, ListWatchersRequest request) {
        int limit = request.getLimit() == 0 ? DEFAULT_LIMIT : request.getLimit();
        if (limit < 0 || limit > MAX_LIMIT) {
            call.finish(
                    Status.INVALID_ARGUMENT.withDescription("limit must be from 0 to " + MAX_LIMIT + ", not " + limit));
            return;
        }
        call.reauthorizeBeforeResponse(Authorization.Check.NONE);
        call.submit(Request.of(() -> listings.acquire(call.raw(), () -> call.runStep(() -> startListing(call, limit))))
                .response(ResponseSize.queued(WatcherListing.MAX_RESPONSE_BYTES)));
    }

    /** The shards collect their watchers in short tasks; merging and encoding run outside the event loops. */
    private void startListing(UnaryCall call, int limit) {
        if (call.isClosed()) {
            listings.release();
            return;
        }
        var _ = watchStats
                .apply(limit)
                .thenApplyAsync(
                        stats -> WatcherListing.of(memberId, stats, limit).toByteArray(), executor)
                .whenComplete((_, _) -> listings.release())
                .whenCompleteAsync(
                        (response, failure) -> call.runStep(() -> finishListing(call, response, failure)),
                        call.eventLoop());
    }

    private static void finishListing(UnaryCall call, byte @Nullable [] response, @Nullable Throwable failure) {
        if (response != null) {
            ByteBuf frame = ProtoEncoding.beginFrame(call.raw().buffer(ProtoEncoding.PREFIX_BYTES + response.length));
            call.respond(ProtoEncoding.endFrame(frame.writeBytes(response)));
            return;
        }
        switch (Objects.requireNonNull(failure).getCause()) {
            case RejectedExecutionException _ -> call.fail(ApiError.STOPPED);
            case TimeoutException _ -> call.fail(ApiError.TIMEOUT);
            case null, default -> call.failInternal(failure);
        }
    }
}
