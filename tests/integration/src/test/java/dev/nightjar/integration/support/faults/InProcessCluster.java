/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Replicas;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings.MemberPorts;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A cluster whose members run in the test's JVM. Only {@link #endpoint} is thread-safe. */
public final class InProcessCluster implements TestedCluster, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(InProcessCluster.class);
    private static final Duration RECOVERY_TIMEOUT = Duration.ofMinutes(3);

    private static final long WRITE_TIMEOUT_SECONDS = 5;

    private final LocalCluster cluster;
    private final ExecutorService startExecutor = Executors.newCachedThreadPool();
    private final List<Integer> replicas = new ArrayList<>();
    private final Set<Integer> stale = new HashSet<>();
    private MemberPorts nextAddress = MemberPorts.free();

    public InProcessCluster(LocalCluster cluster) {
        this.cluster = cluster;
    }

    @Override
    public List<Integer> members() {
        return cluster.members().stream()
                .filter(member -> !member.isRemoved() && !stale.contains(member.index()))
                .map(LocalMember::index)
                .toList();
    }

    @Override
    public List<Integer> replicas() {
        return List.copyOf(replicas);
    }

    /** Leaves out of all lists a member that still runs but no longer belongs to the cluster. */
    public void markStale(int member) {
        stale.add(member);
    }

    /** Adds a read replica, waits until it serves, and returns its number. */
    public int addReplica() throws StartupException {
        replicas.add(Replicas.add(cluster).index());
        return replicas.getLast();
    }

    @Override
    public List<Integer> running() {
        return cluster.members().stream()
                .filter(member -> member.isRunning() && !stale.contains(member.index()))
                .map(LocalMember::index)
                .toList();
    }

    @Override
    public String endpoint(int member) {
        return cluster.member(member).endpoint().substring("http://".length());
    }

    @Override
    public OptionalInt leader() {
        return running().stream().filter(voters()::contains).count() < 2
                ? OptionalInt.empty()
                : OptionalInt.of(cluster.leader());
    }

    @Override
    public String peerUrl(int member) {
        return cluster.member(member).peerUrl();
    }

    @Override
    public String nextPeerUrl() {
        return nextAddress.peerUrl();
    }

    @Override
    public int join() {
        try {
            LocalMember joined = cluster.join(nextAddress);
            nextAddress = MemberPorts.free();
            return joined.index();
        } catch (StartupException e) {
            throw new AssertionError("the new member failed to start", e);
        }
    }

    @Override
    public boolean isRemoved(int member) {
        return cluster.member(member).isRemoved();
    }

    @Override
    public Path dataDirectory(int member) {
        return cluster.member(member).dataDirectory();
    }

    @Override
    public Future<Boolean> start(int member) {
        return launch(member, cluster.member(member)::start);
    }

    @Override
    public Future<Boolean> rejoin(int member, List<Integer> others) {
        return launch(member, () -> cluster.rejoin(member, others));
    }

    @FunctionalInterface
    private interface Start {
        void run() throws StartupException;
    }

    private Future<Boolean> launch(int member, Start start) {
        return startExecutor.submit(() -> {
            try {
                start.run();
                return true;
            } catch (StartupException e) {
                LOG.info("member {} did not start: {}", member, e.getMessage());
                return false;
            }
        });
    }

    @Override
    public void kill(int member) {
        cluster.member(member).kill();
    }

    @Override
    public void stop(int member) {
        cluster.member(member).stop();
    }

    @Override
    public void wipe(int member) {
        cluster.member(member).wipe();
    }

    @Override
    public void pause(int member) {
        cluster.member(member).pause();
    }

    @Override
    public void cut(int from, int to) {
        cluster.firewall().cut(from, to);
    }

    @Override
    public void delay(int from, int to, Duration delay) {
        cluster.firewall().delay(from, to, delay);
    }

    @Override
    public void dropAndDuplicate(int from, int to) {
        cluster.firewall().drop(from, to, 0.05);
        cluster.firewall().duplicate(from, to, 0.3);
    }

    @Override
    public void fillDisk(int member) {
        cluster.member(member).disk().fill();
    }

    @Override
    public void freezeDisk(int member) {
        cluster.member(member).disk().freeze();
    }

    @Override
    public void slowDownDisk(int member, Duration syncLatency) {
        cluster.member(member).disk().slowDown(syncLatency);
    }

    @Override
    public void failNextSync(int member) {
        cluster.member(member).disk().failNextSync();
    }

    @Override
    public void setClockOffset(int member, Duration offset) {
        cluster.member(member).setClockOffset(offset);
    }

    @Override
    public boolean recordsTimes() {
        return true;
    }

    @Override
    public Set<Fault> supportedFaults() {
        return EnumSet.allOf(Fault.class);
    }

    @Override
    public void close() {
        startExecutor.shutdownNow();
        startExecutor.close();
    }

    @Override
    public void recover() {
        cluster.firewall().heal();
        cluster.members().forEach(member -> {
            member.disk().repair();
            member.resume();
        });
        // Retry the start: a disk failure can still take its member down after the repair, even while others start.
        Await.until("all members to respond to writes", RECOVERY_TIMEOUT, () -> {
            startAll();
            return members().stream().allMatch(this::respondsToWrites);
        });
    }

    private void startAll() {
        try {
            cluster.startAll();
        } catch (StartupException e) {
            throw new AssertionError("a member failed to restart", e);
        }
    }

    /** Returns whether a member responds to a write, which requires a working disk. */
    private boolean respondsToWrites(int member) {
        try (ApiClient api = new ApiClient(endpoint(member))) {
            var _ = api.kv()
                    .withDeadlineAfter(WRITE_TIMEOUT_SECONDS, TimeUnit.SECONDS)
                    .put(ApiClient.putRequest("recovered", ByteString.EMPTY));
            return true;
        } catch (StatusRuntimeException e) {
            return e.getStatus().getCode() == Status.Code.RESOURCE_EXHAUSTED; // NOSPACE alarm
        }
    }

    @Override
    public boolean supportsProgressRequests() {
        return true;
    }
}
