/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault;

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
interface TestedCluster {
    /** All members but those that stopped because they were removed. */
    List<Integer> members();

    /** The members that are up. */
    List<Integer> running();

    /** Host and port for clients of a member. */
    String endpoint(int member);

    /** The current leader, if there is one that responds. */
    OptionalInt leader();

    String peerUrl(int member);

    /** Where the test itself can reach a member's peer port. */
    default String peerListenUrl(int member) {
        return peerUrl(member);
    }

    Path dataDirectory(int member);

    /** The peer URL of the member that {@link #join} starts. */
    String nextPeerUrl();

    /** Starts a member that was added with {@link #nextPeerUrl}, waits until it serves, and returns its number. */
    int join();

    /** Whether a member has learned that it was removed, and has stopped. */
    boolean isRemoved(int member);

    /** Starts a member on its data. Completes with true when it serves, with false if it exits instead. */
    Future<Boolean> start(int member);

    /**
     * Starts a {@link #wipe wiped} member with {@code --initial-cluster-state=existing}. Completes as {@link #start} does.
     *
     * @param others the other members to name in {@code --initial-cluster}
     */
    Future<Boolean> rejoin(int member, List<Integer> others);

    /** Kills a member, if it is up. */
    void kill(int member);

    /** Shuts a member down gracefully, if it is up. */
    void stop(int member);

    /** Kills a member and deletes its data. */
    void wipe(int member);

    void pause(int member);

    /** Blocks peer traffic in one direction. */
    void cut(int from, int to);

    /** Delays peer traffic in one direction. */
    void delay(int from, int to, Duration delay);

    /** Takes all free space of a member's disk, and whatever the member frees. */
    void fillDisk(int member);

    /** Blocks all writes to a member's disk. */
    void freezeDisk(int member);

    /** Drops and duplicates some peer messages in one direction. Only for {@link Fault#LOSSY_LINKS}. */
    default void garble(int from, int to) {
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

    /** The faults that can be injected into this cluster on this machine. */
    Set<Fault> faults();

    /** Ends all faults, and starts the members that are down but belong to the cluster. */
    void recover();

    /**
     * Whether progress that a client asks for can be relied on. On etcd the creation of a watch may come before an answer
     * that speaks for all watches and does not know of it; periodic progress is right there.
     */
    boolean answersProgressRequests();

    /** The members other than the given one. */
    default List<Integer> others(int member) {
        return members().stream().filter(other -> other != member).toList();
    }
}
