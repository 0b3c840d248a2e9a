/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.kv;

import dev.nightjar.bench.load.Check;
import dev.nightjar.bench.load.Load;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/** Puts to a fixed number of keys, in scattered order. */
final class Puts implements Workload {
    private static final int READ_BACK_KEYS = 100;

    private final Connections connections;
    private final Dataset data;
    private final long keys;
    private final AtomicLong acknowledged = new AtomicLong();
    private final AtomicLong revision = new AtomicLong();

    Puts(Connections connections, Dataset data, long keys) {
        this.connections = connections;
        this.data = data;
        this.keys = keys;
    }

    @Override
    public CompletableFuture<?> start(int client, long sequence) {
        long number = Dataset.scatter(sequence, keys);
        long before = revision.get();
        return connections.of(client).put(data.key(number), data.value(number)).thenAccept(response -> {
            long after = response.getHeader().getRevision();
            Check.atLeast("revision of a put", before + 1, after);
            revision.accumulateAndGet(after, Math::max);
            acknowledged.incrementAndGet();
        });
    }

    /** Counts the keys, which must not have existed before, and reads back the latest puts. */
    @Override
    public void verify() throws InterruptedException {
        long puts = acknowledged.get();
        data.checkCount(connections.of(0), Math.min(puts, keys));
        Load.closedLoop(READ_BACK_KEYS, (client, i) -> readBack(client, puts - 1 - i))
                .run(Math.min(puts, READ_BACK_KEYS));
    }

    /** All puts to a key have the same value, so only the version shows a lost overwrite. */
    private CompletableFuture<?> readBack(int client, long sequence) {
        return data.read(connections.of(client), Dataset.scatter(sequence, keys), 1)
                .thenAccept(response -> Check.equal(
                        "version", sequence / keys + 1, response.getKvs(0).getVersion()));
    }
}
