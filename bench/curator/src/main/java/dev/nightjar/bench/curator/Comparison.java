/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.curator;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import static dev.nightjar.bench.curator.Deployment.SIZE;
import static dev.nightjar.bench.curator.Deployment.ask;
import static dev.nightjar.bench.curator.Deployment.read;
import static dev.nightjar.bench.curator.Deployment.send;

/**
 * Alternates between two setups: three service instances with embedded members, and three instances that use Curator
 * with three ZooKeeper servers.
 */
public final class Comparison {
    private static final Results RESULTS = new Results();

    private final Deployment deployment;
    private final Process[] instances;
    private final List<Process> servers;

    private Comparison(Deployment deployment) {
        this.deployment = deployment;
        instances = deployment.instances;
        servers = deployment.servers;
    }

    /** The arguments are {@code quick} or {@code full}, and {@code failover} or {@code recipes}. */
    public static void main(String[] args) throws Exception {
        boolean quick = args[0].equals("quick");
        Runtime.getRuntime().addShutdownHook(new Thread(() -> ProcessHandle.current().children().forEach(ProcessHandle::destroyForcibly)));
        if (args[1].equals("recipes")) {
            RecipeComparison.run(quick);
            return;
        }
        for (int round = 0; round < (quick ? 1 : 3); round++) {
            for (Deployment.Kind kind : List.of(Deployment.Kind.EMBEDDED, Deployment.Kind.CURATOR)) {
                long start = System.nanoTime();
                try (var deployment = new Deployment(kind, quick ? 4 : 10)) {
                    RESULTS.add("First start, until all three have locked (s)", kind, secondsSince(start));
                    new Comparison(deployment).run();
                }
            }
        }
        RESULTS.print("Nightjar", "Curator and ZooKeeper");
    }

    private void run() throws Exception {
        Process bare = Deployment.java(Instance.class, "none");
        read(bare);
        double bareMebibytes = mebibytes(bare);
        bare.destroyForcibly().waitFor();

        for (Process instance : instances) {
            ask(instance, "run LOCK memory 1 1000");
        }
        record("Memory added to an instance (MiB)", mebibytes(instances[0]) - bareMebibytes);
        record("Memory of a separate server (MiB)", servers.isEmpty() ? 0 : mebibytes(servers.getFirst()));

        ask(instances[0], "hold");
        record("Handover after a graceful stop (s)", handOver(0, 1, false));
        record("Restart of one instance, until it has locked (s)", restart(0));
        record("Handover after SIGKILL (s)", handOver(1, 2, true));
        restart(1);

        int leader = deployment.replicationLeader();
        long start = System.nanoTime();
        (servers.isEmpty() ? instances[leader] : servers.get(leader)).destroyForcibly().waitFor();
        ask(instances[(leader + 1) % SIZE], "run LOCK next 1 0");
        record("Next lock after the leading server is killed (s)", secondsSince(start));
    }

    /** Stops the holder of the lock, and returns the seconds until the next instance has it. */
    private double handOver(int holder, int next, boolean kill) throws Exception {
        send(instances[next], "hold");
        Thread.sleep(1000); // lets it join the queue
        long start = System.nanoTime();
        if (kill) {
            instances[holder].destroyForcibly();
        } else {
            instances[holder].getOutputStream().close();
        }
        read(instances[next]);
        double seconds = secondsSince(start);
        instances[holder].waitFor();
        return seconds;
    }

    private double restart(int index) throws IOException {
        long start = System.nanoTime();
        deployment.startInstance(index);
        read(instances[index]);
        return secondsSince(start);
    }

    /** Returns the resident memory. */
    private static double mebibytes(Process process) throws IOException {
        String status = Files.readString(Path.of("/proc/" + process.pid() + "/status"));
        return Long.parseLong(status.replaceFirst("(?s).*VmRSS:\\s*(\\d+).*", "$1")) / 1024.0;
    }

    private static double secondsSince(long startNanos) {
        return (System.nanoTime() - startNanos) / 1e9;
    }

    private void record(String row, double value) {
        RESULTS.add(row, deployment.kind, value);
    }
}
