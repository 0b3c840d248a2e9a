/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Bytes;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.WatchListener;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.zip.CRC32;

/**
 * Shares a fixed number of partitions evenly among the live members of a group. No partition has two owners. A join or a
 * leave moves as few partitions as possible, and the others are not interrupted. Thread-safe.
 *
 * <p>There is no coordinator. Each member has a {@link Session} of its own, and computes its share from the keys under
 * {@code name/members/} and {@code name/owners/}. A partition moves only when its owner has released it or lost its
 * session.
 *
 * <p><b>Suspended connection.</b> Members keep their partitions.
 *
 * <p><b>Lost session.</b> The member's partitions are {@linkplain Listener#onRevoked revoked}, and pass to the others when
 * its lease ends. The member joins again with a new session.
 *
 * <p><b>Changing the number of partitions.</b> The number of the oldest member applies. Members with another number own
 * nothing until one of them is the oldest, so a rolling upgrade never mixes two numbers.
 */
public final class PartitionGroup {
    /** The largest number of partitions. */
    public static final int MAX_PARTITIONS = 4096;

    private final Store store;
    private final GroupLayout layout;
    private final int partitions;
    private final Duration ttl;

    /**
     * The callbacks of a member. They run on one thread, alternate for each partition, and may use the store. Start and
     * stop the work in them, but do not do it there: a callback that blocks delays the next one, even after a loss.
     */
    public interface Listener {
        /** Called when this member owns a partition. If it throws, the member leaves and joins again. */
        void onAssigned(Partition partition);

        /**
         * Called when a partition has to move or was lost. Return once its work has stopped, because the partition is
         * then released. An exception is logged.
         */
        void onRevoked(Partition partition);
    }

    /** Like {@link #PartitionGroup(Store, String, int, Duration)}, with {@link Session#DEFAULT_TTL}. */
    public PartitionGroup(Store store, String name, int partitions) {
        this(store, name, partitions, Session.DEFAULT_TTL);
    }

    /**
     * Creates the group object. Sends no request.
     *
     * @param ttl how long a crashed member keeps its partitions
     * @throws IllegalArgumentException if the name is empty, {@code partitions} is not from 1 to {@link #MAX_PARTITIONS},
     *     or {@code ttl} is not positive
     */
    public PartitionGroup(Store store, String name, int partitions, Duration ttl) {
        if (partitions < 1 || partitions > MAX_PARTITIONS) {
            throw new IllegalArgumentException(
                    "expected from 1 to " + MAX_PARTITIONS + " partitions, got " + partitions);
        }
        this.store = Objects.requireNonNull(store, "store");
        this.partitions = partitions;
        this.ttl = SessionLoop.checkTtl(ttl);
        layout = new GroupLayout(Values.prefix(name));
    }

    /**
     * Takes part in the group, in the background, until the handle or the store is closed. Does not wait for the store;
     * failures are logged.
     *
     * @param member how {@link #owners} shows this member, such as its address; it need not be unique
     * @return a handle that revokes the member's partitions and leaves. Closing waits up to ten seconds for that, unless
     *     the handle is closed from a callback
     */
    public WatchListener.Registration join(String member, Listener listener) {
        Objects.requireNonNull(listener, "listener");
        Bytes label = Bytes.of(member);
        SessionLoop loop = new SessionLoop("group-member", store, ttl);
        loop.startBlocking(
                session -> new GroupMember(session, layout, partitions, label, listener, loop.stopSignal()).run());
        return loop;
    }

    /** Returns the partition of a key: the CRC-32 of its UTF-8 bytes, modulo the number of partitions. */
    public int partitionOf(String key) {
        CRC32 checksum = new CRC32();
        checksum.update(key.getBytes(StandardCharsets.UTF_8));
        return (int) (checksum.getValue() % partitions);
    }

    /**
     * Reads the owner of each partition that has one.
     *
     * @throws UnavailableException if the connection is suspended for the request timeout
     */
    public SortedMap<Integer, String> owners() {
        SortedMap<Integer, String> owners = new TreeMap<>();
        layout.owners(store.scan(layout.owners()))
                .forEach((index, stored) -> owners.put(index, stored.value().toString()));
        return owners;
    }
}
