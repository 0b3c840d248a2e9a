/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.Future;

/**
 * A cluster under fault injection, in this JVM or as processes. Members are numbered from 0 in the order in which they
 * joined. Only {@link #endpoint} is thread-safe.
 */
public interface TestedCluster {
    /** Returns all members except those that exited after being removed. */
    List<Integer> members();

    /** Returns the members that are read replicas. */
    List<Integer> replicas();

    /** Returns the members that are running. */
    List<Integer> running();

    /** Returns a member's client endpoint as host:port. */
    String endpoint(int member);

    /** Returns the current leader, if there is a responsive one. */
    OptionalInt leader();

    String peerUrl(int member);

    /** Returns the URL at which the test can reach a member's peer port directly. */
    default String peerListenUrl(int member) {
        return peerUrl(member);
    }

    Path dataDirectory(int member);

    /** Returns the peer URL of the member that {@link #join} will start. */
    String nextPeerUrl();

    /** Starts a member that was added with {@link #nextPeerUrl}, waits until it serves, and returns its number. */
    int join();

    /** Returns whether a member has exited because it was removed. */
    boolean isRemoved(int member);

    /** Starts a member with its existing data. The future yields true once it serves, or false if it exits instead. */
    Future<Boolean> start(int member);

    /**
     * Starts a {@link #wipe wiped} member with {@code --initial-cluster-state=existing}. Completes as {@link #start}
     * does.
     *
     * @param others the other members to name in {@code --initial-cluster}
     */
    Future<Boolean> rejoin(int member, List<Integer> others);

    /** Kills a member if it is running. */
    void kill(int member);

    /** Shuts a member down gracefully if it is running. */
    void stop(int member);

    /** Kills a member and deletes its data. */
    void wipe(int member);

    void pause(int member);

    /** Blocks peer traffic in one direction. */
    void cut(int from, int to);

    /** Cuts a member off from its peers, but not from clients. */
    default void isolate(int member) {
        for (int other : others(member)) {
            cut(member, other);
            cut(other, member);
        }
    }

    /** Delays peer traffic in one direction. */
    void delay(int from, int to, Duration delay);

    /** Consumes all free space on a member's disk, including any that the member frees later. */
    void fillDisk(int member);

    /** Blocks all writes to a member's disk. */
    void freezeDisk(int member);

    /** Drops and duplicates some peer messages in one direction. Only for {@link Fault#LOSSY_LINKS}. */
    default void dropAndDuplicate(int from, int to) {
        throw new UnsupportedOperationException();
    }

    /** Only for {@link Fault#SLOW_DISK}. */
    default void slowDownDisk(int member, Duration syncLatency) {
        throw new UnsupportedOperationException();
    }

    /** Only for {@link Fault#FAILED_SYNC}. */
    default void failNextSync(int member) {
        throw new UnsupportedOperationException();
    }

    /** Sets the error of the clock that a member uses for the times of revisions, if that is possible. */
    default void setClockOffset(int member, Duration offset) {}

    /** Returns whether revisions have times and authors. */
    boolean recordsTimes();

    /** Returns the faults that this cluster supports on this machine. */
    Set<Fault> supportedFaults();

    /** Heals all faults, and restarts the members that are down but still belong to the cluster. */
    void recover();

    /**
     * Returns whether responses to progress requests are reliable. On etcd, a stream-wide progress response can follow
     * the creation of a watch that it does not cover, so only periodic notifications can be trusted.
     */
    boolean supportsProgressRequests();

    /** Returns all members except the given one. */
    default List<Integer> others(int member) {
        return members().stream().filter(other -> other != member).toList();
    }

    /** Returns all members except the read replicas. */
    default List<Integer> voters() {
        return members().stream().filter(member -> !replicas().contains(member)).toList();
    }

    /** Returns all voters except the given member. */
    default List<Integer> otherVoters(int member) {
        return voters().stream().filter(other -> other != member).toList();
    }
}
