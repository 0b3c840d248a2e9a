/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.server.NightjarServer;
import dev.nightjar.server.StartupException;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.ServerConfig;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** A cluster whose members all run in this process and listen on the loopback interface. Not thread-safe. */
final class DevCluster implements AutoCloseable {
    record Ports(int client, int peer) {}

    /** The data directory of the training cluster. Set only by the training run, which also deletes it. */
    private static final String TRAINING_DIRECTORY_PROPERTY = "nightjar.training";

    private static final int TRAINING_MEMBERS = 3;

    private final List<ServerConfig> configs;
    private final Map<Integer, NightjarServer> members = new ConcurrentHashMap<>();

    private DevCluster(List<ServerConfig> configs) {
        this.configs = configs;
    }

    /**
     * Starts the members and waits until all of them are serving.
     *
     * @throws StartupException if a member fails to start; the others are stopped
     */
    static DevCluster start(Path directory, List<Ports> ports) throws StartupException {
        String initialCluster = IntStream.range(0, ports.size())
                .mapToObj(i -> "m" + i + "=" + url(ports.get(i).peer()))
                .collect(Collectors.joining(","));
        List<ServerConfig> configs = new ArrayList<>();
        for (int i = 0; i < ports.size(); i++) {
            configs.add(config(directory, "m" + i, ports.get(i), initialCluster));
        }
        DevCluster cluster = new DevCluster(configs);
        try {
            cluster.startAll();
            return cluster;
        } catch (StartupException e) {
            cluster.close();
            throw e;
        }
    }

    /**
     * During the training run for the AOT cache, starts a cluster and restarts its leader, so that the cache covers
     * bootstrap, election and recovery. Does nothing otherwise.
     */
    static void runTrainingIfRequested() throws StartupException {
        String directory = System.getProperty(TRAINING_DIRECTORY_PROPERTY);
        if (directory != null) {
            try (DevCluster cluster = start(Path.of(directory), freePorts(TRAINING_MEMBERS))) {
                cluster.restartLeader();
            }
        }
    }

    /** Keeps each socket open until all are bound, so that the ports differ. */
    private static List<Ports> freePorts(int members) throws StartupException {
        if (members == 0) {
            return new ArrayList<>();
        }
        try (ServerSocket client = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                ServerSocket peer = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            List<Ports> ports = freePorts(members - 1);
            ports.add(new Ports(client.getLocalPort(), peer.getLocalPort()));
            return ports;
        } catch (IOException e) {
            throw new StartupException("no free port: " + e.getMessage(), e);
        }
    }

    private static ServerConfig config(Path directory, String name, Ports ports, String initialCluster)
            throws StartupException {
        try {
            return ServerConfig.of(Map.of(
                    "name", name,
                    "data-dir", directory.resolve(name).toString(),
                    "listen-client-urls", url(ports.client()),
                    "advertise-client-urls", url(ports.client()),
                    "listen-peer-urls", url(ports.peer()),
                    "initial-advertise-peer-urls", url(ports.peer()),
                    "initial-cluster", initialCluster));
        } catch (ConfigException e) {
            throw new StartupException(e.getMessage(), e);
        }
    }

    private static String url(int port) {
        return "http://127.0.0.1:" + port;
    }

    /** Starts the members concurrently, because each waits for a quorum. */
    private void startAll() throws StartupException {
        ExecutorService threads = Executors.newCachedThreadPool();
        try {
            var starts = new ExecutorCompletionService<Integer>(threads);
            for (int i = 0; i < configs.size(); i++) {
                int index = i;
                var _ = starts.submit(() -> {
                    members.put(index, NightjarServer.start(configs.get(index)));
                    return index;
                });
            }
            for (int i = 0; i < configs.size(); i++) {
                var _ = starts.take().get();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new StartupException("interrupted while starting the members", e);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof StartupException failure
                    ? failure
                    : new StartupException(String.valueOf(e.getCause()), e);
        } finally {
            threads.shutdownNow(); // interrupts members that wait for a failed one
            threads.close();
        }
    }

    /** Stops the leader, or the first member during an election, and starts it again. */
    void restartLeader() throws StartupException {
        Map.Entry<Integer, NightjarServer> leader = members.entrySet().stream()
                .max(Map.Entry.comparingByValue((a, b) -> Long.compare(a.leaderTerm(), b.leaderTerm())))
                .orElseThrow();
        leader.getValue().close();
        members.put(leader.getKey(), NightjarServer.start(configs.get(leader.getKey())));
    }

    @Override
    public void close() {
        members.values().parallelStream().forEach(NightjarServer::close);
    }
}
