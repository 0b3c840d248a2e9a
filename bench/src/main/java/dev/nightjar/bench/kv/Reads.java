/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.kv;

import java.util.concurrent.CompletableFuture;

/** Linearizable reads of {@code length} consecutive keys, at scattered positions among {@code keys} existing ones. */
record Reads(Connections connections, Dataset data, long keys, int length) implements Workload {
    @Override
    public CompletableFuture<?> start(int client, long sequence) {
        return data.read(connections.of(client), Dataset.scatter(sequence, keys - length + 1), length);
    }
}
