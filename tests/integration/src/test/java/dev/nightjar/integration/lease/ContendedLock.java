/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.lease;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Futures;
import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.KeepAliveCall;
import dev.nightjar.proto.v3lockpb.LockRequest;
import dev.nightjar.proto.v3lockpb.LockResponse;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.MetadataUtils;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** A lock whose holder renews its lease through one member while a second client waits for it. */
final class ContendedLock implements AutoCloseable {
    private static final long RENEWALS_PER_TTL = 3;
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    private final ApiClient holder;
    private final long ttlSeconds;
    private final long lease;
    private final Future<?> renewals;
    private final Future<Long> contenderAcquiredNanos;

    /** The send time of the last acknowledged grant or renewal. */
    private volatile long sentNanos;

    ContendedLock(String name, long ttlSeconds, ApiClient holder, ApiClient contender) {
        Metadata requireLeader = new Metadata(); // as clientv3 does on its keep-alive stream
        requireLeader.put(Metadata.Key.of("hasleader", Metadata.ASCII_STRING_MARSHALLER), "true");
        this.holder = holder.withInterceptor(MetadataUtils.newAttachHeadersInterceptor(requireLeader));
        this.ttlSeconds = ttlSeconds;
        long contenderLease = contender.grant(600);
        sentNanos = System.nanoTime();
        lease = holder.grant(ttlSeconds);
        renewals = timer.scheduleWithFixedDelay(
                this::renew, 0, 1000 * ttlSeconds / RENEWALS_PER_TTL, TimeUnit.MILLISECONDS);
        LockResponse _ = Futures.getUnchecked(holder.asyncLock().lock(request(name, lease)));
        contenderAcquiredNanos = Futures.transform(
                contender.asyncLock().lock(request(name, contenderLease)), _ -> System.nanoTime(), Runnable::run);
    }

    private static LockRequest request(String name, long lease) {
        return LockRequest.newBuilder()
                .setName(ByteString.copyFromUtf8(name))
                .setLease(lease)
                .build();
    }

    private void renew() {
        long now = System.nanoTime();
        try (KeepAliveCall call = KeepAliveCall.open(holder)) {
            if (call.renew(lease) > 0) {
                sentNanos = now;
            }
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != Status.Code.UNAVAILABLE) { // clients retry UNAVAILABLE
                throw e;
            }
        }
    }

    /** Waits for the given time and fails if the contender acquires the lock in the meantime. */
    void assertHeldFor(Duration duration) {
        assertThat(contenderAcquiredNanos).failsWithin(duration).withThrowableOfType(TimeoutException.class);
        assertThat(renewals).isNotDone();
    }

    /** Fails unless a renewal that was sent within the last TTL has been acknowledged. */
    void assertRenewalsAreAcknowledged() {
        assertThat(Duration.ofNanos(System.nanoTime() - sentNanos)).isLessThan(Duration.ofSeconds(ttlSeconds));
    }

    /**
     * Stops renewing and asserts that the contender acquires the lock, at least one TTL after the last acknowledged
     * renewal.
     */
    void assertExpiresAfterItsTtl() throws ExecutionException, InterruptedException, TimeoutException {
        timer.close();
        long acquiredNanos = contenderAcquiredNanos.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        assertThat(Duration.ofNanos(acquiredNanos - sentNanos)).isGreaterThanOrEqualTo(Duration.ofSeconds(ttlSeconds));
    }

    @Override
    public void close() {
        timer.shutdownNow();
        contenderAcquiredNanos.cancel(true);
    }
}
