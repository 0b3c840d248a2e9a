/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.junit.internal.ClassCluster;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestExecutionListener;

/**
 * Lets test classes share a Spring context only if they share a cluster, and closes the context before the cluster. Fails
 * a context that would not use the cluster of its test.
 */
final class TestContextCaching implements ContextCustomizerFactory, TestExecutionListener {
    /** Customizers are part of the key of Spring's context cache. */
    private record Customizer(TestCluster cluster) implements ContextCustomizer {
        @Override
        public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration config) {
            // Covers a context without a SpringApplication. With a SpringApplication, the configuration import has
            // already run, so the properties are added earlier.
            TestClusterProperties.Source.add(cluster, context.getEnvironment());
            if (cluster instanceof TestCluster.Wired wired) {
                context.addApplicationListener(
                        new TestClusterResets(context, wired.cluster().backend()));
            } else if (cluster instanceof TestCluster.Unwired unwired) {
                // Runs after the dynamic properties are added, and before beans are created.
                context.addBeanFactoryPostProcessor(beans -> {
                    if (beans.getBeanNamesForType(NightjarProperties.class, true, false).length > 0) {
                        unwired.requireEndpoints(context.getEnvironment());
                    }
                });
            }
        }

        private Object key() {
            return cluster instanceof TestCluster.Wired wired ? wired.cluster().backend() : cluster;
        }

        @Override
        public boolean equals(@Nullable Object other) {
            return other instanceof Customizer that && key().equals(that.key());
        }

        @Override
        public int hashCode() {
            return key().hashCode();
        }
    }

    @Override
    public @Nullable ContextCustomizer createContextCustomizer(
            Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
        return TestClusterProperties.EXTENSION_PRESENT
                ? TestCluster.of(testClass).map(Customizer::new).orElse(null)
                : null;
    }

    @Override
    public void prepareTestInstance(TestContext test) {
        if (TestClusterProperties.EXTENSION_PRESENT) {
            TestCluster.checkInstance(test.getTestInstance());
        }
    }

    @Override
    public void beforeTestClass(TestContext test) {
        if (TestClusterProperties.EXTENSION_PRESENT) {
            for (ClassCluster cluster : ClassCluster.of(test.getTestClass())) {
                cluster.beforeClose()
                        .accept(() -> test.markApplicationContextDirty(DirtiesContext.HierarchyMode.EXHAUSTIVE));
            }
        }
    }
}
