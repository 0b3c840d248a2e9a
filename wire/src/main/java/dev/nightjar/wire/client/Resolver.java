/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.client;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;

/**
 * Resolves host names off the event loops, with at most one pending lookup per name. Thread-safe.
 *
 * <p>The JVM serializes uncached lookups of the same name. With a slow DNS server, the lookups of abandoned connection
 * attempts would pile up until no attempt gets a result in time.
 */
final class Resolver {
    private final Executor executor;
    private final Map<String, CompletableFuture<List<InetAddress>>> pending = new ConcurrentHashMap<>();

    /** @param executor runs the blocking lookups */
    Resolver(Executor executor) {
        this.executor = executor;
    }

    /** The result is shared, so callers must not complete or cancel it. */
    CompletableFuture<List<InetAddress>> resolve(String host) {
        var result = new CompletableFuture<List<InetAddress>>();
        CompletableFuture<List<InetAddress>> running = pending.putIfAbsent(host, result);
        if (running != null) {
            return running;
        }
        executor.execute(() -> {
            try {
                result.complete(lookUp(host));
            } catch (UnknownHostException | RuntimeException e) {
                result.completeExceptionally(e);
            }
        });
        return result;
    }

    private List<InetAddress> lookUp(String host) throws UnknownHostException {
        try {
            return List.of(InetAddress.getAllByName(host));
        } finally {
            pending.remove(host);
        }
    }
}
