/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.recipes.Leadership;
import java.lang.reflect.Method;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.framework.autoproxy.AutoProxyUtils;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.EventListener;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.Order;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

/** Schedules the {@link LeaderScheduled} methods during each term, and ties the candidacy to readiness. Thread-safe. */
final class LeaderJobs implements SmartInitializingSingleton, DisposableBean {
    private static final Logger LOG = LoggerFactory.getLogger(LeaderJobs.class);

    /** A shutdown also begins with a loss of readiness, but must not end in an early resignation. */
    private static final Duration UNREADY_DELAY = Duration.ofSeconds(1);

    private final ConfigurableApplicationContext context;
    private final ThreadPoolTaskScheduler scheduler = new ThreadPoolTaskScheduler();
    private final Object candidacyLock = new Object();

    /** Null if there are no jobs. */
    private volatile @Nullable ElectionCandidate candidate;

    private volatile List<LeaderJob> jobs = List.of();
    private volatile List<Future<?>> scheduled = List.of();
    private volatile boolean ready;

    LeaderJobs(ConfigurableApplicationContext context) {
        this.context = context;
    }

    @Override
    public void afterSingletonsInstantiated() {
        jobs = findJobs(context.getBeanFactory());
        if (jobs.isEmpty()) {
            return;
        }
        ElectionCandidate found =
                context.getBeanProvider(ElectionCandidate.class).getIfAvailable();
        if (found == null) {
            throw new IllegalStateException(
                    "@LeaderScheduled needs an election: set nightjar.election.name, for example to elections/"
                            + context.getEnvironment().getProperty("spring.application.name", "my-service"));
        }
        found.setEligible(false);
        scheduler.setPoolSize(jobs.size() + 1); // one follows the readiness
        scheduler.setThreadNamePrefix("nightjar-leader-job-");
        scheduler.setRemoveOnCancelPolicy(true);
        scheduler.initialize();
        candidate = found;
    }

    private List<LeaderJob> findJobs(ConfigurableListableBeanFactory beans) {
        List<LeaderJob> found = new ArrayList<>();
        for (String name : beans.getBeanNamesForType(Object.class)) {
            Class<?> type =
                    ScopedProxyUtils.isScopedTarget(name) ? null : AutoProxyUtils.determineTargetClass(beans, name);
            if (type != null) {
                annotatedMethods(type)
                        .forEach((method, schedule) -> LeaderJob.of(
                                        () -> beans.getBean(name),
                                        method,
                                        schedule,
                                        context.getEnvironment()::resolveRequiredPlaceholders)
                                .ifPresent(found::add));
            }
        }
        return List.copyOf(found);
    }

    private static Map<Method, LeaderScheduled> annotatedMethods(Class<?> type) {
        if (type.getName().startsWith("org.springframework.")) {
            return Map.of();
        }
        try {
            return MethodIntrospector.selectMethods(type, (MethodIntrospector.MetadataLookup<LeaderScheduled>)
                    method -> AnnotatedElementUtils.findMergedAnnotation(method, LeaderScheduled.class));
        } catch (IllegalStateException | LinkageError e) { // as for @EventListener
            LOG.debug("skipping {}, whose methods refer to a missing class", type.getName(), e);
            return Map.of();
        }
    }

    @EventListener
    void onReadiness(AvailabilityChangeEvent<ReadinessState> event) {
        ready = event.getState() == ReadinessState.ACCEPTING_TRAFFIC;
        ElectionCandidate current = candidate;
        if (current != null && !context.isClosed()) {
            var unused = scheduler.schedule(
                    () -> updateCandidacy(current), Instant.now().plus(ready ? Duration.ZERO : UNREADY_DELAY));
        }
    }

    private void updateCandidacy(ElectionCandidate current) {
        synchronized (candidacyLock) {
            if (!context.isClosed()) {
                current.setEligible(ready);
            }
        }
    }

    /** Comes first, because another listener may block for the whole term. */
    @EventListener
    @Order(Ordered.HIGHEST_PRECEDENCE)
    void onElected(LeaderElectedEvent event) {
        ElectionCandidate current = candidate;
        Leadership term = event.leadership();
        if (current == null || current.leadership().filter(term::equals).isEmpty()) {
            return; // the event may be from a child context
        }
        scheduled.forEach(earlier -> earlier.cancel(false));
        scheduled = jobs.stream()
                .<Future<?>>mapMulti((job, futures) -> Optional.ofNullable(scheduler.schedule(
                                () -> {
                                    if (ready) {
                                        current.runDuring(term, () -> job.run(term));
                                    }
                                },
                                job.trigger()))
                        .ifPresent(futures))
                .toList();
    }

    @Override
    public void destroy() {
        scheduler.shutdown();
    }
}
