/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.client.NightjarClient;
import dev.nightjar.junit.NightjarCluster;
import dev.nightjar.junit.NightjarTest;
import java.time.Duration;
import java.time.Instant;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.test.support.AbstractExtensibleLockProviderIntegrationTest;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** ShedLock's own tests for a provider, and outages. */
@NightjarTest
@Tag("packaging")
class NightjarLockProviderTest extends AbstractExtensibleLockProviderIntegrationTest {
    private final NightjarCluster cluster;
    private final NightjarClient client;

    NightjarLockProviderTest(NightjarCluster cluster) {
        this.cluster = cluster;
        client = NightjarClient.connect(cluster.connectString());
        var _ = client.store().withTimeout(Duration.ofMinutes(1)).leaseIds(); // some tests leave no time to connect
    }

    @AfterEach
    void close() {
        client.close();
    }

    @Override
    protected ExtensibleLockProvider getLockProvider() {
        return new NightjarLockProvider(client.store(), "locks/");
    }

    @Override
    protected void assertUnlocked(String name) {
        Application.eventually()
                .atMost(Duration.ofSeconds(1))
                .until(() -> cluster.get("locks/" + name).isEmpty());
    }

    @Override
    protected void assertLocked(String name) {
        assertThat(cluster.get("locks/" + name)).isPresent();
    }

    /** The original leaves 50 ms for the revocation of the lease. */
    @Test
    @Override
    public void shouldTimeout() throws InterruptedException {
        doTestTimeout(Duration.ofMillis(600));
    }

    @Test
    void lock_whose_time_has_passed_is_not_granted_and_an_interrupt_does_not_prevent_an_unlock() {
        var late =
                new LockConfiguration(Instant.now().minusSeconds(6), LOCK_NAME1, Duration.ofSeconds(5), Duration.ZERO);
        assertThat(getLockProvider().lock(late)).isEmpty();

        SimpleLock lock = getLockProvider().lock(lockConfig("other")).orElseThrow();
        Thread.currentThread().interrupt();
        lock.unlock();
        assertThat(Thread.interrupted()).isTrue();
        assertUnlocked("other");
    }

    @Test
    void lock_outlasts_an_outage_and_one_that_is_lost_is_neither_extended_nor_taken_from_its_new_owner() {
        SimpleLock first = getLockProvider().lock(lockConfig(LOCK_NAME1)).orElseThrow();
        cluster.restart();
        assertThat(getLockProvider().lock(lockConfig(LOCK_NAME1))).isEmpty();

        cluster.expireLeaseOf("locks/" + LOCK_NAME1);
        SimpleLock second = getLockProvider().lock(lockConfig(LOCK_NAME1)).orElseThrow();
        assertThat(first.extend(Duration.ofMinutes(1), Duration.ZERO)).isEmpty();

        cluster.expireLeaseOf("locks/" + LOCK_NAME1);
        assertThat(getLockProvider().lock(lockConfig(LOCK_NAME1))).isPresent();
        second.unlock();
        assertLocked(LOCK_NAME1);
    }

    @Test
    void lock_ends_on_time_although_its_lease_was_extended() {
        Duration time = Duration.ofSeconds(3);
        Instant start = Instant.now();
        try (var crashed = NightjarClient.connect(cluster.connectString())) {
            assertThat(new NightjarLockProvider(crashed.store(), "locks/")
                            .lock(new LockConfiguration(start, "late", time, Duration.ZERO)))
                    .isPresent();
        }
        long lease = client.store().get("locks/late").orElseThrow().leaseId();

        Application.eventually().atMost(Duration.ofSeconds(15)).until(() -> {
            var _ = client.store().renewLease(lease); // as a restart of the store does
            return getLockProvider().lock(lockConfig("late")).isPresent();
        });

        assertThat(Instant.now()).isAfterOrEqualTo(start.plus(time).minusMillis(1));
        assertThat(getLockProvider().lock(lockConfig("late"))).isEmpty();
    }
}
