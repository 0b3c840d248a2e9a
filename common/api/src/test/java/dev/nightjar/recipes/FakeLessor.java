/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.AsyncStore;
import dev.nightjar.Lease;
import dev.nightjar.LeaseNotFoundException;
import dev.nightjar.OutcomeUnknownException;
import dev.nightjar.Store;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/** A server that has only leases, behind a link with delays and faults. */
final class FakeLessor {
    enum Link {
        UP,
        DROPS_REQUESTS,
        DROPS_RESPONSES,
        FAILS,
        /** A grpc-proxy that cannot renew, and responds with the time that is left. */
        STALE_PROXY
    }

    Link link = Link.UP;
    Duration requestDelay = Duration.ZERO;
    Duration responseDelay = Duration.ZERO;
    boolean closed;
    long grants;
    int renewals;
    int revocations;

    private record Entry(Duration ttl, Duration expiry) {}

    private final Map<Long, Entry> leases = new HashMap<>();
    private final ManualScheduler clock;

    FakeLessor(ManualScheduler clock) {
        this.clock = clock;
    }

    Store store() {
        AsyncStore async = implement(AsyncStore.class, (_, method, arguments) -> switch (method.getName()) {
            case "renewLease" -> renew((Long) arguments[0]);
            case "revokeLease" -> revoke((Long) arguments[0]);
            default -> throw new UnsupportedOperationException(method.getName());
        });
        return implement(Store.class, (self, method, arguments) -> switch (method.getName()) {
            case "grantLease" -> grant((Duration) arguments[0]);
            case "withTimeout" -> self;
            case "async" -> async;
            case "isClosed" -> closed;
            default -> throw new UnsupportedOperationException(method.getName());
        });
    }

    private static <T> T implement(Class<T> type, InvocationHandler methods) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, methods));
    }

    /** Returns zero once the lease has expired or was revoked. */
    Duration remaining(long id) {
        Entry lease = leases.get(id);
        Duration left = lease == null ? Duration.ZERO : lease.expiry().minus(clock.elapsed());
        return left.isNegative() ? Duration.ZERO : left;
    }

    void remove(long id) {
        leases.remove(id);
    }

    private Lease grant(Duration ttl) {
        clock.advance(requestDelay);
        Lease lease = extend(++grants, ttl);
        clock.advance(responseDelay);
        if (link != Link.UP) {
            throw new OutcomeUnknownException("connection reset", null);
        }
        return lease;
    }

    private Lease extend(long id, Duration ttl) {
        leases.put(id, new Entry(ttl, clock.elapsed().plus(ttl)));
        return new Lease(id, ttl, ttl, List.of());
    }

    private CompletableFuture<?> renew(long id) {
        renewals++;
        return send(() -> {
            Duration left = remaining(id);
            if (left.isZero()) {
                throw new LeaseNotFoundException("lease not found");
            }
            return link == Link.STALE_PROXY
                    ? new Lease(id, left, left, List.of())
                    : extend(id, Objects.requireNonNull(leases.get(id)).ttl());
        });
    }

    private CompletableFuture<?> revoke(long id) {
        revocations++;
        return send(() -> leases.remove(id) != null).thenAccept(_ -> {});
    }

    private <T> CompletableFuture<T> send(Supplier<T> request) {
        if (link == Link.FAILS) {
            return CompletableFuture.failedFuture(new OutcomeUnknownException("connection reset", null));
        }
        return CompletableFuture.supplyAsync(request, hop(requestDelay, link == Link.DROPS_REQUESTS))
                .whenCompleteAsync((_, _) -> {}, hop(responseDelay, link == Link.DROPS_RESPONSES));
    }

    private Executor hop(Duration delay, boolean dropped) {
        return dropped ? _ -> {} : task -> clock.schedule(task, delay.toNanos());
    }
}
