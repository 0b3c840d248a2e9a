/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.server.StartFailure;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Exercises a cluster during the training run for the class archive, so that the archive covers a bootstrap, an election
 * and a restart.
 */
final class ClusterTraining {
    /** The directory for the cluster's data. Set only in the training run, which also deletes it. */
    private static final String DIRECTORY_PROPERTY = "nightjar.training";

    private static final int MEMBERS = 3;

    private ClusterTraining() {}

    /** Does nothing outside the training run. */
    static void runIfRequested() throws StartFailure {
        String directory = System.getProperty(DIRECTORY_PROPERTY);
        if (directory != null) {
            try (DevCluster cluster = DevCluster.start(Path.of(directory), freePorts(MEMBERS))) {
                cluster.restartLeader();
            }
        }
    }

    /** Keeps each socket open until all are bound, so that the ports differ. */
    private static List<DevCluster.Ports> freePorts(int members) throws StartFailure {
        if (members == 0) {
            return new ArrayList<>();
        }
        try (ServerSocket client = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                ServerSocket peer = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            List<DevCluster.Ports> ports = freePorts(members - 1);
            ports.add(new DevCluster.Ports(client.getLocalPort(), peer.getLocalPort()));
            return ports;
        } catch (IOException e) {
            throw new StartFailure("no free port: " + e.getMessage(), e);
        }
    }
}
