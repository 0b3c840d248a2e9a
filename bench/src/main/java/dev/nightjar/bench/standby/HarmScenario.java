/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.standby;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.driver.Delays;
import dev.nightjar.bench.driver.Member;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.load.Measurement;
import dev.nightjar.bench.load.Meter;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.SnapshotRequest;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.DescribeStandbyRequest;
import dev.nightjar.proto.v1.PromoteStandbyRequest;
import dev.nightjar.proto.v1.StandbyStatus;
import io.grpc.Status;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Measures the latency that a client of the source sees in each state of a standby. The baselines are the source
 * without a standby, and the source while it sends a snapshot.
 */
public final class HarmScenario implements Scenario {
    private static final int VALUE_BYTES = 1000;
    private static final int BYSTANDER_PUTS_PER_SECOND = 100;
    private static final int REPEATS = 3;

    /** Detects hangs only. A standby may wait for ten minutes before a snapshot. */
    private static final Duration TIMEOUT = Duration.ofMinutes(15);

    @Override
    public String name() {
        return "standby-harm";
    }

    @Override
    public String description() {
        return "What etcd's clients notice in each state of a standby; runs only when named";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(60, 600));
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
        if (trial.isWarmUp()) {
            return; // the first row is only a reference, and warms up the load generator
        }
        try (Cluster source = trial.openSource();
                Cluster standby = trial.open(ClusterSpec.of(1).withManualStart());
                Client client = source.connect(0)) {
            new Run(trial, source, new Standby(source, standby, Duration.ZERO), client).measureAll();
        }
    }

    @FunctionalInterface
    private interface Step {
        void run() throws IOException, InterruptedException;
    }

    private static final class Run {
        private final Trial trial;
        private final Cluster source;
        private final Standby standby;
        private final Member member;
        private final Client client;
        private final int keys;
        private final Dataset data;
        private final AtomicLong failedPuts = new AtomicLong();
        private long snapshotMedian;

        Run(Trial trial, Cluster source, Standby standby, Client client) {
            this.trial = trial;
            this.source = source;
            this.standby = standby;
            this.client = client;
            member = standby.cluster().members().getFirst();
            keys = trial.scale().pick(2000, 200_000);
            data = new Dataset(source.key("data/"), VALUE_BYTES);
        }

        void measureAll() throws IOException, InterruptedException {
            Duration window = trial.scale().window().multipliedBy(3);
            Dataset deleted = new Dataset(source.key("deleted/"), 8);
            data.fill(client, 0, keys);
            deleted.fill(client, 0, keys / 4);
            var _ = measure("No standby", () -> Delays.waitFor(window));
            snapshotMedian = measure("Snapshot save", this::saveSnapshots);

            compare("First start", this::startStandby);
            compare("Following", () -> Delays.waitFor(window));
            compare("Prefix deleted", () -> {
                var request = DeleteRangeRequest.newBuilder()
                        .setKey(deleted.prefix())
                        .setRangeEnd(Cluster.prefixEnd(deleted.prefix()));
                Client.await(client.call(KVGrpc.getDeleteRangeMethod(), request.build()));
                awaitCopy();
                Delays.waitFor(Duration.ofSeconds(1));
            });
            compare("Reconnecting", () -> {
                for (int i = 0; i < REPEATS; i++) {
                    member.kill();
                    startStandby();
                }
            });

            member.stop();
            overwrite(keys);
            compare("Far behind", this::startStandby);

            member.suspend();
            overwrite(keys / 4);
            compare("Resumed after a suspension", () -> {
                member.resume();
                awaitCopy();
            });

            member.stop();
            compact();
            overwrite(keys / 4);
            compare("Suspended in a download", () -> suspendInDownload(window.multipliedBy(3)));

            compare("Compacted again and again", () -> {
                for (int i = 0; i < REPEATS; i++) {
                    member.kill();
                    overwrite(10);
                    compact();
                    startStandby();
                }
            });

            // An operator asks for these pauses, so their latency is not compared with the latency during a snapshot.
            var _ = measure("Hash on request", standby::verify);
            var _ = measure("Promotion", this::promote);
        }

        /** Returns the median latency of a bystander's puts during a step, in nanoseconds. */
        private long measure(String name, Step step) throws IOException, InterruptedException {
            ByteString key = source.key("bystander");
            failedPuts.set(0);
            Measurement result;
            try (Client bystander = source.connect(0)) {
                Load puts = Load.paced(
                        BYSTANDER_PUTS_PER_SECOND,
                        (_, _) -> bystander.put(key, key).handle((_, failure) -> count(failure)));
                result = Meter.measure(source, () -> {
                    try (Load.Run running = puts.start()) {
                        step.run();
                        return running.stop();
                    }
                });
            }
            trial.report(row(name).measured(result, "puts"));
            trial.report(row(name + ", duration").figure(result.elapsed()));
            trial.report(row(name + ", failed").figure((double) failedPuts.get(), "puts"));
            return result.latency().getValueAtPercentile(50);
        }

        /** A promotion fences the source on purpose, so puts that the fence rejects do not count as failures. */
        private boolean count(@Nullable Throwable failure) {
            boolean failed = failure != null && Status.fromThrowable(failure).getCode() != Status.Code.DATA_LOSS;
            failedPuts.addAndGet(failed ? 1 : 0);
            return failed;
        }

        private void compare(String name, Step step) throws IOException, InterruptedException {
            double ratio = (double) measure(name, step) / snapshotMedian;
            trial.report(row(name + ", median").figure(ratio, "× that of a snapshot"));
        }

        private static Row.Builder row(String name) {
            return Row.named(name).section("A client of the standby's source");
        }

        /** Does what {@code etcdctl snapshot save} does. */
        private void saveSnapshots() throws IOException, InterruptedException {
            Path file = member.clusterDirectory().resolve("snapshot.db");
            for (int i = 0; i < REPEATS; i++) {
                try (Client own = source.connect(0);
                        OutputStream output = Files.newOutputStream(file)) {
                    var responses = MaintenanceGrpc.newBlockingStub(own.channel())
                            .snapshot(SnapshotRequest.getDefaultInstance());
                    while (responses.hasNext()) {
                        responses.next().getBlob().writeTo(output);
                    }
                }
                Files.delete(file);
            }
        }

        /** Makes one revision for each key. */
        private void overwrite(int count) throws InterruptedException {
            var _ = Load.closedLoop(100, (_, number) -> client.put(data.key(number), data.value(number)))
                    .run(count);
        }

        private void compact() throws InterruptedException {
            Client.await(client.compact(client.revision(data.prefix()), true));
        }

        private void startStandby() throws IOException, InterruptedException {
            standby.launch();
            awaitCopy();
        }

        /**
         * If the source is small or is not etcd, the standby downloads no snapshot, and is suspended while it follows
         * the source instead.
         */
        private void suspendInDownload(Duration time) throws IOException, InterruptedException {
            long revision = client.revision(data.prefix());
            standby.launch();
            await(status -> status.getError().startsWith("catching up") || status.getRevision() >= revision);
            Delays.waitFor(Duration.ofMillis(300));
            member.suspend();
            Delays.waitFor(time);
            member.resume();
            awaitCopy();
        }

        private void awaitCopy() throws IOException, InterruptedException {
            long revision = client.revision(data.prefix());
            await(status ->
                    status.getRevision() >= revision && status.getError().isEmpty());
        }

        private void await(Predicate<StandbyStatus> condition) throws IOException, InterruptedException {
            var _ = member.awaitResponse(
                    own -> own.call(AdminGrpc.getDescribeStandbyMethod(), DescribeStandbyRequest.getDefaultInstance())
                            .thenCompose(response -> condition.test(response.getStandby())
                                    ? CompletableFuture.completedFuture(response)
                                    : new CompletableFuture<>().orTimeout(100, TimeUnit.MILLISECONDS)),
                    TIMEOUT);
        }

        private void promote() throws InterruptedException {
            try (Client own = standby.cluster().connect(0)) {
                Client.await(own.call(AdminGrpc.getPromoteStandbyMethod(), PromoteStandbyRequest.getDefaultInstance()));
            }
        }
    }
}
