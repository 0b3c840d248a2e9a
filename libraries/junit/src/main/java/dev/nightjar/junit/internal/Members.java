/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import dev.nightjar.StartException;
import dev.nightjar.UnavailableException;
import dev.nightjar.common.ThreadTracker;
import dev.nightjar.embedded.ServerLog;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;

/**
 * Starts and stops the members of a {@link LocalCluster}, and computes which of them form a quorum. Each member starts
 * on its own thread, because startup blocks until there is a quorum. Thread-safe.
 */
final class Members {
    private final LocalCluster cluster;
    private final LogTail log;
    private final int count;

    /** The starts whose outcome has not been reported yet, by member index. Writes are guarded by this. */
    private final Map<Integer, Start> starts = new ConcurrentHashMap<>();

    private boolean closed;

    private record Start(Thread thread, CompletableFuture<Void> done) {}

    Members(LocalCluster cluster, LogTail log) {
        this.cluster = cluster;
        this.log = log;
        this.count = cluster.members().size();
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
        CompletableFuture<Void> done = new CompletableFuture<>();
        Thread thread = new Thread(
                () -> {
                    try {
                        ServerLog.capture(line -> log.add("m" + index + " " + line), () -> {
                            member.start();
                            return done.complete(null);
                        });
                    } catch (Exception | Error e) {
                        done.completeExceptionally(e);
                    }
                },
                "nightjar-member-start");
        thread.setDaemon(true);
        starts.put(index, new Start(thread, done));
        thread.start();
    }

    private boolean isStarting(int index) {
        Start start = starts.get(index);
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
        Start start = starts.get(index);
        if (start == null || !start.done().isDone()) {
            return;
        }
        starts.remove(index);
        ThreadTracker.joinUninterruptibly(start.thread());
        Throwable failure = start.done().handle((ok, thrown) -> thrown).join();
        if (failure != null) {
            String reason = failure instanceof Error ? failure.toString() : failure.getMessage();
            throw new StartException("member m" + index + " cannot start: " + reason, failure);
        }
    }

    synchronized void stop(int index) {
        cancelStart(index);
        cluster.member(index).stop();
    }

    synchronized void kill(int index) {
        cancelStart(index);
        cluster.member(index).kill();
    }

    private void cancelStart(int index) {
        Start start = starts.remove(index);
        if (start != null) {
            start.thread().interrupt();
            ThreadTracker.joinUninterruptibly(start.thread());
        }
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
        all().forEach(this::cancelStart);
        cluster.close();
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
