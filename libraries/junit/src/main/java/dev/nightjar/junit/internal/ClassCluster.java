/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * The cluster of a running test class, for the Spring Boot starter, whose callbacks have no JUnit context. Thread-safe.
 *
 * @param backend starts on first use; the same instance for all classes that share the cluster
 * @param beforeClose registers an action to run before the cluster is closed, which a shared cluster never is
 */
public record ClassCluster(ClusterSpec spec, LazyBackend backend, Consumer<Runnable> beforeClose) {
    private static final List<Map.Entry<Class<?>, Supplier<ClassCluster>>> RUNNING = new CopyOnWriteArrayList<>();

    /** Makes a cluster of a class available until the returned action runs. */
    public static Runnable publish(Class<?> testClass, Supplier<ClassCluster> cluster) {
        Map.Entry<Class<?>, Supplier<ClassCluster>> entry = Map.entry(testClass, cluster);
        RUNNING.add(entry);
        return () -> RUNNING.remove(entry);
    }

    /** Returns the clusters of a running class: that of its {@code @NightjarTest}, and those of static extensions. */
    public static List<ClassCluster> of(Class<?> testClass) {
        return RUNNING.stream()
                .filter(entry -> entry.getKey() == testClass)
                .map(entry -> entry.getValue().get())
                .toList();
    }
}
