/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import dev.nightjar.core.range.KeyRangeSet;
import dev.nightjar.core.watch.stats.ClientInfo;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** What one stream holds of its connection's quota and the server's watcher memory. Confined to its event loop. */
public final class WatcherReservation {
    /** The error message for an evicted stream. */
    public static final String EVICTED = "etcdserver: watcher memory is full; retry with fewer or smaller watches";

    /** The parts that the reservations of a shard share. */
    record Context(WatcherMemory memory, Executor eventLoop, WatchObserver observer) {}

    private final Context context;
    private final WatcherQuota quota;
    private final Supplier<ClientInfo> client;
    private final Runnable onEvicted;

    /** Opened for the first watcher, by which time the user is known. */
    private WatcherMemory.@Nullable Account account;

    WatcherReservation(Context context, WatcherQuota quota, Supplier<ClientInfo> client, Runnable onEvicted) {
        this.context = context;
        this.quota = quota;
        this.client = client;
        this.onEvicted = onEvicted;
    }

    /** Makes space for a watcher and returns null, or returns the error message for the client. */
    public @Nullable String admit(KeyRangeSet keys) {
        if (!quota.hasCapacityFor(keys)) {
            return "etcdserver: too many watchers on the connection";
        }
        return context.memory.tryAdmit(account(), keys)
                ? null
                : "etcdserver: the keys of all watchers take too much memory";
    }

    /** Returns whether the stream is about to end. That error is retryable, so a rejection must not precede it. */
    public boolean isEvicted() {
        return account != null && account.isEvicted();
    }

    public void acquire(KeyRangeSet keys) {
        quota.acquire(keys);
        context.memory.acquire(account(), keys);
    }

    public void release(KeyRangeSet keys) {
        quota.release(keys);
        context.memory.release(account(), keys);
    }

    private WatcherMemory.Account account() {
        if (account == null) {
            account = context.memory.open(client.get(), quota, () -> context.eventLoop.execute(this::evict));
        }
        return account;
    }

    private void evict() {
        context.observer.streamEvicted(client.get());
        onEvicted.run();
    }
}
