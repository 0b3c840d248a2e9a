/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * The cluster of a running test class, for the Spring Boot starter, whose callbacks have no JUnit context. Thread-safe.
 *
 * @param backend starts on first use; the same instance for all classes that share the cluster
 * @param beforeClose registers an action to run before the cluster is closed, which a shared cluster never is
 */
public record ClassCluster(ClusterSpec spec, LazyBackend backend, Consumer<Runnable> beforeClose) {
    private static final Map<Class<?>, Supplier<ClassCluster>> RUNNING = new ConcurrentHashMap<>();

    /** Makes the cluster of a class available until the returned action runs. */
    public static Runnable publish(Class<?> testClass, Supplier<ClassCluster> cluster) {
        RUNNING.put(testClass, cluster);
        return () -> RUNNING.remove(testClass, cluster);
    }

    /** Returns the cluster of a class, unless it is not running or has no {@code @NightjarTest}. */
    public static Optional<ClassCluster> of(Class<?> testClass) {
        return Optional.ofNullable(RUNNING.get(testClass)).map(Supplier::get);
    }
}
