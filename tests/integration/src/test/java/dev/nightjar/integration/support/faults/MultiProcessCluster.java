/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.PeerLinks;
import dev.nightjar.integration.support.driver.ProcessOutput;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.SmallDisk;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A cluster whose members run as separate processes. Only {@link #endpoint} is thread-safe. */
public final class MultiProcessCluster implements TestedCluster {
    /** Short, because a healthy member responds to a status request immediately. */
    private static final long STATUS_TIMEOUT_MILLIS = 500;

    private final ServerKind kind;
    private final Cluster cluster;
    private final Set<Integer> paused = new HashSet<>();

    public MultiProcessCluster(ServerKind kind, Cluster cluster) {
        this.kind = kind;
        this.cluster = cluster;
    }

    @Override
    public List<Integer> members() {
        return IntStream.range(0, cluster.size())
                .filter(i -> !cluster.isRemoved(i))
                .boxed()
                .toList();
    }

    @Override
    public List<Integer> replicas() {
        return members().stream().filter(cluster::isReplica).toList();
    }

    @Override
    public List<Integer> running() {
        return IntStream.range(0, cluster.size())
                .filter(i -> cluster.server(i).isAlive() && !paused.contains(i))
                .boxed()
                .toList();
    }

    @Override
    public String endpoint(int member) {
        return cluster.server(member).endpoint();
    }

    @Override
    public OptionalInt leader() {
        long highestTerm = 0;
        OptionalInt leader = OptionalInt.empty();
        for (int member : running()) {
            long term = termAsLeader(member);
            if (term > highestTerm) {
                highestTerm = term;
                leader = OptionalInt.of(member);
            }
        }
        return leader;
    }

    /** Returns the member's term if it is the leader, otherwise 0. */
    private long termAsLeader(int member) {
        try {
            StatusResponse status = cluster.api(member)
                    .maintenance()
                    .withDeadlineAfter(STATUS_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
                    .status(StatusRequest.getDefaultInstance());
            return status.getLeader() == status.getHeader().getMemberId() ? status.getRaftTerm() : 0;
        } catch (StatusRuntimeException e) {
            return 0; // unresponsive, or the client has not reconnected yet
        }
    }

    @Override
    public String peerUrl(int member) {
        return cluster.peerUrl(member);
    }

    @Override
    public String peerListenUrl(int member) {
        return cluster.peerListenUrl(member);
    }

    @Override
    public String nextPeerUrl() {
        return cluster.nextPeerUrl();
    }

    @Override
    public int join() {
        return cluster.join();
    }

    @Override
    public boolean isRemoved(int member) {
        return cluster.isRemoved(member);
    }

    @Override
    public Path dataDirectory(int member) {
        return cluster.server(member).dataDirectory();
    }

    @Override
    public Future<Boolean> start(int member) {
        cluster.server(member).launch();
        return readiness(member);
    }

    @Override
    public Future<Boolean> rejoin(int member, List<Integer> others) {
        cluster.launchAsExisting(member, others);
        return readiness(member);
    }

    private Future<Boolean> readiness(int member) {
        ProcessOutput output = cluster.server(member).output();
        return CompletableFuture.supplyAsync(
                () -> {
                    output.awaitLinesOr(ServerUnderTest.READY, Integer.MAX_VALUE);
                    return output.lines().stream().anyMatch(line -> line.contains(ServerUnderTest.READY));
                },
                Thread::startVirtualThread);
    }

    @Override
    public void kill(int member) {
        cluster.server(member).kill();
    }

    @Override
    public void stop(int member) {
        int _ = cluster.server(member).terminate();
    }

    @Override
    public void wipe(int member) {
        kill(member);
        // The directory itself may be a mount point.
        try (Stream<Path> files = Files.list(dataDirectory(member))) {
            files.forEach(FreshServer::deleteTree);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void pause(int member) {
        cluster.server(member).pause();
        paused.add(member);
    }

    @Override
    public void cut(int from, int to) {
        cluster.links().orElseThrow().cut(from, to);
    }

    @Override
    public void delay(int from, int to, Duration delay) {
        cluster.links().orElseThrow().delay(from, to, delay);
    }

    @Override
    public void fillDisk(int member) {
        cluster.disk(member).orElseThrow().fill();
    }

    @Override
    public void freezeDisk(int member) {
        cluster.disk(member).orElseThrow().freeze();
    }

    @Override
    public Set<Fault> supportedFaults() {
        Set<Fault> faults = EnumSet.complementOf(EnumSet.of(Fault.LOSSY_LINKS, Fault.SLOW_DISK, Fault.FAILED_SYNC));
        if (cluster.links().isEmpty()) {
            faults.removeAll(EnumSet.of(
                    Fault.PEER_DELAY, Fault.ISOLATED, Fault.CANNOT_RECEIVE, Fault.CANNOT_SEND, Fault.ONE_LINK_CUT));
        }
        if (cluster.disk(0).isEmpty()) {
            faults.removeAll(EnumSet.of(Fault.FULL_DISK, Fault.FROZEN_DISK));
        }
        if (!kind.isNightjar()) {
            // etcd has a different file format, and lets a wiped member vote.
            faults.removeAll(EnumSet.of(Fault.FLIPPED_BIT, Fault.WIPED_MEMBER));
        }
        return faults;
    }

    @Override
    public void recover() {
        heal();
        cluster.startAll();
    }

    /** Removes the faults of links and disks, and resumes the paused members. */
    public void heal() {
        cluster.links().ifPresent(PeerLinks::heal);
        for (int i = 0; i < cluster.size(); i++) {
            cluster.disk(i).ifPresent(SmallDisk::repair);
        }
        paused.stream().map(cluster::server).filter(ServerUnderTest::isAlive).forEach(ServerUnderTest::resume);
        paused.clear();
    }

    @Override
    public boolean recordsTimes() {
        return kind.isNightjar();
    }

    @Override
    public boolean supportsProgressRequests() {
        return kind.isNightjar();
    }
}
