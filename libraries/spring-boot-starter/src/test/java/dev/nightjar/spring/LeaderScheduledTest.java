/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.junit.NightjarCluster;
import dev.nightjar.junit.NightjarTest;
import dev.nightjar.recipes.Leadership;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.EventListener;

@NightjarTest(resetBeforeEach = true)
@Tag("packaging")
class LeaderScheduledTest {
    static final class Jobs {
        final List<Leadership> terms = new CopyOnWriteArrayList<>();
        final AtomicInteger interrupts = new AtomicInteger();
        final AtomicInteger revocations = new AtomicInteger();
        final AtomicInteger failures = new AtomicInteger();
        volatile CompletableFuture<Boolean> mayReturn = CompletableFuture.completedFuture(true);

        @LeaderScheduled(fixedDelay = "${delay:10ms}", cron = "${cron:}")
        @SuppressWarnings("UnusedMethod") // a job may be private
        private void runUntilInterrupted(Leadership term) {
            terms.add(term);
            try {
                new CountDownLatch(1).await();
            } catch (InterruptedException e) {
                interrupts.incrementAndGet();
                var _ = mayReturn.join();
            }
        }

        @EventListener
        void count(LeaderRevokedEvent event) {
            revocations.incrementAndGet();
        }

        @LeaderScheduled(cron = "* * * * * *", zone = "UTC")
        void fail() {
            throw new IllegalStateException("expected by the test: " + failures.incrementAndGet());
        }
    }

    private static ConfigurableApplicationContext run(NightjarCluster cluster, String... arguments) {
        return Application.builder(cluster)
                .sources(Jobs.class)
                .properties("nightjar.election.name=jobs")
                .run(arguments);
    }

    @Test
    void job_moves_with_readiness_loss_and_shutdown_and_never_runs_twice(NightjarCluster cluster) {
        try (var first = run(cluster)) {
            Jobs one = first.getBean(Jobs.class);
            Application.eventually().until(() -> one.terms.size() == 1 && one.failures.get() > 1);
            var second = run(cluster);
            try (second) {
                Jobs two = second.getBean(Jobs.class);
                Application.eventually().until(() -> cluster.getPrefix("jobs/").size() == 2);

                one.mayReturn = new CompletableFuture<>();
                AvailabilityChangeEvent.publish(first, ReadinessState.REFUSING_TRAFFIC);
                Application.eventually().until(() -> one.interrupts.get() == 1 && one.revocations.get() == 1);
                assertThat(cluster.get(one.terms.getFirst().key().toString())).isPresent();
                assertThat(two.terms).isEmpty();
                assertThat(two.failures).hasValue(0);
                one.mayReturn.complete(true);
                Application.eventually().until(() -> two.terms.size() == 1);
                assertThat(cluster.getPrefix("jobs/")).hasSize(1);

                cluster.expireLeaseOf(two.terms.getFirst().key().toString());
                Application.eventually().until(() -> two.terms.size() == 2);
                assertThat(two.interrupts).hasValue(1);

                AvailabilityChangeEvent.publish(first, ReadinessState.ACCEPTING_TRAFFIC);
                second.close();
                assertThat(two.interrupts).hasValue(2);
                Application.eventually().until(() -> one.terms.size() == 2);
            }
        }
    }

    @ParameterizedTest
    @CsvSource({
        "--delay=soon, Jobs.runUntilInterrupted: 'soon' is not a valid duration",
        "--cron=@daily, set exactly one of",
        "--nightjar.election.name=false, set nightjar.election.name"
    })
    void mistake_fails_the_start(String argument, String message, NightjarCluster cluster) {
        assertThatThrownBy(() -> run(cluster, argument).close()).hasMessageContaining(message);
    }
}
