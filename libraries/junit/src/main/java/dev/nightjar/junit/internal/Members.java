/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import dev.nightjar.NightjarException;
import dev.nightjar.StartException;
import dev.nightjar.UnavailableException;
import dev.nightjar.base.ThreadTracker;
import dev.nightjar.embedded.ServerLog;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Starts and stops the members of a {@link LocalCluster}, and computes which of them form a quorum. Each member starts
 * on its own thread, because startup blocks until there is a quorum. Thread-safe.
 */
final class Members {
    private final LocalCluster cluster;
    private final LogTail log;
    private final List<MemberLog> memberLogs;
    private final int count;

    /** The starts whose outcome has not been reported yet, by member index. Writes are guarded by this. */
    private final Map<Integer, Task> starts = new ConcurrentHashMap<>();

    /** The highest revision that a member had when it went down. */
    private long lastRevision = 1;

    /** The member list that the cluster started with. */
    private volatile List<Member> initialMembership = List.of();

    /** Whether a member had another member list when it went down. */
    private boolean wentDownReconfigured;

    private boolean closed;

    private record Task(Thread thread, CompletableFuture<@Nullable Void> done) {
        /** Waits for the thread, and returns what it has thrown. */
        @Nullable
        Throwable join() {
            ThreadTracker.joinUninterruptibly(thread);
            return done.handle((ok, thrown) -> thrown).join();
        }
    }

    Members(LocalCluster cluster, LogTail log) {
        this.cluster = cluster;
        this.log = log;
        this.count = cluster.members().size();
        this.memberLogs =
                all().stream().map(index -> new MemberLog("m" + index, log)).toList();
    }

    /** Returns the indexes of all members. */
    List<Integer> all() {
        return IntStream.range(0, count).boxed().toList();
    }

    /** Returns the members that no test has removed from the cluster. */
    List<Integer> voters() {
        return all().stream()
                .filter(index -> !cluster.member(index).isRemoved())
                .toList();
    }

    /** Begins to start a member that is down; {@link #awaitStarts} waits for it. */
    synchronized void beginStart(int index) {
        if (closed) {
            throw new IllegalStateException("the Nightjar cluster is closed");
        }
        LocalMember member = cluster.member(index);
        if (isStarting(index) || member.isRunning()) {
            return;
        }
        memberLogs.get(index).setPoweredOff(false);
        starts.put(index, spawn(index, "nightjar-member-start", () -> {
            member.start();
            return null;
        }));
    }

    /** Runs an action on a new thread, which logs as the member, as do all threads that descend from it. */
    private Task spawn(int index, String threadName, Callable<@Nullable Void> action) {
        CompletableFuture<@Nullable Void> done = new CompletableFuture<>();
        Thread thread = new Thread(
                () -> {
                    try {
                        done.complete(ServerLog.capture(memberLogs.get(index), action));
                    } catch (Exception | Error e) {
                        done.completeExceptionally(e);
                    }
                },
                threadName);
        thread.setDaemon(true);
        thread.start();
        return new Task(thread, done);
    }

    private boolean isStarting(int index) {
        Task start = starts.get(index);
        return start != null && !start.done().isDone();
    }

    /**
     * Waits until every starting member that can reach a quorum serves.
     *
     * @throws StartException if a member has failed to start, or takes too long
     */
    void awaitStarts() {
        try {
            Poll.until("a member to start", () -> {
                boolean waiting = quorum().stream().anyMatch(this::isStarting);
                all().forEach(this::reportFinishedStart);
                return !waiting;
            });
        } catch (UnavailableException e) {
            throw new StartException(e.getMessage() + ". Log:\n" + String.join("\n", log.lines()), e);
        }
    }

    private synchronized void reportFinishedStart(int index) {
        Task start = starts.get(index);
        if (start == null || !start.done().isDone()) {
            return;
        }
        starts.remove(index);
        Throwable failure = start.join();
        if (failure != null) {
            String reason = failure instanceof Error ? failure.toString() : failure.getMessage();
            throw new StartException("member m" + index + " cannot start: " + reason, failure);
        }
    }

    synchronized void stop(int index) {
        cancelStart(index);
        takeDown(List.of(index), LocalMember::stop);
    }

    /** Stops the leader last, so that there is no election in between. */
    synchronized void stopAll() {
        all().stream()
                .sorted(Comparator.comparingLong(index -> cluster.member(index).leaderTerm()))
                .forEach(this::stop);
    }

    synchronized void kill(List<Integer> indexes) {
        indexes.forEach(index -> memberLogs.get(index).setPoweredOff(true));
        indexes.forEach(this::cancelStart);
        takeDown(indexes, LocalMember::kill);
    }

    private void takeDown(List<Integer> indexes, Action how) {
        List<NightjarServer> servers = servers(indexes);
        runOn(indexes, "stop", how);
        for (NightjarServer server : servers) {
            lastRevision = Math.max(lastRevision, server.faultHooks().revision());
            wentDownReconfigured |= isReconfigured(server);
        }
    }

    private interface Action {
        void run(LocalMember member) throws StartupException;
    }

    /** Runs an action on several members concurrently, and waits for all of them. */
    private void runOn(List<Integer> indexes, String verb, Action action) {
        List<Task> tasks = indexes.stream()
                .map(index -> spawn(index, "nightjar-member-" + verb, () -> {
                    action.run(cluster.member(index));
                    return null;
                }))
                .toList();
        List<Throwable> failures =
                tasks.stream().flatMap(task -> Stream.ofNullable(task.join())).toList();
        if (!failures.isEmpty()) {
            throw new NightjarException("cannot " + verb + " a member: " + failures.get(0), failures.get(0));
        }
    }

    private List<NightjarServer> servers(List<Integer> indexes) {
        return indexes.stream()
                .flatMap(index -> Stream.ofNullable(cluster.member(index).server()))
                .toList();
    }

    private void cancelStart(int index) {
        Task start = starts.remove(index);
        if (start != null) {
            if (!start.done().isDone()) {
                memberLogs.get(index).setPoweredOff(true); // the interrupt fails its file operations
            }
            start.thread().interrupt();
            ThreadTracker.joinUninterruptibly(start.thread());
        }
    }

    /** Records the member list of a cluster that has just started and caught up. */
    void recordMembership() {
        initialMembership = leaderServer().members();
    }

    /** Returns whether a test has changed the member list. Needs no quorum, which such a change may have cost. */
    synchronized boolean isReconfigured() {
        return wentDownReconfigured
                || voters().size() < count
                || servers(all()).stream().anyMatch(this::isReconfigured);
    }

    private boolean isReconfigured(NightjarServer server) {
        return !server.members().equals(initialMembership);
    }

    /** Kills all members, and replaces their data with that of an empty cluster at a later revision. */
    synchronized void recreate() {
        kill(all());
        memberLogs.forEach(memberLog -> memberLog.setPoweredOff(false));
        long revision = lastRevision;
        runOn(all(), "recreate", member -> member.recreate(revision));
        wentDownReconfigured = false;
    }

    synchronized void pause(int index) {
        LocalMember member = cluster.member(index);
        if (!member.isRunning()) {
            throw new IllegalStateException("member m" + index + " is not running");
        }
        member.pause();
    }

    void partition(List<Integer> side) {
        for (int inside : side) {
            for (int outside : all()) {
                if (!side.contains(outside)) {
                    cluster.firewall().cut(inside, outside);
                    cluster.firewall().cut(outside, inside);
                }
            }
        }
    }

    /** Returns the members that respond to their clients. */
    List<Integer> responsive() {
        return all().stream().filter(this::isResponsive).toList();
    }

    private boolean isResponsive(int index) {
        LocalMember member = cluster.member(index);
        return member.isRunning() && !member.isPaused();
    }

    /**
     * Returns the responsive or starting members that reach a majority of such members. They all reach each other,
     * because partitions are symmetric and split the cluster into disjoint groups.
     */
    List<Integer> quorum() {
        List<Integer> up = all().stream()
                .filter(index -> isStarting(index) || isResponsive(index))
                .toList();
        int voters = voters().size();
        return up.stream()
                .filter(index -> up.stream()
                                .filter(other -> cluster.firewall().isOpen(index, other))
                                .count()
                        > voters / 2)
                .toList();
    }

    /**
     * Returns the index of the leader with the highest term in the quorum, or -1 during an election.
     *
     * @throws UnavailableException if there is no quorum
     */
    int currentLeader() {
        List<Integer> quorum = quorum();
        if (quorum.isEmpty()) {
            throw new UnavailableException("the cluster has no quorum: " + this, null);
        }
        int leader = -1;
        long highest = 0;
        for (int index : quorum) {
            long term = cluster.member(index).leaderTerm();
            if (term > highest) {
                highest = term;
                leader = index;
            }
        }
        return leader;
    }

    /** Returns the server of the leader, after waiting for an election if needed. */
    NightjarServer leaderServer() {
        return server(Poll.forValue("a leader", () -> {
            int leader = currentLeader();
            return leader < 0 ? null : leader;
        }));
    }

    NightjarServer server(int index) {
        NightjarServer server = cluster.member(index).server();
        if (server == null) {
            throw new UnavailableException("member m" + index + " is not running", null);
        }
        return server;
    }

    synchronized void close() {
        closed = true;
        try {
            kill(all());
        } finally {
            cluster.close();
        }
    }

    @Override
    public String toString() {
        return all().stream().map(this::describe).toList().toString();
    }

    private String describe(int index) {
        LocalMember member = cluster.member(index);
        String state = isStarting(index) ? "starting" : member.isRunning() ? "running" : "down";
        boolean partitioned =
                all().stream().anyMatch(other -> !cluster.firewall().isOpen(index, other));
        return "m" + index + " " + (member.isPaused() ? "paused" : state) + (partitioned ? " in a partition" : "");
    }
}
