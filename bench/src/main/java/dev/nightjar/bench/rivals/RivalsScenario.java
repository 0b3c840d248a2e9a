/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.rivals;

import static dev.nightjar.bench.rivals.Contender.MEMBERS;

import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/** The same work on three members of each target and of each rival. All clusters run at once, and an {@link Interleaver} alternates them. */
public record RivalsScenario(List<Rival> rivals) implements WithRivals {
    private static final int CLIENTS = 100;
    private static final String SECTION = "Rivals: three members, with the mean memory of a member";

    @Override
    public Scenario with(List<Rival> newRivals) {
        return new RivalsScenario(newRivals);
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
    public void run(Trial trial) throws IOException, InterruptedException {
        Map<Contender, CheckedStore> all = new LinkedHashMap<>();
        for (Contender contender : Contender.startAll(trial, rivals)) {
            var store = new CheckedStore(contender.connections(), trial.scale().pick(100, 1_000));
            store.fill();
            all.put(contender, store);
        }
        Interleaver.measure(
                trial,
                SECTION,
                List.of(
                        group(all, "put, 100 clients", "puts", 1, store -> Load.closedLoop(CLIENTS, store::put)),
                        group(
                                all,
                                "put, 1 client",
                                "puts",
                                1,
                                store -> Load.closedLoop(1, (_, i) -> store.put(i % MEMBERS, i))),
                        group(
                                all,
                                "consistent get, 100 clients",
                                "reads",
                                1,
                                store -> Load.closedLoop(CLIENTS, store::get))));

        // Watchers come last, because idle ones cost memory, and in NATS heartbeats.
        int perConnection = trial.scale().pick(2, 111);
        Map<Contender, CheckedStore> watched = new LinkedHashMap<>();
        for (Map.Entry<Contender, CheckedStore> next : all.entrySet()) {
            if (next.getValue().watch(perConnection)) {
                watched.put(next.getKey(), next.getValue());
            }
        }
        int watchers = perConnection * Contender.CONNECTIONS;
        Interleaver.measure(
                trial,
                SECTION,
                List.of(group(
                        watched,
                        "put until " + watchers + " watchers have it",
                        "events",
                        watchers,
                        store -> Load.closedLoop(1, (_, i) -> store.putUntilDelivered(i % MEMBERS, i)))));
    }

    private static List<Interleaver.Entry> group(
            Map<Contender, CheckedStore> stores,
            String name,
            String unit,
            int unitsPerOperation,
            Function<CheckedStore, Load> load) {
        return stores.entrySet().stream()
                .map(next -> new Interleaver.Entry(
                        next.getKey(), "Rivals, " + name, unit, unitsPerOperation, load.apply(next.getValue())))
                .toList();
    }
}
