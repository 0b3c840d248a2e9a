/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.rivals;

import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.driver.LocalTarget;
import dev.nightjar.bench.driver.ProcessGroup;
import dev.nightjar.bench.driver.ServerProcess;
import dev.nightjar.bench.driver.Target;
import dev.nightjar.bench.scenario.Trial;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * A running cluster of any store.
 *
 * @param connections adjacent ones go to different members
 */
record Contender(String label, List<? extends ServerProcess> members, List<Connection> connections) {
    static final int MEMBERS = 3;
    static final int CONNECTIONS = 3 * MEMBERS;

    @FunctionalInterface
    private interface Connector {
        Connection connect(int member) throws IOException, InterruptedException;
    }

    /** Starts three members of each target and of each rival. */
    static List<Contender> startAll(Trial trial, List<Rival> rivals) throws IOException, InterruptedException {
        List<Contender> all = new ArrayList<>();
        for (Target target : trial.targets()) {
            all.add(start(trial, target, MEMBERS));
        }
        for (Rival rival : rivals) {
            ProcessGroup processes = trial.newProcessGroup();
            List<ServerProcess> members = rival.configure(processes.directory(), MEMBERS);
            processes.addAll(members);
            for (ServerProcess member : members) {
                member.start();
            }
            all.add(connect(
                    trial,
                    rival.label(),
                    members,
                    i -> members.get(i).awaitSuccess(() -> rival.connect(members.get(i)))));
        }
        return all;
    }

    static Contender start(Trial trial, Target target, int members) throws IOException, InterruptedException {
        Cluster cluster = trial.closeLater(target.open(ClusterSpec.of(members)));
        boolean nightjar = target.label().equals(LocalTarget.NIGHTJAR);
        return connect(trial, target.label(), cluster.members(), i -> new EtcdConnection(cluster.connect(i), nightjar));
    }

    private static Contender connect(
            Trial trial, String label, List<? extends ServerProcess> members, Connector connector)
            throws IOException, InterruptedException {
        List<Connection> connections = new ArrayList<>();
        for (int i = 0; i < CONNECTIONS; i++) {
            connections.add(trial.closeLater(connector.connect(i % members.size())));
        }
        return new Contender(label, members, connections);
    }
}
