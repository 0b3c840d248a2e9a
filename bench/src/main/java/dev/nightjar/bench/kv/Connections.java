/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.kv;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import java.util.ArrayList;
import java.util.List;

/** The connections that the clients of a closed loop share. */
record Connections(List<Client> all) {
    private static final int PER_MEMBER = 4;

    /** Connects a single client to the leader, and spreads several clients evenly over all members. */
    static Connections open(Cluster cluster, int clients) throws InterruptedException {
        if (clients == 1) {
            return new Connections(List.of(cluster.connect(cluster.leader())));
        }
        List<Client> all = new ArrayList<>();
        for (int i = 0; i < PER_MEMBER * cluster.size(); i++) {
            all.add(cluster.connect(i % cluster.size()));
        }
        return new Connections(all);
    }

    Client of(int client) {
        return all.get(client % all.size());
    }
}
