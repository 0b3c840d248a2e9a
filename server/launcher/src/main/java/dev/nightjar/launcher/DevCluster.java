/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.base.tls.TlsFilesException;
import dev.nightjar.bootstrap.MemberIds;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.network.tls.SelfSignedCertificates;
import dev.nightjar.network.tls.SelfSignedCertificates.Kind;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.server.StartupException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A cluster whose members all run in this process and listen on the loopback interface. Not thread-safe. */
final class DevCluster implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DevCluster.class);

    /** The data directory of the training cluster. Set only by the training run, which also deletes it. */
    private static final String TRAINING_DIRECTORY_PROPERTY = "nightjar.training";

    private static final int TRAINING_MEMBERS = 3;

    private final List<ServerConfig> configs = new ArrayList<>();
    private final Map<Integer, NightjarServer> members = new ConcurrentHashMap<>();

    private DevCluster() {}

    /**
     * Starts the voters and then the read replicas, and waits until all of them are serving.
     *
     * @throws StartupException if a member fails to start; the others are stopped
     */
    static DevCluster start(DevClusterConfig config) throws StartupException {
        for (ServerConfig voter : config.voters()) {
            requireSameCluster(voter);
        }
        DevCluster cluster = new DevCluster();
        try {
            cluster.startAll(config.voters());
            cluster.startAll(new DevReplicas(config, Objects.requireNonNull(cluster.members.get(0))).reconcile());
            return cluster;
        } catch (StartupException e) {
            cluster.close();
            throw e;
        }
    }

    /**
     * During the training run for the AOT cache, starts a cluster with mutual TLS and restarts its leader, so that the
     * cache covers bootstrap, election and recovery. The cluster then serves the training workload until the process
     * exits. Its client URLs are written to the file {@code endpoints}, and a client's certificate to {@code rsa}. Does
     * nothing outside the training run.
     */
    static void startForTrainingIfRequested() throws StartupException {
        String directory = System.getProperty(TRAINING_DIRECTORY_PROPERTY);
        if (directory == null) {
            return;
        }
        List<DevClusterConfig.Ports> ports = DevClusterConfig.freePorts(TRAINING_MEMBERS);
        try {
            start(new DevClusterConfig(Path.of(directory), ports, List.of(), trainingFlags(Path.of(directory))))
                    .restartLeader();
            Files.writeString(
                    Path.of(directory, "endpoints"),
                    ports.stream()
                            .map(member -> "https://127.0.0.1:" + member.client())
                            .collect(Collectors.joining(",")));
        } catch (ConfigException | IOException | TlsFilesException e) {
            throw new StartupException(String.valueOf(e.getMessage()), e);
        }
    }

    /** Returns TLS flags that use both common kinds of key. */
    private static Map<String, String> trainingFlags(Path directory) throws TlsFilesException {
        List<String> hosts = List.of("127.0.0.1", "localhost");
        Instant now = Instant.now();
        Instant until = now.plus(Duration.ofDays(1));
        var ec = SelfSignedCertificates.generate(directory.resolve("ec"), Kind.EC_SERVER, hosts, now, until);
        var rsa = SelfSignedCertificates.generate(directory.resolve("rsa"), Kind.RSA_PEER, hosts, now, until);
        return Map.of(
                "cert-file", ec.certificate().toString(),
                "key-file", ec.key().toString(),
                "trusted-ca-file", rsa.certificate().toString(),
                "peer-cert-file", rsa.certificate().toString(),
                "peer-key-file", rsa.key().toString(),
                "peer-trusted-ca-file", rsa.certificate().toString());
    }

    /** With other peer URLs or fewer members than its data records, a member would wait for a quorum forever. */
    private static void requireSameCluster(ServerConfig config) throws StartupException {
        Path directory = config.member().dataDir();
        try {
            if (Identity.existsIn(directory)
                    && Identity.read(directory).clusterId()
                            != MemberIds.clusterId(config.cluster().initial())) {
                throw new StartupException(
                        directory
                                + " belongs to a cluster with other members or ports; repeat the flags of its first start, or use another --data-dir");
            }
        } catch (UnusableFilesException e) {
            throw new StartupException(String.valueOf(e.getMessage()), e);
        }
    }

    /** Starts the members concurrently, because each waits for a quorum. */
    private void startAll(List<ServerConfig> added) throws StartupException {
        int first = configs.size();
        configs.addAll(added);
        ExecutorService threads = Executors.newCachedThreadPool();
        try {
            var starts = new ExecutorCompletionService<Integer>(threads);
            for (int i = first; i < configs.size(); i++) {
                int index = i;
                var _ = starts.submit(() -> {
                    startMember(index);
                    return index;
                });
            }
            for (int i = 0; i < added.size(); i++) {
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

    /** Returns the configurations of the voters, followed by those of the read replicas. */
    List<ServerConfig> configs() {
        return List.copyOf(configs);
    }

    /** Stops the leader, or the first member during an election, and starts it again. */
    void restartLeader() throws StartupException {
        Map.Entry<Integer, NightjarServer> leader = members.entrySet().stream()
                .max(Map.Entry.comparingByValue((a, b) -> Long.compare(a.leaderTerm(), b.leaderTerm())))
                .orElseThrow();
        leader.getValue().close();
        startMember(leader.getKey());
    }

    private void startMember(int index) throws StartupException {
        ServerConfig config = configs.get(index);
        NightjarServer member = NightjarServer.start(config);
        members.put(index, member);
        var _ = member.stopped()
                .thenAccept(cause -> LOG.atError()
                        .addKeyValue("name", config.member().name())
                        .addKeyValue("error", cause.toString())
                        .log("a member has stopped"));
    }

    @Override
    public void close() {
        members.values().parallelStream().forEach(NightjarServer::close);
    }
}
