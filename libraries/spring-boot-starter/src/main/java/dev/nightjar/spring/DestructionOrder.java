/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.Nightjar;
import dev.nightjar.Store;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.recipes.SessionSupplier;
import java.util.List;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.DefaultSingletonBeanRegistry;

/**
 * Has the leadership, the session and the connection end after all other beans.
 *
 * <p>A scheduler or executor waits for its tasks while it is destroyed, and Spring cannot know that those tasks use the store.
 * It destroys independent beans in the reverse order in which they were first registered for destruction. So these names are
 * registered before any bean is created, and Spring later replaces the placeholders with the real callbacks.
 */
final class DestructionOrder implements BeanFactoryPostProcessor {
    /** Includes the beans in between, because destroying a bean first destroys those that depend on it. */
    private static final List<Class<?>> LAST_FIRST = List.of(
            Nightjar.class,
            NightjarClient.class,
            Connection.class,
            Store.class,
            SessionSupplier.class,
            ElectionCandidate.class);

    @Override
    public void postProcessBeanFactory(ConfigurableListableBeanFactory beans) {
        var registry = (DefaultSingletonBeanRegistry) beans;
        for (Class<?> type : LAST_FIRST) {
            for (String name : beans.getBeanNamesForType(type, false, false)) {
                if (!beans.containsSingleton(name)) {
                    registry.registerDisposableBean(name, () -> {});
                }
            }
        }
    }
}
