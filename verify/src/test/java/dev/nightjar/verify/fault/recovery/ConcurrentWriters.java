/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault.recovery;

import com.google.common.util.concurrent.Futures;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.fault.Latencies;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.stream.Stream;

/** Clients that put in a closed loop until they are stopped. Not thread-safe. */
final class ConcurrentWriters implements AutoCloseable {
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final List<Future<Latencies>> clients;
    private volatile boolean stopped;

    /** @param puts maps a sequence number to a request; must be thread-safe */
    ConcurrentWriters(ApiClient api, int count, IntFunction<PutRequest> puts) {
        AtomicInteger sequence = new AtomicInteger();
        Runnable put = () -> {
            var _ = api.kv().put(puts.apply(sequence.getAndIncrement()));
        };
        clients = Stream.generate(() -> threads.submit(() -> putUntilStopped(put)))
                .limit(count)
                .toList();
    }

    private Latencies putUntilStopped(Runnable put) {
        Latencies latencies = new Latencies();
        do {
            latencies.time(put);
        } while (!stopped);
        return latencies;
    }

    /** Stops the clients and returns their put latencies. Fails if any put failed. */
    Latencies finish() {
        close();
        Latencies all = new Latencies();
        clients.forEach(client -> all.addAll(Futures.getUnchecked(client)));
        return all;
    }

    @Override
    public void close() {
        stopped = true;
        threads.close();
    }
}
