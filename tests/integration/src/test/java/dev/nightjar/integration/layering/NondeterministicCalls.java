/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.layering;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaCall;
import com.tngtech.archunit.core.domain.JavaConstructorCall;
import com.tngtech.archunit.core.domain.JavaMethodCall;
import java.util.Map;
import java.util.Set;

/** Matches calls that read the clock, a random source or the environment, or that create threads. */
final class NondeterministicCalls {
    private static final Map<String, Set<String>> METHODS = Map.ofEntries(
            Map.entry("java.lang.System", Set.of("currentTimeMillis", "nanoTime", "getenv", "getProperty", "exit")),
            Map.entry("java.lang.Thread", Set.of("start", "sleep", "ofVirtual", "ofPlatform", "startVirtualThread")),
            Map.entry("java.lang.Math", Set.of("random")),
            Map.entry("java.time.Instant", Set.of("now")),
            Map.entry("java.time.LocalDateTime", Set.of("now")),
            Map.entry("java.time.ZonedDateTime", Set.of("now")),
            Map.entry("java.time.Clock", Set.of("systemUTC", "systemDefaultZone", "system")),
            Map.entry("java.util.UUID", Set.of("randomUUID")),
            Map.entry("java.util.concurrent.ThreadLocalRandom", Set.of("current")),
            Map.entry(
                    "java.util.concurrent.Executors",
                    Set.of(
                            "newFixedThreadPool",
                            "newCachedThreadPool",
                            "newSingleThreadExecutor",
                            "newScheduledThreadPool",
                            "newSingleThreadScheduledExecutor",
                            "newWorkStealingPool",
                            "newVirtualThreadPerTaskExecutor",
                            "newThreadPerTaskExecutor")),
            Map.entry("java.util.concurrent.CompletableFuture", Set.of("runAsync", "supplyAsync", "delayedExecutor")),
            Map.entry("java.util.concurrent.ForkJoinPool", Set.of("commonPool")));

    private static final Set<String> CONSTRUCTORS = Set.of(
            "java.lang.Thread",
            "java.util.Random",
            "java.util.SplittableRandom",
            "java.security.SecureRandom",
            "java.util.Timer",
            "java.util.concurrent.ThreadPoolExecutor",
            "java.util.concurrent.ScheduledThreadPoolExecutor",
            "java.util.concurrent.ForkJoinPool");

    private NondeterministicCalls() {}

    static DescribedPredicate<JavaMethodCall> methodCall() {
        return DescribedPredicate.describe(
                "read the clock, randomness or the environment, or create threads",
                methodCall -> METHODS.getOrDefault(owner(methodCall), Set.of()).contains(methodCall.getName()));
    }

    static DescribedPredicate<JavaConstructorCall> constructorCall() {
        return DescribedPredicate.describe(
                "create threads or random generators", methodCall -> CONSTRUCTORS.contains(owner(methodCall)));
    }

    private static String owner(JavaCall<?> methodCall) {
        return methodCall.getTargetOwner().getName();
    }
}
