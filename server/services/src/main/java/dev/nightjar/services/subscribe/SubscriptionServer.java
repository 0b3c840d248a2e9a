/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import dev.nightjar.proto.v1.SubscriptionGrpc;
import dev.nightjar.replication.ReadPath;
import dev.nightjar.replication.WatchShards;
import dev.nightjar.services.AccessPolicy;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.ChunkSender;
import dev.nightjar.services.ChunkedResponse.MinReadRate;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.RequestObserver;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.wire.RawCall;
import io.netty.channel.EventLoop;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** The {@code nightjar.v1.Subscription} service. Starts a {@link SubscribeCall} for each call. Thread-safe. */
public final class SubscriptionServer implements MethodRegistry.Service {
    /** One chunk is read while the previous one is sent. */
    private static final int MAX_CHUNK_READS = 2;

    private final ReadPath reads;
    private final WatchShards shards;
    private final Registries registries;
    private final RequestObserver observer;
    private final int maxKeyBytes;
    private final MinReadRate minReadRate;
    private final Map<EventLoop, SubscribeContext> contexts = new ConcurrentHashMap<>();

    /**
     * @param maxKeyBytes the limit for all keys and range ends of one request together
     * @param minReadRate what a client must read while its snapshot delays a compaction
     */
    public SubscriptionServer(
            ReadPath reads,
            WatchShards shards,
            Registries registries,
            RequestObserver observer,
            int maxKeyBytes,
            MinReadRate minReadRate) {
        this.reads = reads;
        this.shards = shards;
        this.registries = registries;
        this.observer = observer;
        this.maxKeyBytes = maxKeyBytes;
        this.minReadRate = minReadRate;
    }

    @Override
    public void register(MethodRegistry registry) {
        registry.serverStream(SubscriptionGrpc.getSubscribeMethod(), AccessPolicy.USER, this::subscribe);
    }

    RawCall.Listener subscribe(RawCall call, Authorization authorization) {
        return new SubscribeCall(call, authorization, contexts.computeIfAbsent(call.eventLoop(), this::newContext));
    }

    private SubscribeContext newContext(EventLoop eventLoop) {
        return new SubscribeContext(
                reads,
                shards,
                registries,
                observer,
                maxKeyBytes,
                minReadRate,
                new ChunkSender.Readers(reads.executor(), MAX_CHUNK_READS),
                new BookmarkTimers(eventLoop));
    }
}
