/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Bytes;
import dev.nightjar.Compare;
import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.LocalCache;
import dev.nightjar.NightjarException;
import dev.nightjar.NoSpaceException;
import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import dev.nightjar.UnavailableException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A member of a {@link PartitionGroup} during one session. Confined to one thread.
 *
 * <p>The member owns what its cache shows, whatever its own requests have returned. So a write with an unknown outcome needs
 * no special care.
 */
final class GroupMember {
    private static final Logger LOG = LoggerFactory.getLogger(GroupMember.class);

    /** Half of the default limit of a transaction. */
    private static final int MAX_BATCH = 64;

    private final Session session;
    private final GroupLayout layout;
    private final Assignment.Member self;
    private final Bytes label;
    private final PartitionGroup.Listener listener;
    private final Signal over;
    private final SortedMap<Integer, Partition> assigned = new TreeMap<>();

    /** Keys that are not assigned again, because their deletion may be in flight. */
    private final Set<KeyValue> released = new HashSet<>();

    private boolean warned;

    // Written by the cache's listener.
    private volatile Signal changed = new Signal();
    private volatile @Nullable NightjarException failure;

    GroupMember(
            Session session,
            GroupLayout layout,
            int partitions,
            Bytes label,
            PartitionGroup.Listener listener,
            Signal stop) {
        this.session = session;
        this.layout = layout;
        this.label = label;
        this.listener = listener;
        self = new Assignment.Member(session.leaseId(), partitions);
        over = Signal.any(session.ended(), stop);
    }

    /** Returns when the member has to leave, with all partitions revoked. */
    void run() throws InterruptedException {
        Store store = session.store();
        Op.Put join = Op.put(layout.member(self.id()), Bytes.of(Integer.toString(self.partitions())));
        long joined = store.put(join.withLease(self.id())).revision();
        try (LocalCache cache = store.cache(Subscription.of(layout.members(), layout.owners()))) {
            var unused = cache.awaitRevision(joined);
            cache.addListener(new LocalCache.Listener() {
                @Override
                public void onChange(LocalCache.Snapshot snapshot, List<Event> events) {
                    changed.fire();
                }

                @Override
                public void onError(NightjarException error) {
                    failure = error;
                    over.fire();
                }
            });
            while (isActive()) {
                Signal next = Signal.any(over);
                changed = next;
                reconcile(cache.snapshot());
                next.await();
            }
        } finally {
            revoke(List.copyOf(assigned.values()));
        }
        NightjarException error = failure;
        if (error != null) {
            throw error;
        }
    }

    private boolean isActive() {
        return !over.hasFired() && session.isValid();
    }

    private void reconcile(LocalCache.Snapshot state) throws InterruptedException {
        List<Assignment.Member> members =
                layout.members(state.range(layout.members()).values());
        if (!members.contains(self)) {
            throw new SessionLostException("the key of the member was deleted");
        }
        Assignment.Member oldest = members.get(0);
        if (oldest.partitions() != self.partitions() && !warned) {
            warned = true;
            LOG.warn(
                    "this member of \"{}\" has {} partitions, and gets none until the older members with {} have left",
                    layout.prefix(),
                    self.partitions(),
                    oldest.partitions());
        }
        SortedMap<Integer, KeyValue> owners =
                layout.owners(state.range(layout.owners()).values());
        SortedMap<Integer, Long> ownerIds = new TreeMap<>();
        owners.forEach((index, stored) -> ownerIds.put(index, stored.leaseId()));
        Assignment plan = Assignment.of(self.id(), members, ownerIds);

        owners.values().removeIf(stored -> stored.leaseId() != self.id());
        released.retainAll(Set.copyOf(owners.values()));
        owners.forEach((index, stored) -> {
            if (!plan.keep().contains(index)) {
                released.add(stored);
            }
        });
        owners.values().removeIf(released::contains);
        assign(owners);

        if (!released.isEmpty()) {
            write(release());
        } else if (!plan.claim().isEmpty()) {
            write(claim(plan.claim(), oldest, state.revision()));
        }
    }

    /** Tells the listener the difference to the partitions that it knows. */
    private void assign(SortedMap<Integer, KeyValue> owned) {
        revoke(assigned.values().stream()
                .filter(partition -> {
                    KeyValue stored = owned.get(partition.index());
                    return stored == null || stored.createRevision() != partition.token();
                })
                .toList());
        owned.forEach((index, stored) -> {
            if (!assigned.containsKey(index) && isActive()) {
                Partition partition = new Partition(index, stored, session);
                assigned.put(index, partition);
                listener.onAssigned(partition);
            }
        });
    }

    private void revoke(List<Partition> partitions) {
        partitions.forEach(Partition::revoke);
        for (Partition partition : partitions) {
            assigned.remove(partition.index());
            try {
                listener.onRevoked(partition);
            } catch (Throwable e) { // the other partitions have to stop too
                LOG.error("the listener of \"{}\" failed to stop {}", layout.prefix(), partition, e);
            }
        }
    }

    private Op.Txn release() {
        List<KeyValue> batch = released.stream().limit(MAX_BATCH).toList();
        return new Op.Txn(
                batch.stream().map(Compare::unchanged).toList(),
                batch.stream().<Op>map(key -> Op.delete(KeyRange.of(key.key()))).toList(),
                List.of());
    }

    /** Fails if the plan is out of date: a member has joined, the oldest has left, or a partition is taken. */
    private Op.Txn claim(List<Integer> partitions, Assignment.Member oldest, long revision) {
        List<Compare> conditions = new ArrayList<>(List.of(
                Compare.number(layout.members(), Compare.Field.CREATE_REVISION, Compare.Relation.LESS, revision + 1),
                hasLease(layout.member(oldest.id()), oldest.id())));
        List<Op> puts = new ArrayList<>();
        for (int index : partitions.subList(0, Math.min(MAX_BATCH, partitions.size()))) {
            conditions.add(hasLease(layout.owner(index), 0));
            puts.add(Op.put(layout.owner(index), label).withLease(self.id()));
        }
        return new Op.Txn(conditions, puts, List.of());
    }

    private static Compare hasLease(Bytes key, long leaseId) {
        return Compare.number(KeyRange.of(key), Compare.Field.LEASE_ID, Compare.Relation.EQUAL, leaseId);
    }

    /**
     * Stops waiting when the session ends, so that the revocation is on time. Both a write and a failed condition lead to a
     * change of the cache.
     */
    private void write(Op.Txn transaction) throws InterruptedException {
        Signal done = Signal.any(over);
        var unused = session.store().async().txn(transaction).whenComplete((result, error) -> {
            if (error instanceof UnavailableException || error instanceof NoSpaceException) {
                LOG.debug("retrying a request of the group \"{}\"", layout.prefix(), error);
                Threads.schedule(changed::fire, Session.RETRY_NANOS);
            } else if (error != null) {
                failure = error instanceof NightjarException e ? e : new NightjarException("the request failed", error);
                over.fire();
            }
            done.fire();
        });
        done.await();
    }
}
