/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.junit.internal.ClassCluster;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestExecutionListener;

/** Lets test classes share a Spring context only if they share a cluster, and closes the context before the cluster. */
final class TestContextCaching implements ContextCustomizerFactory, TestExecutionListener {
    /** Customizers are part of the key of Spring's context cache. */
    private record CacheKey(Object cluster) implements ContextCustomizer {
        @Override
        public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration config) {
            // This is too late for the configuration import, so TestClusterProperties sets the properties.
        }
    }

    @Override
    public @Nullable ContextCustomizer createContextCustomizer(
            Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
        Optional<ClassCluster> cluster = cluster(testClass);
        return cluster.isPresent() ? new CacheKey(cluster.get().backend()) : null;
    }

    @Override
    public void beforeTestClass(TestContext test) {
        Optional<ClassCluster> cluster = cluster(test.getTestClass());
        if (cluster.isPresent()) {
            cluster.get()
                    .beforeClose()
                    .accept(() -> test.markApplicationContextDirty(DirtiesContext.HierarchyMode.EXHAUSTIVE));
        }
    }

    private static Optional<ClassCluster> cluster(Class<?> testClass) {
        return TestClusterProperties.EXTENSION_PRESENT ? ClassCluster.of(testClass) : Optional.empty();
    }
}
