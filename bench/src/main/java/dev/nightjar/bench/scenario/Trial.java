/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.scenario;

import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.driver.LocalTarget;
import dev.nightjar.bench.driver.Target;
import dev.nightjar.bench.result.Row;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** One run of one scenario on one target. Closing it closes the clusters that are still open. Thread-safe. */
public final class Trial implements AutoCloseable {
    private final Target target;
    private final Target source;
    private final Scale scale;
    private final boolean warmUp;
    private final Sink sink;
    private final List<Cluster> clusters = new ArrayList<>();

    /** Receives the rows of a trial. */
    @FunctionalInterface
    public interface Sink {
        void accept(Row.Builder row) throws IOException;
    }

    /** @param source the server that a standby follows */
    public Trial(Target target, Target source, Scale scale, boolean warmUp, Sink sink) {
        this.target = target;
        this.source = source;
        this.scale = scale;
        this.warmUp = warmUp;
        this.sink = sink;
    }

    public Scale scale() {
        return scale;
    }

    /** Returns whether this run only warms up the load generator. Its rows are discarded. */
    public boolean isWarmUp() {
        return warmUp;
    }

    /** Returns whether clusters are newly started processes, as opposed to remote endpoints. */
    public boolean isLocal() {
        return target.isLocal();
    }

    /** Returns whether the members are local processes of Nightjar. */
    public boolean isNightjar() {
        return target instanceof LocalTarget local && local.label().equals(LocalTarget.NIGHTJAR);
    }

    /**
     * Starts an empty cluster and waits until all members are ready, or returns the remote cluster, whatever its size.
     */
    public Cluster open(int members) throws IOException, InterruptedException {
        return open(ClusterSpec.of(members));
    }

    public synchronized Cluster open(ClusterSpec spec) throws IOException, InterruptedException {
        Cluster cluster = target.open(spec);
        clusters.add(cluster);
        return cluster;
    }

    /** Starts one member for a standby to follow. It is an etcd member, or a Nightjar member in a run without etcd. */
    public synchronized Cluster openSource() throws IOException, InterruptedException {
        Cluster cluster = source.open(ClusterSpec.of(1));
        clusters.add(cluster);
        return cluster;
    }

    /** Saves a row. Call it when the checks that concern the row have passed. */
    public synchronized void report(Row.Builder row) throws IOException {
        if (!warmUp) {
            sink.accept(row);
        }
    }

    /** Closes all clusters, even if closing one fails. */
    @Override
    public synchronized void close() throws IOException {
        if (!clusters.isEmpty()) {
            try (var _ = clusters.removeFirst()) {
                close();
            }
        }
    }
}
