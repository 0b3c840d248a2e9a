/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.rivals;

import dev.nightjar.bench.driver.LocalTarget;
import dev.nightjar.bench.driver.Target;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.load.Operation;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Subscribers of patterns, beside prefix watches on etcd that the client filters, and beside the wildcards of NATS KV. */
public record PatternsScenario(List<Rival> rivals) implements WithRivals {
    private static final int CLIENTS = 100;

    @Override
    public Scenario with(List<Rival> newRivals) {
        return new PatternsScenario(
                newRivals.stream().filter(NatsRival.class::isInstance).toList());
    }

    @Override
    public String name() {
        return "patterns";
    }

    @Override
    public String description() {
        return "Subscribers of patterns, beside etcd and NATS KV, and the cost of 100,000 of them; runs only when named";
    }

    @Override
    public Duration estimate(Scale scale) {
        return scale.pick(Duration.ofSeconds(30), Duration.ofMinutes(6));
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        List<Contender> all = Contender.startAll(trial, rivals);
        int subscribers = trial.scale().pick(20, 1_000);
        compare(trial, all, "racks", subscribers, 10, 1);
        compare(trial, all, "nodes", subscribers, subscribers, CLIENTS);
        trial.close();
        for (Target target : trial.targets()) {
            if (target.label().equals(LocalTarget.NIGHTJAR)) {
                scale(trial, target);
            }
        }
    }

    private static void compare(
            Trial trial, List<Contender> all, String folder, int subscribers, int names, int clients)
            throws IOException, InterruptedException {
        String row = String.format(Locale.ROOT, "Patterns, %,d subscribers of %,d names", subscribers, names);
        List<Turns.Entry> group = new ArrayList<>();
        for (Contender contender : all) {
            var pods = PodSubscribers.open(contender.connections(), folder, subscribers, names);
            Load load = Load.closedLoop(clients, (_, i) -> pods.putUntilDelivered(i, (int) (i % names)));
            group.add(new Turns.Entry(contender, row, "events", subscribers / names, load));
        }
        Turns.measure(trial, "Patterns: three members, with the mean memory of a member", List.of(group));
    }

    /** Two single members get the same puts, each of which has one subscriber. */
    private static void scale(Trial trial, Target target) throws IOException, InterruptedException {
        List<Turns.Entry> busy = new ArrayList<>();
        List<Turns.Entry> single = new ArrayList<>();
        for (int subscribers : List.of(1, trial.scale().pick(100, 100_000))) {
            Contender contender = Contender.start(trial, target, 1);
            var pods = PodSubscribers.open(contender.connections(), "nodes", subscribers, subscribers);
            String row = String.format(Locale.ROOT, "Put beside %,d patterns, ", subscribers);
            Operation put = (_, i) -> pods.putUntilDelivered(i, 0);
            busy.add(new Turns.Entry(contender, row + "100 clients", "puts", 1, Load.closedLoop(CLIENTS, put)));
            single.add(new Turns.Entry(contender, row + "1 client", "puts", 1, Load.closedLoop(1, put)));
        }
        Turns.measure(trial, "Patterns: the cost of a put on one member", List.of(busy, single));
    }
}
