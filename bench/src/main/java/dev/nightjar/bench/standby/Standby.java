/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.standby;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.load.Check;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Trial;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.VerifyStandbyRequest;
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
        new Standby(source, cluster, Duration.ZERO).launch();
        Standby standby =
                new Standby(source, cluster, cluster.members().getFirst().awaitReady());
        // etcd applies no writes while it computes a hash, so the first comparison must not overlap a measurement.
        standby.verify();
        return standby;
    }

    /** Starts the process without waiting for it. */
    void launch() throws IOException {
        cluster.members()
                .getFirst()
                .start("--standby-of=" + source.members().getFirst().clientUrl());
    }

    /** Makes the standby compare its hash with the source's. */
    void verify() throws InterruptedException {
        try (Client client = cluster.connect(0)) {
            Client.await(client.call(AdminGrpc.getVerifyStandbyMethod(), VerifyStandbyRequest.getDefaultInstance()));
        }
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
