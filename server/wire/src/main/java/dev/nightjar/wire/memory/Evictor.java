/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.memory;

import java.util.Collection;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.ToLongFunction;

/**
 * Chooses the victims during one tick of a shortage. Not thread-safe; each victim is evicted on its own event loop.
 *
 * <p>A holder <em>stalls</em> if its client does not send the rest of a request, does not read a response, or has
 * connected without making a valid call. A stalled holder can be evicted in favor of any client that holds no more than
 * it does for the same use.
 *
 * <p>A client or a connection is a <em>hog</em> if its connections and streams, or its calls, take a significant part
 * of the resource, and several times as much as those of the waiting client or connection. Clients of equal size
 * therefore never evict each other, and a victim that reconnects cannot evict its replacement.
 *
 * <p>The replicated state outranks all clients: they can move to another member, whereas a state that cannot grow on one
 * member stops the writes of the whole cluster.
 */
final class Evictor {
    private static final int HOG_FACTOR = 4;

    /** Clients and connections that hold less than 1/n of a resource are never evicted for their size. */
    private static final int HOG_DIVISOR = 64;

    /** Caps the weight of time, or a small holder would go before a huge one that has stalled later. */
    private static final long MAX_STALL_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** Unlike a reader, a slow sender makes steady progress. */
    private static final long MAX_SENDER_STALL_NANOS = TimeUnit.SECONDS.toNanos(3);

    /**
     * What is missing for the waiters of one queue, or for an overdraft.
     *
     * @param account the smallest waiting connection
     * @param wanted the amount that this connection requests
     */
    record Demand(ResourcePool.Need need, ConnectionAccount account, long wanted, long missing) {
        long connectionFootprint() {
            return account.footprint(need.resource(), need.use()) + wanted;
        }
    }

    /** A reservation as it was at the start of the tick. */
    private record Holder(
            Reservation reservation, Client client, Use use, long amount, long stalledNanos, long footprint) {
        double score() {
            return (double) amount * Math.min(stalledNanos, MAX_STALL_NANOS);
        }

        /** Returns whether a connection without credentials holds more than the single call that a login needs. */
        boolean isAnonymousFlood() {
            return client.isAnonymous() && use != Use.NEW_CONNECTIONS && footprint >= 2 * ConnectionAccount.CALL_BYTES;
        }
    }

    /** Eviction candidates, sorted by client size, connection size, connection sequence and own size, in descending order. */
    private record Ranking(Map<Client, Long> clients, List<Holder> holders) {}

    private final ResourcePool pool;
    private final Collection<Reservation> reservations;
    private final Collection<ConnectionAccount> accounts;
    private final long nowNanos;
    private final Map<Resource, List<Holder>> stalled = new EnumMap<>(Resource.class);
    private final Map<Integer, Ranking> rankings = new HashMap<>();

    Evictor(
            ResourcePool pool,
            Collection<Reservation> reservations,
            Collection<ConnectionAccount> accounts,
            long nowNanos) {
        this.pool = pool;
        this.reservations = reservations;
        this.accounts = accounts;
        this.nowNanos = nowNanos;
    }

    /** Returns false if nothing will be freed although something is missing. */
    boolean evictFor(Demand demand) {
        Priority priority = demand.need.priority();
        long missing = demand.missing;
        if (demand.need.use().longLived) {
            missing = evictHogs(demand, missing);
        } else {
            missing = evictStalled(demand, missing);
            if (priority == Priority.UNRESERVED && !demand.need.client().isAnonymous()) {
                // A burst of calls may exceed its client's share until the resource is nearly exhausted.
                Resource resource = demand.need.resource();
                missing = evictHogs(demand, Math.min(missing, pool.unit(resource) / 4 - pool.free(resource)));
            }
        }
        return missing <= 0 || missing < demand.missing;
    }

    /** Evicts the largest clients, and the newest among equals. */
    void evictForState(Resource resource, long amount) {
        long missing = amount;
        for (Holder holder : rank(resource, Use.STATE, 0).holders) {
            missing -= evict(holder, Long.MIN_VALUE);
            if (missing <= 0) {
                break;
            }
        }
    }

    private long evictStalled(Demand demand, long amount) {
        Resource resource = demand.need.resource();
        boolean anonymous = demand.need.client().isAnonymous();
        long held = pool.held(demand.account.slot, resource, demand.need.use());
        long missing = amount;
        for (Holder holder : missing > 0 ? stalled.computeIfAbsent(resource, this::findStalled) : List.<Holder>of()) {
            ConnectionAccount account = holder.reservation.account;
            long stallNanos = demand.need.priority().stallNanos;
            if (account == demand.account) {
                stallNanos = MAX_STALL_NANOS; // it may be reading as fast as it can, among many responses
            } else if (holder.use == Use.REQUESTS) {
                stallNanos = Math.min(stallNanos, MAX_SENDER_STALL_NANOS);
            } else if (demand.need.priority() == Priority.UNRESERVED && holder.isAnonymousFlood()) {
                stallNanos = 1;
            }
            // Calls keep their requests, which cannot be evicted by themselves once they have arrived.
            boolean holdsSameUse =
                    holder.use == demand.need.use() || (holder.use == Use.CALLS && demand.need.use() == Use.REQUESTS);
            if (holder.stalledNanos >= stallNanos
                    && (!anonymous || holder.client.isAnonymous() || holder.use == Use.NEW_CONNECTIONS)
                    && ((holdsSameUse && holder.client.equals(demand.need.client()))
                            || pool.held(account.slot, resource, holder.use) >= held)) {
                missing -= evict(holder, stallNanos);
                if (missing <= 0) {
                    break;
                }
            }
        }
        return missing;
    }

    private long evictHogs(Demand demand, long amount) {
        if (amount <= 0) {
            return amount;
        }
        ResourcePool.Need need = demand.need;
        long minHog = pool.limit(need.resource()) / HOG_DIVISOR;
        Ranking ranking = rankings.computeIfAbsent(
                ResourcePool.counter(need.resource(), need.use()), _ -> rank(need.resource(), need.use(), minHog));
        Map<Client, Long> clients = new HashMap<>();
        Map<ConnectionAccount, Long> connections = new HashMap<>();
        long ownClient = ranking.clients.getOrDefault(need.client(), 0L) + demand.wanted;
        long ownConnection = demand.connectionFootprint();
        long missing = amount;
        for (Holder holder : ranking.holders) {
            ConnectionAccount account = holder.reservation.account;
            long client = clients.getOrDefault(holder.client, ranking.clients.getOrDefault(holder.client, 0L));
            long connection = connections.getOrDefault(account, holder.footprint);
            boolean hogs = holder.client.equals(need.client())
                    ? connection > Math.max(minHog, HOG_FACTOR * ownConnection)
                    : client > Math.max(minHog, HOG_FACTOR * (ownClient + amount - missing));
            if (hogs && account != demand.account) {
                long freed = evict(holder, Long.MIN_VALUE);
                clients.put(holder.client, client - freed);
                connections.put(account, connection - freed);
                missing -= freed;
                if (missing <= 0) {
                    break;
                }
            }
        }
        return missing;
    }

    /** Returns the amount that will be freed, which may be on its way since an earlier tick. */
    private long evict(Holder holder, long stallNanos) {
        Reservation victim = holder.reservation;
        if (!victim.evicting) {
            victim.evicting = true;
            ResourcePool.execute(victim.account.loop(), () -> {
                try {
                    if (victim.evictIfStalled(stallNanos)) {
                        pool.onEvicted(victim, holder.use, holder.amount);
                    }
                } finally {
                    victim.evicting = false;
                }
            });
        }
        return holder.amount;
    }

    private List<Holder> findStalled(Resource resource) {
        return holders(resource).stream()
                .filter(holder -> holder.stalledNanos > 0)
                .sorted(Comparator.comparingDouble(Holder::score).reversed())
                .toList();
    }

    private Ranking rank(Resource resource, Use use, long minClient) {
        Map<Client, Long> clients = new HashMap<>();
        accounts.forEach(account -> clients.merge(account.client, account.footprint(resource, use), Long::sum));
        ToLongFunction<Holder> client = holder -> clients.getOrDefault(holder.client, 0L);
        List<Holder> holders = holders(resource).stream()
                .filter(holder -> use.longLived ? holder.use.longLived : holder.use == use)
                .filter(holder -> client.applyAsLong(holder) > minClient)
                .sorted(Comparator.comparingLong(client)
                        .thenComparingLong(Holder::footprint)
                        .thenComparingLong(holder -> holder.reservation.account.sequence)
                        .thenComparingLong(Holder::amount)
                        .reversed())
                .toList();
        return new Ranking(clients, holders);
    }

    private List<Holder> holders(Resource resource) {
        return reservations.stream()
                .filter(held -> held.resource == resource && held.amount > 0)
                .map(held -> new Holder(
                        held,
                        held.account.client,
                        held.use,
                        held.amount,
                        held.stalledNanos(nowNanos),
                        held.account.footprint(resource, held.use)))
                .toList();
    }
}
