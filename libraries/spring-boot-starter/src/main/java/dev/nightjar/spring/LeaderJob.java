/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.recipes.Leadership;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.time.Duration;
import java.time.ZoneId;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.support.AopUtils;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.support.CronTrigger;
import org.springframework.scheduling.support.PeriodicTrigger;
import org.springframework.util.ReflectionUtils;

/** A method with {@link LeaderScheduled}. */
record LeaderJob(Supplier<Object> bean, Method method, Trigger trigger) {
    private static final Logger LOG = LoggerFactory.getLogger(LeaderJob.class);

    /**
     * Returns the job, unless it is turned off.
     *
     * @throws IllegalStateException if the method or its schedule is invalid
     */
    static Optional<LeaderJob> of(
            Supplier<Object> bean, Method method, LeaderScheduled schedule, UnaryOperator<String> placeholders) {
        try {
            if (method.getParameterCount() > 0
                    && !List.of(method.getParameterTypes()).equals(List.of(Leadership.class))) {
                throw new IllegalArgumentException("it may take no parameter other than a Leadership");
            }
            if (AnnotatedElementUtils.hasAnnotation(method, Scheduled.class)) {
                throw new IllegalArgumentException("remove @Scheduled, which would run it on every instance");
            }
            return trigger(schedule, placeholders).map(trigger -> new LeaderJob(bean, method, trigger));
        } catch (RuntimeException e) {
            throw new IllegalStateException(
                    "invalid @LeaderScheduled method " + name(method) + ": " + e.getMessage(), e);
        }
    }

    private static Optional<Trigger> trigger(LeaderScheduled schedule, UnaryOperator<String> placeholders) {
        String cron = placeholders.apply(schedule.cron());
        String delay = placeholders.apply(schedule.fixedDelay());
        String rate = placeholders.apply(schedule.fixedRate());
        String initial = placeholders.apply(schedule.initialDelay());
        if (Stream.of(cron, delay, rate).filter(text -> !text.isEmpty()).count() != 1) {
            throw new IllegalArgumentException("set exactly one of cron, fixedDelay and fixedRate");
        }
        if (cron.isEmpty()) {
            Duration period = DurationStyle.detectAndParse(rate.isEmpty() ? delay : rate);
            if (period.compareTo(Duration.ZERO) <= 0) {
                throw new IllegalArgumentException("the period is not positive: " + period);
            }
            var periodic = new PeriodicTrigger(period);
            periodic.setFixedRate(!rate.isEmpty());
            periodic.setInitialDelay(initial.isEmpty() ? Duration.ZERO : DurationStyle.detectAndParse(initial));
            return Optional.of(periodic);
        }
        if (!initial.isEmpty()) {
            throw new IllegalArgumentException("initialDelay does not apply to cron");
        }
        String zone = placeholders.apply(schedule.zone());
        return cron.equals(Scheduled.CRON_DISABLED)
                ? Optional.empty()
                : Optional.of(new CronTrigger(cron, zone.isEmpty() ? ZoneId.systemDefault() : ZoneId.of(zone)));
    }

    private static String name(Method method) {
        return method.getDeclaringClass().getName() + "." + method.getName();
    }

    /** Calls the method through the bean's proxy, if it has one. */
    void run(Leadership term) {
        try {
            Object target = bean.get();
            Method invocable = AopUtils.selectInvocableMethod(method, target.getClass());
            ReflectionUtils.makeAccessible(invocable);
            invocable.invoke(target, method.getParameterCount() == 0 ? new Object[0] : new Object[] {term});
        } catch (ReflectiveOperationException | RuntimeException e) {
            Throwable failure = e instanceof InvocationTargetException ? e.getCause() : e;
            if (failure instanceof InterruptedException) {
                LOG.info("the job {} was interrupted", name(method));
            } else {
                LOG.error("the job {} failed", name(method), failure);
            }
        }
    }
}
