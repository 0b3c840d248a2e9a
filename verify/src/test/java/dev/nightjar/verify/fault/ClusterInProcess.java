/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault;

import com.google.protobuf.ByteString;
import dev.nightjar.server.StartFailure;
import dev.nightjar.testkit.ClusterSettings.Place;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.Await;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Members in the process of the test. Used by one thread, but for {@link #endpoint}. */
final class ClusterInProcess implements TestedCluster, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterInProcess.class);
    private static final Duration LIMIT = Duration.ofMinutes(3);

    private static final long ANSWER_SECONDS = 5;

    private final LocalCluster cluster;
    private final ExecutorService starts = Executors.newCachedThreadPool();
    private Place next = Place.free();

    ClusterInProcess(LocalCluster cluster) {
        this.cluster = cluster;
    }

    @Override
    public List<Integer> members() {
        return cluster.members().stream()
                .filter(member -> !member.isRemoved())
                .map(LocalMember::number)
                .toList();
    }

    @Override
    public List<Integer> running() {
        return cluster.members().stream()
                .filter(LocalMember::isRunning)
                .map(LocalMember::number)
                .toList();
    }

    @Override
    public String endpoint(int member) {
        return cluster.member(member).endpoint().substring("http://".length());
    }

    @Override
    public OptionalInt leader() {
        return running().size() < 2 ? OptionalInt.empty() : OptionalInt.of(cluster.leader());
    }

    @Override
    public String peerUrl(int member) {
        return cluster.member(member).peerUrl();
    }

    @Override
    public String nextPeerUrl() {
        return next.peerUrl();
    }

    @Override
    public int join() {
        try {
            LocalMember joined = cluster.join(next);
            next = Place.free();
            return joined.number();
        } catch (StartFailure e) {
            throw new AssertionError("the new member cannot start", e);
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
        void run() throws StartFailure;
    }

    private Future<Boolean> launch(int member, Start start) {
        return starts.submit(() -> {
            try {
                start.run();
                return true;
            } catch (StartFailure e) {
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
    public void garble(int from, int to) {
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
    public Set<Fault> faults() {
        return EnumSet.allOf(Fault.class);
    }

    @Override
    public void close() {
        starts.shutdownNow();
        starts.close();
    }

    @Override
    public void recover() {
        cluster.firewall().heal();
        cluster.members().forEach(member -> {
            member.disk().repair();
            member.resume();
        });
        // More than once, as a disk that has just failed takes its member down a moment later.
        Await.until("members that answer", LIMIT, () -> {
            startAll();
            return running().stream().allMatch(this::answersWrites);
        });
    }

    private void startAll() {
        try {
            cluster.startAll();
        } catch (StartFailure e) {
            throw new AssertionError("a member cannot come back", e);
        }
    }

    /** Whether a member has an answer to a write, which needs a disk that works. */
    private boolean answersWrites(int member) {
        try (ApiClient api = new ApiClient(endpoint(member))) {
            var _ = api.kv()
                    .withDeadlineAfter(ANSWER_SECONDS, TimeUnit.SECONDS)
                    .put(ApiClient.putRequest("recovered", ByteString.EMPTY));
            return true;
        } catch (StatusRuntimeException e) {
            return e.getStatus().getCode() == Status.Code.RESOURCE_EXHAUSTED; // the alarm of a full disk
        }
    }

    @Override
    public boolean answersProgressRequests() {
        return true;
    }
}
