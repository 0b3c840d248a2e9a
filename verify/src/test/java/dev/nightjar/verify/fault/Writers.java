/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault;

import com.google.common.util.concurrent.Futures;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.verify.driver.ApiClient;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.stream.Stream;

/** Clients that each put one value after the other until they are stopped. Owned by the test's thread. */
final class Writers implements AutoCloseable {
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final List<Future<Latencies>> clients;
    private volatile boolean stopped;

    /** @param puts makes the put of a number; any thread */
    Writers(ApiClient api, int count, IntFunction<PutRequest> puts) {
        AtomicInteger numbers = new AtomicInteger();
        Runnable put = () -> {
            var _ = api.kv().put(puts.apply(numbers.getAndIncrement()));
        };
        clients = Stream.generate(() -> threads.submit(() -> repeat(put)))
                .limit(count)
                .toList();
    }

    private Latencies repeat(Runnable put) {
        Latencies latencies = new Latencies();
        do {
            latencies.time(put);
        } while (!stopped);
        return latencies;
    }

    /** Stops them and tells how long their puts took; fails if one of these has failed. */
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
