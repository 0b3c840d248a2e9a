/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.Compare;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.Op;
import dev.nightjar.OutcomeUnknownException;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.Utils;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A ShedLock provider, for version 6 or 7. Thread-safe.
 *
 * <p>ShedLock's locks last for a given time, even if their process ends, so they have no session and are not lost during
 * an outage. A lock is the key {@code prefix + name}, with the value {@code HOST until TIME}. It is free after that time, so
 * the clocks of the instances have to agree, as for ShedLock's other providers. A lease removes the key, but does not define
 * the end of the lock, because a restart of the store extends leases.
 */
public final class NightjarLockProvider implements ExtensibleLockProvider {
    private static final Logger LOG = LoggerFactory.getLogger(NightjarLockProvider.class);

    /** ShedLock expects even a lock of a few milliseconds to be granted. */
    private static final long GRACE_MILLIS = 1000;

    private final Store store;

    /** Creates a provider. Sends no request. */
    public NightjarLockProvider(Store store, String prefix) {
        this.store = store.withNamespace(prefix);
    }

    /** Throws {@link UnavailableException} if the store cannot be reached, in which case the task does not run. */
    @Override
    public Optional<SimpleLock> lock(LockConfiguration configuration) {
        Optional<KeyValue> existing = store.get(configuration.getName());
        if (existing.isPresent() && !hasExpired(existing.get())) {
            return Optional.empty();
        }
        // Also holds if the expired key is deleted in the meantime.
        Compare noNewOwner = Compare.number(
                KeyRange.of(configuration.getName()),
                Compare.Field.MOD_REVISION,
                Compare.Relation.LESS,
                existing.map(KeyValue::modRevision).orElse(0L) + 1);
        long lease = grant(configuration.getLockAtMostUntil());
        try {
            return tryWrite(configuration, configuration.getLockAtMostUntil(), lease, noNewOwner);
        } catch (RuntimeException e) {
            revoke(lease); // the key may have been written
            throw e;
        }
    }

    /** A value without a time lasts as long as its key. */
    private static boolean hasExpired(KeyValue lock) {
        String value = lock.value().toString();
        try {
            return !Instant.parse(value.substring(value.lastIndexOf(' ') + 1)).isAfter(ClockProvider.now());
        } catch (DateTimeParseException e) {
            return false;
        }
    }

    private long grant(Instant until) {
        return store.grantLease(Duration.ofMillis(Math.max(1, millisUntil(until))))
                .id();
    }

    private static long millisUntil(Instant time) {
        return Duration.between(ClockProvider.now(), time).toMillis();
    }

    /** Writes the key with a new lease if a condition holds. Fails if the lock has long expired by then. */
    private Optional<SimpleLock> tryWrite(
            LockConfiguration configuration, Instant until, long lease, Compare condition) {
        Op.Txn write = Op.when(condition)
                .then(Op.put(configuration.getName(), Utils.getHostname() + " until " + until)
                        .withLease(lease));
        boolean written;
        try {
            written = store.txn(write).succeeded();
        } catch (OutcomeUnknownException e) { // it is applied at most once
            written = store.txn(write).succeeded()
                    || store.get(configuration.getName())
                            .filter(entry -> entry.leaseId() == lease)
                            .isPresent();
        }
        if (written && millisUntil(until) > -GRACE_MILLIS) {
            return Optional.of(new Held(configuration, lease, until));
        }
        revoke(lease);
        return Optional.empty();
    }

    /** Does not wait. If it fails, the lease expires. */
    private void revoke(long lease) {
        var unused = store.async().revokeLease(lease);
    }

    private final class Held extends AbstractSimpleLock {
        private final long lease;

        /** Leases count whole seconds, and the server has a minimum. */
        private final CompletableFuture<Boolean> expiry = new CompletableFuture<>();

        Held(LockConfiguration configuration, long lease, Instant until) {
            super(configuration);
            this.lease = lease;
            var unused = expiry.completeOnTimeout(true, millisUntil(until) + 1, TimeUnit.MILLISECONDS)
                    .thenRun(() -> revoke(lease));
        }

        @Override
        protected void doUnlock() {
            boolean interrupted = Thread.interrupted(); // as at shutdown; no request would be sent
            try {
                Instant until = lockConfiguration.getLockAtLeastUntil();
                if (millisUntil(until) > 0) {
                    var unused = replace(lockConfiguration, until);
                } else {
                    delete();
                }
            } finally {
                if (interrupted) {
                    Thread.currentThread().interrupt();
                }
            }
        }

        private void delete() {
            try {
                if (!store.txn(Op.when(isOwner()).then(Op.delete(lockConfiguration.getName())))
                        .succeeded()) {
                    LOG.warn("the lock {} was lost before it was unlocked", lockConfiguration.getName());
                }
            } finally {
                expiry.complete(true);
            }
        }

        @Override
        protected Optional<SimpleLock> doExtend(LockConfiguration extended) {
            boolean expired = millisUntil(lockConfiguration.getLockAtMostUntil()) < 0;
            return expired ? Optional.empty() : replace(extended, extended.getLockAtMostUntil());
        }

        private Optional<SimpleLock> replace(LockConfiguration configuration, Instant until) {
            Optional<SimpleLock> next = tryWrite(configuration, until, grant(until), isOwner());
            if (next.isEmpty()) {
                LOG.warn("the lock {} was lost", lockConfiguration.getName());
            }
            expiry.complete(true);
            return next;
        }

        private Compare isOwner() {
            return Compare.number(
                    KeyRange.of(lockConfiguration.getName()), Compare.Field.LEASE_ID, Compare.Relation.EQUAL, lease);
        }
    }
}
