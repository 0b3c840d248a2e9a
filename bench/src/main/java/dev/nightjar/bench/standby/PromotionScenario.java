/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.standby;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.Delays;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.bench.load.Check;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import dev.nightjar.bench.watch.Watchers;
import dev.nightjar.bench.watch.WriteTracker;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.PromoteStandbyRequest;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.HdrHistogram.Histogram;

/** Bootstraps a standby from a source with 1 GB, and promotes it while a client writes. */
public final class PromotionScenario implements Scenario {
    private static final int VALUE_BYTES = 1_000;
    private static final Duration RETRY_INTERVAL = Duration.ofMillis(5);

    /** Guards against a hang. A promotion hashes the whole store, which can take longer than other calls may. */
    private static final long PROMOTION_TIMEOUT_MINUTES = 5;

    @Override
    public String name() {
        return "standby-promotion";
    }

    @Override
    public String description() {
        return "The bootstrap of a standby with 1 GB, and the pause of writes in its promotion; runs only when named";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(5, 170));
    }

    @Override
    public boolean localOnly() {
        return true;
    }

    @Override
    public boolean nightjarOnly() {
        return true;
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        int keys = trial.scale().pick(1_000, 1_000_000);
        String size = trial.scale().pick("1 MB", "1 GB");
        Cluster source = trial.openSource();
        Client original = source.connect(0);
        Dataset data = new Dataset(source.key("data/"), VALUE_BYTES);
        data.fill(original, 0, keys);

        Standby standby = Standby.start(trial, source);
        Client copy = standby.cluster().connect(0);
        data.checkCount(copy, keys);
        trial.report(Standby.row("Bootstrap of " + size).figure(standby.bootstrapTime()));

        WriteTracker writes = WriteTracker.byPrefix(new Dataset(source.key("writes/")));
        try (Watchers watcher = new Watchers(standby.cluster(), 0, 1, writes)) {
            watcher.add(1);
            Client.await(writes.put(original, 0));
            long start = System.nanoTime();
            CompletableFuture<Long> end = copy.call(
                            AdminGrpc.getPromoteStandbyMethod(), PromoteStandbyRequest.getDefaultInstance())
                    .thenApply(_ -> System.nanoTime())
                    .orTimeout(PROMOTION_TIMEOUT_MINUTES, TimeUnit.MINUTES);
            Histogram latency = Load.newHistogram();
            Duration pause = writeAcross(end, writes, original, copy, latency);
            Duration duration = Duration.ofNanos(Client.await(end) - start);

            watcher.awaitEvents();
            writes.checkStored(copy);
            Check.equal(
                    "revision after the first put to the promoted standby",
                    original.revision(data.prefix()) + 1,
                    copy.revision(data.prefix()));
            standby.checkHash();
            trial.report(Standby.row("Promotion of " + size).figure(duration));
            trial.report(Standby.row("Puts to the source before the fence").latency(latency));
            trial.report(
                    Standby.row("Promotion of " + size + ", pause of writes").figure(pause));
        }
    }

    /**
     * Puts new keys to the source until it rejects one, and then sends the rejected put to the standby.
     *
     * @param latency receives the latencies of the puts that the source acknowledged
     * @return the time from the source's last acknowledgement until the standby's
     */
    private static Duration writeAcross(
            CompletableFuture<?> promotion, WriteTracker writes, Client source, Client standby, Histogram latency)
            throws InterruptedException {
        long lastAcknowledged = System.nanoTime();
        long number = 1;
        for (boolean ended = false; succeeds(writes.put(source, number), Status.Code.DATA_LOSS); number++) {
            long now = System.nanoTime();
            latency.recordValue(now - lastAcknowledged);
            lastAcknowledged = now;
            Check.that(!ended, "the source must reject puts after the promotion");
            ended = hasSucceeded(promotion);
        }
        for (boolean ended = false; !succeeds(writes.put(standby, number), Status.Code.FAILED_PRECONDITION); ) {
            Check.that(!ended, "the standby must accept puts after its promotion");
            ended = hasSucceeded(promotion);
            Delays.waitFor(RETRY_INTERVAL);
        }
        return Duration.ofNanos(System.nanoTime() - lastAcknowledged);
    }

    /** Returns false while the promotion runs, and throws if it has failed. */
    private static boolean hasSucceeded(CompletableFuture<?> promotion) throws InterruptedException {
        if (!promotion.isDone()) {
            return false;
        }
        Client.await(promotion);
        return true;
    }

    /** Waits for a put. Returns false if it fails with the given code, and throws for any other. */
    private static boolean succeeds(CompletableFuture<?> put, Status.Code rejection) throws InterruptedException {
        try {
            Client.await(put);
            return true;
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != rejection) {
                throw e;
            }
            return false;
        }
    }
}
