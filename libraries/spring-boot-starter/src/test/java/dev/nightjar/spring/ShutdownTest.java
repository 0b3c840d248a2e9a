/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.junit.NightjarCluster;
import dev.nightjar.junit.NightjarTest;
import dev.nightjar.recipes.Leadership;
import dev.nightjar.recipes.Lock;
import dev.nightjar.recipes.Ownership;
import dev.nightjar.recipes.SessionSupplier;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ApplicationListener;
import org.springframework.context.PayloadApplicationEvent;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

/** Work that a bean waits for while it is destroyed keeps its leadership, its locks and the client. */
@NightjarTest(resetBeforeEach = true)
@Tag("packaging")
class ShutdownTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    /** Created before the starter's beans and independent of them, so Spring would destroy these last. */
    static class Schedulers {
        @Bean
        ThreadPoolTaskScheduler scheduler() {
            var scheduler = new ThreadPoolTaskScheduler();
            scheduler.setWaitForTasksToCompleteOnShutdown(true); // spring.task.scheduling.shutdown.await-termination
            scheduler.setAwaitTerminationMillis(TIMEOUT.toMillis());
            return scheduler;
        }

        @Bean(destroyMethod = "close")
        ExecutorService executor() {
            return Executors.newSingleThreadExecutor();
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void leader_resigns_after_its_scheduler_has_waited_for_the_job(
            boolean embedded, NightjarCluster cluster, @TempDir Path data) {
        List<Object> revoked = new CopyOnWriteArrayList<>();
        var context = (embedded
                        ? new SpringApplicationBuilder(Application.class)
                                .properties("nightjar.embedded.data-directory=" + data)
                        : Application.builder(cluster))
                .sources(Schedulers.class)
                .run("--nightjar.election.name=jobs");
        context.addApplicationListener((ApplicationListener<?>) event -> {
            if (event instanceof PayloadApplicationEvent<?> it && it.getPayload() instanceof LeaderRevokedEvent) {
                revoked.add(it.getPayload());
            }
        });
        ElectionCandidate candidate = context.getBean(ElectionCandidate.class);
        Application.eventually().until(() -> candidate.leadership().isPresent());
        Leadership term = candidate.leadership().orElseThrow();
        Store store = context.getBean(Store.class);
        var scheduler = context.getBean("scheduler", ThreadPoolTaskScheduler.class);
        Future<Boolean> job = scheduler.submit(() -> {
            Application.eventually().until(scheduler.getScheduledExecutor()::isShutdown);
            return candidate.leadership().isEmpty() && passes(store, term);
        });

        context.close();

        assertThat(job).succeedsWithin(TIMEOUT).isEqualTo(true);
        assertThat(revoked).containsExactly(new LeaderRevokedEvent(term.token()));
        assertThat(cluster.getPrefix("jobs/")).isEmpty();
    }

    @Test
    void job_that_an_executor_waits_for_keeps_its_locks_and_can_release_them(NightjarCluster cluster)
            throws InterruptedException {
        var context = Application.builder(cluster).sources(Schedulers.class).run();
        SimpleLock shedLock = context.getBean(LockProvider.class)
                .lock(new LockConfiguration(Instant.now(), "job", Duration.ofMinutes(10), Duration.ZERO))
                .orElseThrow();
        Ownership held = new Lock(context.getBean(SessionSupplier.class).get(), "/locks/other").lock();
        Store store = context.getBean(Store.class);
        ExecutorService executor = context.getBean("executor", ExecutorService.class);
        var job = CompletableFuture.supplyAsync(
                () -> {
                    Application.eventually().until(executor::isShutdown);
                    shedLock.unlock();
                    return passes(store, held);
                },
                executor);

        context.close();

        assertThat(job).isCompletedWithValue(true);
        assertThat(cluster.getPrefix("/locks/")).isEmpty();
    }

    @Test
    void listener_that_hangs_does_not_keep_the_leadership(NightjarCluster cluster) {
        CompletableFuture<Boolean> unblock = new CompletableFuture<>();
        var context = Application.run(cluster, "--nightjar.election.name=jobs");
        context.addApplicationListener(event -> {
            if (event instanceof PayloadApplicationEvent<?> it && it.getPayload() instanceof LeaderRevokedEvent) {
                var _ = unblock.join();
            }
        });
        Application.eventually()
                .until(() ->
                        context.getBean(ElectionCandidate.class).leadership().isPresent());

        try {
            assertThat(CompletableFuture.runAsync(context::close)).succeedsWithin(TIMEOUT.dividedBy(2));
        } finally {
            unblock.complete(true);
        }

        assertThat(cluster.getPrefix("jobs/")).isEmpty();
    }

    private static boolean passes(Store store, Ownership held) {
        return store.txn(Op.when(held.guard()).then(Op.put("result", ""))).succeeded();
    }
}
