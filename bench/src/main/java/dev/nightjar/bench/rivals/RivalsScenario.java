/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.rivals;

import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.driver.ProcessGroup;
import dev.nightjar.bench.driver.ServerProcess;
import dev.nightjar.bench.driver.Target;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.load.Measurement;
import dev.nightjar.bench.load.Meter;
import dev.nightjar.bench.load.Operation;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.HdrHistogram.Histogram;

/**
 * The same work on three members of each target and of each rival. All clusters run at once and get the load in
 * alternating time slices, so that a change in the machine's speed affects them alike.
 */
public record RivalsScenario(List<Rival> rivals) implements Scenario {
    static final int MEMBERS = 3;

    private static final int CONNECTIONS = 3 * MEMBERS;
    private static final int CLIENTS = 100;
    private static final int WARM_UP_SLICES = 15;
    private static final int MEASURED_SLICES = 10;

    private record Contender(String label, List<? extends ServerProcess> members, CheckedStore store) {}

    /**
     * One row of the report.
     *
     * @param unitsPerOperation what one operation adds to the throughput, such as the events of a put
     */
    private record Workload(String name, String unit, int unitsPerOperation, Map<Contender, Load> loads) {}

    @FunctionalInterface
    private interface Connector {
        Connection connect(int member) throws IOException, InterruptedException;
    }

    @Override
    public String name() {
        return "rivals";
    }

    @Override
    public String description() {
        return "Puts, gets and watches on three members, beside NATS KV and ZooKeeper; runs only when named";
    }

    @Override
    public Duration estimate(Scale scale) {
        return scale.pick(Duration.ofSeconds(30), Duration.ofMinutes(7));
    }

    @Override
    public boolean localOnly() {
        return true;
    }

    @Override
    public boolean sideBySide() {
        return true;
    }

    @Override
    public boolean onlyWhenNamed() {
        return true;
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        List<Contender> all = start(trial);
        measure(
                trial,
                List.of(
                        new Workload("put, 100 clients", "puts", 1, loads(all, CLIENTS, store -> store::put)),
                        new Workload(
                                "put, 1 client",
                                "puts",
                                1,
                                loads(all, 1, store -> (_, i) -> store.put(i % MEMBERS, i))),
                        new Workload(
                                "consistent get, 100 clients", "reads", 1, loads(all, CLIENTS, store -> store::get))));

        // Watchers come last, because idle ones cost memory, and in NATS heartbeats.
        int perConnection = trial.scale().pick(2, 111);
        List<Contender> watched = new ArrayList<>();
        for (Contender contender : all) {
            if (contender.store().watch(perConnection)) {
                watched.add(contender);
            }
        }
        int watchers = perConnection * CONNECTIONS;
        Map<Contender, Load> loads = loads(watched, 1, store -> (_, i) -> store.putUntilDelivered(i % MEMBERS, i));
        measure(trial, List.of(new Workload("put until " + watchers + " watchers have it", "events", watchers, loads)));
    }

    private List<Contender> start(Trial trial) throws IOException, InterruptedException {
        List<Contender> all = new ArrayList<>();
        for (Target target : trial.targets()) {
            Cluster cluster = trial.closeLater(target.open(ClusterSpec.of(MEMBERS)));
            CheckedStore store = connect(trial, member -> new EtcdConnection(cluster.connect(member)));
            all.add(new Contender(target.label(), cluster.members(), store));
        }
        for (Rival rival : rivals) {
            ProcessGroup processes = trial.newProcessGroup();
            List<ServerProcess> members = rival.configure(processes.directory(), MEMBERS);
            processes.addAll(members);
            for (ServerProcess member : members) {
                member.start();
            }
            CheckedStore store = connect(trial, i -> members.get(i).awaitSuccess(() -> rival.connect(members.get(i))));
            all.add(new Contender(rival.label(), members, store));
        }
        return all;
    }

    private static CheckedStore connect(Trial trial, Connector connector) throws IOException, InterruptedException {
        List<Connection> connections = new ArrayList<>();
        for (int i = 0; i < CONNECTIONS; i++) {
            connections.add(trial.closeLater(connector.connect(i % MEMBERS)));
        }
        CheckedStore store = new CheckedStore(connections, trial.scale().pick(100, 1_000));
        store.fill();
        return store;
    }

    private static Map<Contender, Load> loads(
            List<Contender> contenders, int clients, Function<CheckedStore, Operation> operation) {
        Map<Contender, Load> loads = new LinkedHashMap<>();
        contenders.forEach(
                contender -> loads.put(contender, Load.closedLoop(clients, operation.apply(contender.store()))));
        return loads;
    }

    /** Warms up with all workloads before it measures the first. */
    private static void measure(Trial trial, List<Workload> workloads) throws IOException, InterruptedException {
        Scale scale = trial.scale();
        for (Workload workload : workloads) {
            alternate(workload, scale.pick(1, WARM_UP_SLICES), scale);
        }
        for (Workload workload : workloads) {
            for (Map.Entry<Contender, Measurement> result :
                    alternate(workload, scale.pick(2, MEASURED_SLICES), scale).entrySet()) {
                Measurement total = result.getValue();
                Row.Builder row = Row.named("Rivals, " + workload.name())
                        .section("Rivals: three members, with the mean memory of a member")
                        .measured(total, workload.unit());
                if (total.peakMemory() != null) {
                    row.memory(total.peakMemory().dividedBy(MEMBERS));
                }
                trial.report(result.getKey().label(), row);
            }
        }
    }

    /** Gives each cluster a number of time slices, and returns their sums. */
    private static Map<Contender, Measurement> alternate(Workload workload, int slices, Scale scale)
            throws InterruptedException {
        Duration slice = Duration.ofMillis(scale.pick(100, 1_000));
        Map<Contender, Measurement> totals = new LinkedHashMap<>();
        List<Map.Entry<Contender, Load>> order = List.copyOf(workload.loads().entrySet());
        for (int i = 0; i < slices; i++) {
            for (Map.Entry<Contender, Load> next : order) {
                Contender contender = next.getKey();
                try (Meter meter = new Meter(contender.members())) {
                    Histogram latency = next.getValue().runFor(slice);
                    long units = latency.getTotalCount() * workload.unitsPerOperation();
                    totals.merge(contender, meter.stop(units, latency), Measurement::plus);
                } catch (RuntimeException e) {
                    throw new IllegalStateException(contender.label() + ", " + workload.name(), e);
                }
            }
            order = order.reversed(); // so that a cluster's background work does not always slow the same neighbor
        }
        return totals;
    }
}
