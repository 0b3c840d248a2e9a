/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.check.LeaseHistory;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.KeepAliveCall;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrantResponse;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.v3lockpb.LockRequest;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.DelayQueue;
import java.util.concurrent.Delayed;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;

/**
 * Runs clients on every member that renew short leases and compete for one lock, and records them in a
 * {@link LeaseHistory}.
 *
 * <p>Each renewal goes through the next idle member, after a random delay that sometimes exceeds the TTL. At any moment
 * some leases are therefore about to expire, and some are renewed just in time. A watch on every member records when
 * their keys are deleted.
 */
final class LeaseWorkload implements AutoCloseable {
    private static final int LEASES = 60;
    private static final long TTL_SECONDS = 2;
    private static final double MAX_RENEWAL_DELAY_TTLS = 1.15;
    private static final Duration POLL_INTERVAL = Duration.ofMillis(50);
    private static final Duration EXPIRY_TIMEOUT = Duration.ofSeconds(60);

    private final TestedCluster cluster;
    private final String keyPrefix;
    private final ByteString lockName;
    private final LeaseHistory history = new LeaseHistory(System.nanoTime());
    private final DelayQueue<Renewal> renewals = new DelayQueue<>();
    private final Set<Long> granted = ConcurrentHashMap.newKeySet();
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final List<Future<?>> holders = new ArrayList<>();
    private final List<Future<?>> observers = new ArrayList<>();
    private final CountDownLatch stopped = new CountDownLatch(1);
    private volatile boolean closed;

    /** @param lease the lease ID, or 0 to grant a new lease */
    private record Renewal(long lease, long dueNanos) implements Delayed {
        @Override
        public long getDelay(TimeUnit unit) {
            return unit.convert(dueNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
        }

        @Override
        public int compareTo(Delayed other) {
            return Long.signum(dueNanos - ((Renewal) other).dueNanos);
        }
    }

    @FunctionalInterface
    private interface Client {
        /** Runs until the workload stops or a call fails. */
        void run(ApiClient api, RandomGenerator random) throws InterruptedException;
    }

    LeaseWorkload(TestedCluster cluster, long seed) {
        this.cluster = cluster;
        this.keyPrefix = "ttl" + seed + "/";
        this.lockName = ByteString.copyFromUtf8("lock" + seed);
        for (int i = 0; i < LEASES; i++) {
            renewals.add(new Renewal(0, System.nanoTime()));
        }
        for (int member : cluster.running()) {
            holders.add(start(member, Seeds.generator(seed, 2000 + member), this::renewLeases, this::isStopped));
            holders.add(start(member, Seeds.generator(seed, 3000 + member), this::competeForLock, this::isStopped));
            observers.add(start(member, Seeds.generator(seed, 0), (api, _) -> observe(api), () -> closed));
        }
    }

    private boolean isStopped() {
        return stopped.getCount() == 0;
    }

    private Future<?> start(int member, RandomGenerator random, Client client, BooleanSupplier done) {
        String endpoint = cluster.endpoint(member);
        return threads.submit(() -> {
            while (!done.getAsBoolean()) {
                try (ApiClient api = new ApiClient(endpoint)) {
                    if (Calls.isAvailable(api)) {
                        client.run(api, random);
                    }
                } catch (StatusRuntimeException e) {
                    Calls.requireTransient(e);
                }
                // Back off so that a member that rejects calls is not flooded.
                boolean _ = stopped.await(POLL_INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
            }
            return null;
        });
    }

    private void renewLeases(ApiClient api, RandomGenerator random) throws InterruptedException {
        try (KeepAliveCall call = KeepAliveCall.open(api)) {
            while (!isStopped()) {
                Renewal due = renewals.poll(POLL_INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
                if (due == null) {
                    continue;
                }
                Renewal next = due;
                try {
                    long lease = due.lease != 0 && renew(call, due.lease) ? due.lease : grant(api);
                    double delaySeconds = TTL_SECONDS * random.nextDouble(MAX_RENEWAL_DELAY_TTLS);
                    next = new Renewal(lease, System.nanoTime() + (long) (delaySeconds * 1e9));
                } finally {
                    renewals.add(next);
                }
            }
        }
    }

    /** Acquires the lock, holds it for up to one TTL, then revokes or abandons the lease. */
    private void competeForLock(ApiClient api, RandomGenerator random) throws InterruptedException {
        try (KeepAliveCall call = KeepAliveCall.open(api)) {
            while (!isStopped()) {
                long lease = grant(api);
                if (lease != 0 && acquire(api, call, lease) && hold(call, lease, random) && random.nextInt(4) > 0) {
                    history.recordRevocation(lease, System.nanoTime());
                    revoke(api, lease);
                }
            }
        }
    }

    private boolean acquire(ApiClient api, KeepAliveCall call, long lease) throws InterruptedException {
        var response = api.asyncLock()
                .lock(LockRequest.newBuilder().setName(lockName).setLease(lease).build());
        try {
            while (!isStopped() && renew(call, lease)) {
                try {
                    var _ = response.get(TTL_SECONDS * 1000 / 3, TimeUnit.MILLISECONDS);
                    history.recordLock(lease, System.nanoTime());
                    return true;
                } catch (TimeoutException e) {
                    // Another client holds the lock.
                }
            }
            return false;
        } catch (ExecutionException e) {
            StatusRuntimeException error = Status.fromThrowable(e).asRuntimeException();
            recordIfEnded(lease, error);
            return false;
        } finally {
            response.cancel(false);
        }
    }

    private boolean hold(KeepAliveCall call, long lease, RandomGenerator random) throws InterruptedException {
        boolean held = true;
        for (int renewalsLeft = random.nextInt(4); held && renewalsLeft > 0; renewalsLeft--) {
            held = !stopped.await(TTL_SECONDS * 1000 / 3, TimeUnit.MILLISECONDS) && renew(call, lease);
        }
        return held;
    }

    /** Grants a lease and attaches a key. Returns the lease ID, or 0 if the lease expired in between. */
    private long grant(ApiClient api) {
        long sentNanos = System.nanoTime();
        LeaseGrantResponse response = api.lease()
                .leaseGrant(LeaseGrantRequest.newBuilder().setTTL(TTL_SECONDS).build());
        long lease = response.getID();
        granted.add(lease);
        history.recordRenewal(lease, sentNanos, response.getTTL());
        try {
            var _ = api.kv()
                    .put(PutRequest.newBuilder()
                            .setKey(ByteString.copyFromUtf8(keyPrefix + lease))
                            .setLease(lease)
                            .build());
            return lease;
        } catch (StatusRuntimeException e) {
            recordIfEnded(lease, e);
            return 0;
        }
    }

    /** Returns whether the lease still exists. */
    private boolean renew(KeepAliveCall call, long lease) {
        long sentNanos = System.nanoTime();
        long ttlSeconds = call.renew(lease);
        if (ttlSeconds > 0) {
            history.recordRenewal(lease, sentNanos, ttlSeconds);
        } else {
            history.recordEnd(lease, System.nanoTime());
        }
        return ttlSeconds > 0;
    }

    private void revoke(ApiClient api, long lease) {
        try {
            var _ = api.lease()
                    .leaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease).build());
        } catch (StatusRuntimeException e) {
            recordIfEnded(lease, e);
        }
    }

    /** Records the end of the lease if the error is "lease not found", and rethrows any other error. */
    private void recordIfEnded(long lease, StatusRuntimeException e) {
        if (!String.valueOf(e.getMessage()).endsWith("requested lease not found")) {
            throw e;
        }
        history.recordEnd(lease, System.nanoTime());
    }

    private void observe(ApiClient api) {
        try (WatchCall call = WatchCall.open(api)) {
            call.create(WatchCall.prefix(keyPrefix).addFilters(WatchCreateRequest.FilterType.NOPUT));
            while (!closed && !call.hasEnded()) {
                for (Event event : call.poll(POLL_INTERVAL)
                        .map(WatchResponse::getEventsList)
                        .orElse(List.of())) {
                    String lease = event.getKv().getKey().toStringUtf8().substring(keyPrefix.length());
                    history.recordEnd(Long.parseLong(lease), System.nanoTime());
                }
            }
        }
    }

    /** Stops renewing, waits until all leases have expired, and fails if the history has a violation. */
    void verify() throws InterruptedException, ExecutionException {
        stopped.countDown();
        for (Future<?> holder : holders) {
            holder.get();
        }
        try (ApiClient api = new ApiClient(cluster.endpoint(cluster.running().getFirst()))) {
            Await.until(
                    "the expiry of all leases",
                    EXPIRY_TIMEOUT,
                    () -> api.lease().leaseLeases(LeaseLeasesRequest.getDefaultInstance()).getLeasesList().stream()
                            .noneMatch(lease -> granted.contains(lease.getID())));
        }
        closed = true;
        for (Future<?> observer : observers) {
            observer.get();
        }
        assertThat(history.violations()).as("lease and lock violations").isEmpty();
    }

    /** Returns the number of checked events, for logging. */
    String summary() {
        return history.expirations() + " expirations, " + history.acquisitions() + " lock holders";
    }

    @Override
    public void close() {
        stopped.countDown();
        closed = true;
        threads.shutdownNow();
        threads.close();
    }
}
