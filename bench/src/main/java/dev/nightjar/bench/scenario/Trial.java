/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.scenario;

import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.driver.LocalTarget;
import dev.nightjar.bench.driver.ProcessGroup;
import dev.nightjar.bench.driver.Target;
import dev.nightjar.bench.result.Row;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** One run of one scenario on one target. Closing it closes the clusters that are still open. Thread-safe. */
public final class Trial implements AutoCloseable {
    private final Target target;
    private final List<Target> targets;
    private final Scale scale;
    private final boolean warmUp;
    private final Sink sink;
    private final List<Closeable> resources = new ArrayList<>();

    /** Receives the rows of a trial. */
    @FunctionalInterface
    public interface Sink {
        void accept(String label, Row.Builder row) throws IOException;
    }

    /** @param targets all targets of the run */
    public Trial(Target target, List<Target> targets, Scale scale, boolean warmUp, Sink sink) {
        this.target = target;
        this.targets = targets;
        this.scale = scale;
        this.warmUp = warmUp;
        this.sink = sink;
    }

    /** Returns all targets of the run, for a scenario that measures them {@linkplain Scenario#sideBySide side by side}. */
    public List<Target> targets() {
        return targets;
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
        return closeLater(target.open(spec));
    }

    /** Starts one member for a standby to follow. It is an etcd member, or a Nightjar member in a run without etcd. */
    public synchronized Cluster openSource() throws IOException, InterruptedException {
        return closeLater(targets.getLast().open(ClusterSpec.of(1)));
    }

    /** Returns an empty group for the processes of another product, on the same disk as the local targets. */
    public ProcessGroup newProcessGroup() throws IOException {
        if (!(target instanceof LocalTarget local)) {
            throw new IllegalStateException(target.label() + " is not local");
        }
        return closeLater(new ProcessGroup(local.dataRoot()));
    }

    /** Makes the trial close a resource, before those that were added earlier. */
    public synchronized <T extends Closeable> T closeLater(T resource) {
        resources.add(resource);
        return resource;
    }

    /** Saves a row. Call it when the checks that concern the row have passed. */
    public void report(Row.Builder row) throws IOException {
        report(target.label(), row);
    }

    /** Saves a row in the column of another target. A product that is not a target needs a row with a section. */
    public synchronized void report(String label, Row.Builder row) throws IOException {
        if (!warmUp) {
            sink.accept(label, row);
        }
    }

    /** Closes all resources, even if closing one fails. */
    @Override
    public synchronized void close() throws IOException {
        if (!resources.isEmpty()) {
            try (var _ = resources.removeFirst()) {
                close();
            }
        }
    }
}
