/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.standby;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.driver.Delays;
import dev.nightjar.bench.driver.Member;
import dev.nightjar.bench.load.Check;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Trial;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import java.io.IOException;
import java.time.Duration;

/**
 * One member of Nightjar that follows a source.
 *
 * @param bootstrapTime from the start of the process until it served a linearizable read
 */
record Standby(Cluster source, Cluster cluster, Duration bootstrapTime) implements AutoCloseable {
    static Standby start(Trial trial, Cluster source) throws IOException, InterruptedException {
        Cluster cluster = trial.open(ClusterSpec.of(1).withManualStart());
        Member member = cluster.members().getFirst();
        member.start("--standby-of=" + source.members().getFirst().clientUrl());
        Duration bootstrapTime = member.awaitReady();
        // etcd applies no writes while it computes a hash, so the first comparison must not overlap a measurement.
        long deadline = System.nanoTime() + Client.TIMEOUT.toNanos();
        while (member.metric("nightjar_standby_verified_revision") == 0) {
            Check.that(deadline - System.nanoTime() > 0, "the standby must compare its hash with the source's");
            Delays.waitFor(Duration.ofMillis(100));
        }
        return new Standby(source, cluster, bootstrapTime);
    }

    static Row.Builder row(String name) {
        return Row.named(name).section("Standby");
    }

    /** Checks that both clusters have the same history up to the source's current revision. */
    void checkHash() throws InterruptedException {
        try (Client original = source.connect(0);
                Client copy = cluster.connect(0)) {
            long revision = original.revision(source.key(""));
            HashKVRequest request =
                    HashKVRequest.newBuilder().setRevision(revision).build();
            var expected = original.call(MaintenanceGrpc.getHashKVMethod(), request);
            var actual = copy.call(MaintenanceGrpc.getHashKVMethod(), request);
            Check.equal(
                    "the standby's hash at revision " + revision,
                    Client.await(expected).getHash(),
                    Client.await(actual).getHash());
        }
    }

    @Override
    public void close() throws IOException {
        cluster.close();
    }
}
