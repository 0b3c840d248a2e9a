/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import dev.nightjar.config.ServerConfig;
import dev.nightjar.server.StartupException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A cluster in this JVM. Each member is a complete server with its own ports and data directory, and is identified by
 * an index starting at 0. Not thread-safe.
 *
 * <pre>{@code
 * try (LocalCluster cluster = LocalCluster.start(3)) {
 *     connect(cluster.endpoints());
 *     int leader = cluster.leader();
 *     cluster.firewall().isolate(leader);
 *     ...
 *     cluster.firewall().heal();
 *     cluster.member(leader).kill();
 *     ...
 * }
 * }</pre>
 */
public final class LocalCluster implements AutoCloseable {
    /** The timeout of {@link #leader}. Allows for many election rounds on a loaded machine. */
    private static final Duration ELECTION_TIMEOUT = Duration.ofSeconds(60);

    private static final long POLL_INTERVAL_NANOS = Duration.ofMillis(5).toNanos();

    private final ClusterSettings settings;
    private final Path directory;
    private final Firewall firewall = new Firewall(new Random());
    private final List<LocalMember> members = new CopyOnWriteArrayList<>();
    private final List<ClusterSettings.MemberPorts> memberPorts = new CopyOnWriteArrayList<>();

    private LocalCluster(ClusterSettings settings, Path directory) {
        this.settings = settings;
        this.directory = directory;
    }

    /**
     * Starts a new cluster on free ports in a temporary directory, and waits until all members are ready.
     *
     * @throws StartupException if a member fails to start; the other members are stopped
     */
    public static LocalCluster start(int members) throws StartupException {
        return start(ClusterSettings.of(members));
    }

    /** Like {@link #start(int)}, with the given settings. */
    public static LocalCluster start(ClusterSettings settings) throws StartupException {
        LocalCluster cluster = create(settings, directoryOf(settings));
        boolean started = false;
        try {
            cluster.startAll();
            started = true;
            return cluster;
        } finally {
            if (!started) {
                cluster.close();
            }
        }
    }

    /**
     * Creates a cluster whose members have not been started.
     *
     * @param directory for the members' data; {@link #close} deletes it unless the settings name a directory
     * @throws StartupException if a flag is invalid
     */
    public static LocalCluster create(ClusterSettings settings, Path directory) throws StartupException {
        LocalCluster cluster = new LocalCluster(settings, directory);
        String all = IntStream.range(0, settings.ports().size())
                .mapToObj(i -> name(i) + "=" + settings.ports().get(i).peerUrl())
                .collect(Collectors.joining(","));
        try {
            for (ClusterSettings.MemberPorts ports : settings.ports()) {
                cluster.add(settings, ports, all, "new");
            }
            return cluster;
        } catch (StartupException | RuntimeException e) {
            cluster.close();
            throw e;
        }
    }

    private static Path directoryOf(ClusterSettings settings) throws StartupException {
        try {
            Path configured = settings.directory();
            return configured == null ? Files.createTempDirectory("nightjar-cluster") : configured;
        } catch (IOException e) {
            throw new StartupException("cannot create a temporary directory: " + e.getMessage(), e);
        }
    }

    private static String name(int member) {
        return "m" + member;
    }

    private LocalMember add(
            ClusterSettings memberSettings, ClusterSettings.MemberPorts ports, String initialCluster, String state)
            throws StartupException {
        int index = members.size();
        LocalMember member = new LocalMember(
                index,
                config(memberSettings, index, ports, initialCluster, state),
                firewall,
                settings.directory() != null);
        members.add(member);
        memberPorts.add(ports);
        return member;
    }

    private ServerConfig config(
            ClusterSettings memberSettings,
            int index,
            ClusterSettings.MemberPorts ports,
            String initialCluster,
            String state)
            throws StartupException {
        return memberSettings.config(name(index), directory.resolve(name(index)), ports, initialCluster, state);
    }

    /** Returns the client URLs of the members, in index order. */
    public List<String> endpoints() {
        return members.stream().map(LocalMember::endpoint).toList();
    }

    /** Returns all members in index order, including stopped and removed ones. */
    public List<LocalMember> members() {
        return List.copyOf(members);
    }

    public LocalMember member(int index) {
        return members.get(index);
    }

    /** Returns the directory that holds the members' data directories. */
    public Path directory() {
        return directory;
    }

    /** Returns the firewall that filters peer traffic. */
    public Firewall firewall() {
        return firewall;
    }

    /**
     * Waits for a leader and returns its index. If several members act as leader, the highest term wins.
     *
     * @param excluded members to ignore, such as an isolated leader that has not stepped down yet
     */
    public int leader(int... excluded) {
        long deadline = System.nanoTime() + ELECTION_TIMEOUT.toNanos();
        while (deadline - System.nanoTime() > 0) {
            LocalMember candidate = members.stream()
                    .filter(member -> IntStream.of(excluded).noneMatch(other -> other == member.index()))
                    .max(Comparator.comparingLong(LocalMember::leaderTerm))
                    .orElseThrow();
            if (candidate.leaderTerm() > 0) {
                return candidate.index();
            }
            LockSupport.parkNanos(POLL_INTERVAL_NANOS);
        }
        throw new IllegalStateException("no leader within " + ELECTION_TIMEOUT);
    }

    /**
     * Starts all stopped members that have not been removed, and waits until they are ready. They start concurrently,
     * because each one blocks until there is a quorum.
     *
     * @throws StartupException if a member fails to start; the others may be left running
     */
    public void startAll() throws StartupException {
        List<LocalMember> down = members.stream()
                .filter(member -> !member.isRunning() && !member.isRemoved())
                .toList();
        ExecutorService threads = Executors.newCachedThreadPool();
        try {
            var starts = new ExecutorCompletionService<LocalMember>(threads);
            for (LocalMember member : down) {
                Future<LocalMember> _ = starts.submit(() -> {
                    member.start();
                    return member;
                });
            }
            for (int i = 0; i < down.size(); i++) {
                LocalMember _ = starts.take().get();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new StartupException("interrupted while starting the members", e);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof StartupException failure
                    ? failure
                    : new StartupException("a member cannot start: " + e.getCause(), e);
        } finally {
            threads.shutdownNow(); // interrupts members that are still waiting for a quorum
            threads.close();
        }
    }

    /**
     * Starts an additional member and waits until it is ready.
     *
     * @param ports from {@link ClusterSettings.MemberPorts#free}; its peer URL must have been added with MemberAdd
     */
    public LocalMember join(ClusterSettings.MemberPorts ports) throws StartupException {
        return join(ports, Map.of());
    }

    /**
     * Like {@link #join(ClusterSettings.MemberPorts)}, with flags for this member only, such as {@code read-replica}.
     */
    public LocalMember join(ClusterSettings.MemberPorts ports, Map<String, String> flags) throws StartupException {
        String initialCluster = initialCluster(members.size(), ports, others(members.size()));
        LocalMember member = add(settings.with(flags), ports, initialCluster, "existing");
        member.start();
        return member;
    }

    /**
     * Starts a member that was {@link LocalMember#wipe wiped} at its old addresses, with {@code
     * --initial-cluster-state=existing}, and waits until it serves.
     *
     * @throws StartupException unless it was removed from the cluster and added again first
     */
    public void rejoin(int index) throws StartupException {
        rejoin(index, others(index));
    }

    /**
     * Like {@link #rejoin(int)}, but lists only the given peers in {@code --initial-cluster}. Use this after members
     * were killed before they could observe their own removal.
     */
    public void rejoin(int index, List<Integer> others) throws StartupException {
        ClusterSettings.MemberPorts ports = memberPorts.get(index);
        LocalMember member = members.get(index);
        member.reconfigure(config(settings, index, ports, initialCluster(index, ports, others), "existing"));
        member.start();
    }

    /** Replaces the flags that only this member has, for its later starts. */
    public void reconfigure(int index, Map<String, String> flags) throws StartupException {
        ClusterSettings.MemberPorts ports = memberPorts.get(index);
        String initialCluster = initialCluster(index, ports, others(index));
        members.get(index).reconfigure(config(settings.with(flags), index, ports, initialCluster, "existing"));
    }

    private List<Integer> others(int index) {
        return members.stream()
                .filter(member -> member.index() != index && !member.isRemoved())
                .map(LocalMember::index)
                .toList();
    }

    private String initialCluster(int joining, ClusterSettings.MemberPorts ports, List<Integer> others) {
        return Stream.concat(
                        others.stream()
                                .map(other -> name(other) + "=" + member(other).peerUrl()),
                        Stream.of(name(joining) + "=" + ports.peerUrl()))
                .collect(Collectors.joining(","));
    }

    /** Stops all members, and removes their files unless the settings name a directory. */
    @Override
    public void close() {
        boolean persistent = settings.directory() != null;
        Executor threads = task ->
                Thread.ofPlatform().daemon().name("nightjar-member-stop").start(task);
        CompletableFuture.allOf(members.stream()
                        .map(member -> CompletableFuture.runAsync(persistent ? member::stop : member::kill, threads))
                        .toArray(CompletableFuture[]::new))
                .join();
        firewall.close();
        if (!persistent) {
            TemporaryFiles.delete(directory);
        }
    }
}
