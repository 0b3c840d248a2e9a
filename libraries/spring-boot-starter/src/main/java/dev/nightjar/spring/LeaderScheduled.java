/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.recipes.Leadership;
import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs a method of a bean on a schedule, on the leader of {@code nightjar.election.name} only. Set one of {@link #cron},
 * {@link #fixedDelay} and {@link #fixedRate}. It needs no {@code @EnableScheduling}, and each job has its own thread.
 *
 * <p>The method takes no parameter, or the {@link Leadership} with which to fence its writes. An exception is logged, and the
 * schedule continues. When the term ends, the method is interrupted, and the instance resigns only after it has returned.
 * A shutdown waits twenty seconds for that, and then leaves the term to expire.
 *
 * <p>A job starts only while the application is ready to accept traffic. An application with such jobs is a candidate only
 * while it is ready, and resigns after a second of not being ready.
 *
 * <p>The schedule starts again in each term. A time at which there is no leader is skipped. Attributes may contain
 * placeholders, and durations are written as in Spring Boot's properties, such as {@code 10s}.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
public @interface LeaderScheduled {
    /** Returns a cron expression in Spring's format, with seconds; {@code -} turns the job off. */
    String cron() default "";

    /** Returns the time zone of {@link #cron}; by default that of the JVM. */
    String zone() default "";

    /** Returns the time from the end of a run to the start of the next. */
    String fixedDelay() default "";

    /** Returns the time between the starts of two runs. Runs never overlap. */
    String fixedRate() default "";

    /** Returns the time from the start of a term to the first run with {@link #fixedDelay} or {@link #fixedRate}. */
    String initialDelay() default "";
}
