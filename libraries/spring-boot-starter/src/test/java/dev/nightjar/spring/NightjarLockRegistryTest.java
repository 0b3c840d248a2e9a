/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.nightjar.UnavailableException;
import dev.nightjar.junit.NightjarCluster;
import dev.nightjar.junit.NightjarTest;
import dev.nightjar.recipes.Session;
import dev.nightjar.recipes.SessionSupplier;
import java.time.Duration;
import java.util.ConcurrentModificationException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import net.javacrumbs.shedlock.core.LockProvider;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.integration.leader.event.OnGrantedEvent;
import org.springframework.integration.leader.event.OnRevokedEvent;
import org.springframework.integration.support.leader.LockRegistryLeaderInitiator;
import org.springframework.integration.support.locks.LockRegistry;

@NightjarTest(resetBeforeEach = true)
@SuppressWarnings("LockNotBeforeTry") // the locks end with their sessions
@Tag("packaging")
class NightjarLockRegistryTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    @Test
    void lock_is_reentrant_and_excludes_other_threads(NightjarCluster cluster) {
        try (var context = Application.run(cluster)) {
            LockRegistry registry = context.getBean(LockRegistry.class);
            registry.obtain("a").lock();
            assertThat(registry.obtain("a").tryLock()).isTrue();
            registry.obtain("a").unlock();

            assertThat(CompletableFuture.supplyAsync(registry.obtain("a")::tryLock)
                            .join())
                    .isFalse();
            assertThatThrownBy(CompletableFuture.runAsync(registry.obtain("a")::unlock)::join)
                    .hasCauseInstanceOf(IllegalMonitorStateException.class);
            registry.obtain("a").unlock();
            assertThat(cluster.getPrefix("/locks/")).isEmpty();
            assertThat(context.getBean(LockProvider.class)).isInstanceOf(NightjarLockProvider.class);
        }
    }

    @Test
    void interrupts_have_the_effects_that_the_lock_interface_specifies(NightjarCluster cluster) {
        try (var context = Application.run(cluster)) {
            Lock lock = context.getBean(LockRegistry.class).obtain("a");

            Thread.currentThread().interrupt();
            boolean acquired = lock.tryLock();
            assertThat(Thread.interrupted()).isTrue();
            assertThat(acquired).isTrue();
            for (ThrowingCallable reentry :
                    List.<ThrowingCallable>of(lock::lockInterruptibly, () -> lock.tryLock(0, TimeUnit.SECONDS))) {
                Thread.currentThread().interrupt();
                Throwable thrown = catchThrowable(reentry);
                assertThat(Thread.interrupted()).isFalse();
                assertThat(thrown).isInstanceOf(InterruptedException.class);
            }
            Thread.currentThread().interrupt();
            lock.unlock();
            lock.lock();
            lock.unlock();
            assertThat(Thread.interrupted()).isTrue();
            assertThat(cluster.getPrefix("/locks/")).isEmpty();
        }
    }

    @Test
    void outage_ends_the_lock_of_its_holder_and_not_the_wait_of_the_next(NightjarCluster cluster) {
        try (var context = Application.run(cluster, "--nightjar.locks.ttl=3s", "--nightjar.request-timeout=30s")) {
            Lock lock = context.getBean(LockRegistry.class).obtain("a");
            lock.lock();
            Session session = context.getBean(SessionSupplier.class).get();
            CompletableFuture<Void> waiter = CompletableFuture.runAsync(lock::lock);

            cluster.stop();
            Application.eventually().until(() -> !session.isValid());
            long start = System.nanoTime();
            assertThatThrownBy(context.getBean(LockRegistry.class).obtain("b")::tryLock)
                    .isInstanceOf(UnavailableException.class);
            assertThat(Duration.ofNanos(System.nanoTime() - start)).isLessThan(Duration.ofSeconds(20));
            cluster.start();

            assertThat(waiter).succeedsWithin(TIMEOUT);
            assertThatThrownBy(lock::tryLock).isInstanceOf(ConcurrentModificationException.class);
            assertThatThrownBy(lock::unlock).isInstanceOf(ConcurrentModificationException.class);
        }
    }

    @Test
    void leader_initiator_steps_down_when_its_lock_is_lost_and_leads_again(NightjarCluster cluster) {
        try (var context = Application.run(cluster)) {
            var initiator = new LockRegistryLeaderInitiator(context.getBean(LockRegistry.class));
            List<Object> events = new CopyOnWriteArrayList<>();
            initiator.setApplicationEventPublisher(event -> events.add(event.getClass()));
            initiator.start();
            try {
                Application.eventually().until(() -> events.size() == 1);
                cluster.expireLeaseOf(cluster.getPrefix("/locks/").firstKey());

                Application.eventually().until(() -> events.size() == 3);
                assertThat(events).containsExactly(OnGrantedEvent.class, OnRevokedEvent.class, OnGrantedEvent.class);
            } finally {
                initiator.stop();
            }
        }
    }
}
