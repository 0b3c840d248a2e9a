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
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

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
        return scale.pick(Duration.ofSeconds(30), Duration.ofMinutes(7));
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        int subscribers = trial.scale().pick(20, 1_000);
        compare(trial, subscribers, 10, List.of(CLIENTS, 1));
        compare(trial, subscribers, subscribers, List.of(CLIENTS));
        for (Target target : trial.targets()) {
            if (target.label().equals(LocalTarget.NIGHTJAR)) {
                scale(trial, target);
            }
        }
    }

    /** Runs on new clusters, because a bucket of NATS admits only 1,000 watchers. */
    private void compare(Trial trial, int subscribers, int names, List<Integer> clientCounts)
            throws IOException, InterruptedException {
        Map<Contender, PodSubscribers> all = new LinkedHashMap<>();
        for (Contender contender : Contender.startAll(trial, rivals)) {
            all.put(contender, PodSubscribers.open(contender.connections(), subscribers, names));
        }
        List<List<Interleaver.Entry>> groups = new ArrayList<>();
        for (int clients : clientCounts) {
            String row = String.format(
                    Locale.ROOT, "Patterns, %,d subscribers of %,d names, %d in flight", subscribers, names, clients);
            List<Interleaver.Entry> group = new ArrayList<>();
            all.forEach((contender, pods) -> group.add(new Interleaver.Entry(
                    contender,
                    row,
                    "events",
                    subscribers / names,
                    Load.closedLoop(clients, (client, i) -> pods.putUntilDelivered(client, i, (int) (i % names))))));
            groups.add(group);
        }
        Interleaver.measure(trial, "Patterns: three members, with the mean memory of a member", groups);
        trial.close();
    }

    /** Two single members get the same puts, each of which has one subscriber. */
    private static void scale(Trial trial, Target target) throws IOException, InterruptedException {
        List<Interleaver.Entry> busy = new ArrayList<>();
        List<Interleaver.Entry> single = new ArrayList<>();
        for (int subscribers : List.of(1, trial.scale().pick(100, 100_000))) {
            Contender contender = Contender.start(trial, target, 1);
            var pods = PodSubscribers.open(contender.connections(), subscribers, subscribers);
            String row = String.format(Locale.ROOT, "Put, subscribers of patterns: %,d, ", subscribers);
            Operation put = (client, i) -> pods.putUntilDelivered(client, i, 0);
            busy.add(new Interleaver.Entry(contender, row + "100 in flight", "puts", 1, Load.closedLoop(CLIENTS, put)));
            single.add(new Interleaver.Entry(contender, row + "1 in flight", "puts", 1, Load.closedLoop(1, put)));
        }
        Interleaver.measure(trial, "Patterns: the cost of a put on one member", List.of(busy, single));
    }
}
