/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.core.range.KeyRangeSet;
import dev.nightjar.core.watch.stats.ClientInfo;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Limits the memory of all watchers of a server, including their keys, which can be as large as a request. Thread-safe;
 * concurrent shards may exceed the limit by one watcher each.
 */
final class WatcherMemory {
    /*
     * Usage is summed in a tree of clients, their connections and their streams. A client is a user or, without
     * authentication, a host. If a new watcher does not fit, the largest stream of the largest connection of the largest
     * client gives way, so spreading watchers over streams or connections gains nothing. If that is the new watcher's
     * own stream, only the watcher is rejected. Any other stream is evicted.
     *
     * An evicted stream frees its memory later, on its own event loop. A part of the limit is kept as an overdraft for
     * that time. The lock of this object guards all state, and is held for O(log n) per watcher and per eviction.
     */

    /** The heap of a watcher and its index entry, without the key. */
    private static final int WATCHER_BYTES = 136;

    /** G1 may round an array of this size up to twice as much. */
    private static final int HUMONGOUS_BYTES = 500 << 10;

    /** Larger watchers get only half of the overdraft. */
    private static final int SMALL_BYTES = 4 << 10;

    private static final int OVERDRAFT_DIVISOR = 16;

    /** The heap of an entry of a {@link SendQueue}. */
    private static final int QUEUE_ENTRY_BYTES = 40;

    /** Send queues may take this fraction (1/n) of the limit, in addition to it. */
    private static final int QUEUE_DIVISOR = 8;

    /** A little more than etcd queues for a stream. Longer queues get only half of the memory for queues. */
    private static final int SHORT_QUEUE_ENTRIES = 144;

    private static final Comparator<Holder> BY_SIZE =
            (a, b) -> a.bytes == b.bytes ? Long.compare(b.number, a.number) : Long.compare(a.bytes, b.bytes);

    private final long limitBytes;
    private final long overdraftBytes;
    private final int watcherBytes;
    private final Group root = new Group(null, this);
    private final Map<Object, Group> groups = new HashMap<>();

    private final AtomicLong queueEntries = new AtomicLong();

    /** Unlike the tree, this includes evicted streams. */
    @GuardedBy("this")
    private long usedBytes;

    private long holders;

    private record ConnectionKey(String client, WatcherQuota connection) {}

    WatcherMemory(long limitBytes, long overdraftBytes, int watcherBytes) {
        this.limitBytes = limitBytes;
        this.overdraftBytes = overdraftBytes;
        this.watcherBytes = watcherBytes;
    }

    WatcherMemory(long totalBytes) {
        this(totalBytes - totalBytes / OVERDRAFT_DIVISOR, totalBytes / OVERDRAFT_DIVISOR, WATCHER_BYTES);
    }

    /** @param onEvicted runs at most once, on any thread and under the lock, so it must only queue a task */
    synchronized Account open(ClientInfo client, WatcherQuota connection, Runnable onEvicted) {
        String address = client.address();
        String name = client.user().isEmpty() ? address.substring(0, address.lastIndexOf(':') + 1) : client.user();
        return new Account(new ConnectionKey(name, connection), onEvicted);
    }

    /**
     * Makes space for a watcher. Returns false if it must not be created: either the account is the largest, or it has
     * been {@linkplain Account#isEvicted evicted}.
     */
    synchronized boolean tryAdmit(Account account, KeyRangeSet keys) {
        long bytes = chargedBytes(keys);
        if (account.evicted) {
            return false;
        }
        if (root.bytes + bytes > limitBytes) {
            account.add(bytes);
            while (root.bytes > limitBytes && root.largest() != account) {
                root.largest().evict();
            }
            account.add(-bytes);
            if (root.bytes + bytes > limitBytes) {
                return false;
            }
        }
        if (usedBytes + bytes - limitBytes > (bytes <= SMALL_BYTES ? overdraftBytes : overdraftBytes / 2)) {
            account.evict(); // unlike a rejection, this makes the client retry
        }
        return !account.evicted;
    }

    synchronized void acquire(Account account, KeyRangeSet keys) {
        charge(account, chargedBytes(keys));
    }

    synchronized void release(Account account, KeyRangeSet keys) {
        charge(account, -chargedBytes(keys));
    }

    /** Takes the memory for one more entry of a send queue of the given size, if there is any. */
    boolean tryAcquireQueueEntry(int queueSize) {
        long maxEntries = limitBytes / QUEUE_DIVISOR / QUEUE_ENTRY_BYTES / (queueSize < SHORT_QUEUE_ENTRIES ? 1 : 2);
        return queueEntries.getAndUpdate(entries -> entries < maxEntries ? entries + 1 : entries) < maxEntries;
    }

    void releaseQueueEntries(int entries) {
        queueEntries.addAndGet(-entries);
    }

    @GuardedBy("this")
    private void charge(Account account, long bytes) {
        usedBytes += bytes;
        if (!account.evicted) {
            account.add(bytes);
        }
    }

    /** Each range of a set takes about as much memory as a watcher with one range. */
    private long chargedBytes(KeyRangeSet keys) {
        long keyBytes = keys.retainedBytes();
        return (long) watcherBytes * keys.size() + (keyBytes < HUMONGOUS_BYTES ? keyBytes : 2 * keyBytes);
    }

    /** A node of the tree. It is linked only while it holds memory. */
    abstract class Holder {
        final long number = holders++;
        long bytes;

        abstract Account largest();
    }

    private final class Group extends Holder {
        private final @Nullable Group parent;
        private final Object key;
        private final NavigableSet<Holder> members = new TreeSet<>(BY_SIZE);

        Group(@Nullable Group parent, Object key) {
            this.parent = parent;
            this.key = key;
        }

        @Override
        Account largest() {
            return members.last().largest();
        }

        void add(Holder member, long deltaBytes) {
            members.remove(member);
            member.bytes += deltaBytes;
            if (member.bytes > 0) {
                members.add(member);
            }
            if (members.isEmpty()) {
                groups.remove(key);
            }
            if (parent == null) {
                bytes += deltaBytes;
            } else {
                parent.add(this, deltaBytes);
            }
        }
    }

    /** The watchers of one stream. */
    final class Account extends Holder {
        private final ConnectionKey key;
        private final Runnable onEvicted;
        private volatile boolean evicted;

        private Account(ConnectionKey key, Runnable onEvicted) {
            this.key = key;
            this.onEvicted = onEvicted;
        }

        boolean isEvicted() {
            return evicted;
        }

        @Override
        Account largest() {
            return this;
        }

        private void add(long deltaBytes) {
            Group client = groups.computeIfAbsent(key.client, name -> new Group(root, name));
            groups.computeIfAbsent(key, _ -> new Group(client, key)).add(this, deltaBytes);
        }

        private void evict() {
            add(-bytes);
            evicted = true;
            onEvicted.run();
        }
    }
}
