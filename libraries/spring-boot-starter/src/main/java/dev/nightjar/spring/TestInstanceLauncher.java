/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.context.TypeExcludeFilter;
import org.springframework.boot.context.event.ApplicationEnvironmentPreparedEvent;
import org.springframework.boot.context.logging.LoggingApplicationListener;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.Ordered;
import org.springframework.core.type.classreading.MetadataReader;
import org.springframework.core.type.classreading.MetadataReaderFactory;

/** Runs one instance of an {@link ApplicationCluster}, while other threads run the others. */
final class TestInstanceLauncher {
    /** Spring Boot's initialization of the JVM's logging system is not thread-safe. */
    private static final ReentrantLock LOGGING = new ReentrantLock();

    private TestInstanceLauncher() {}

    static ConfigurableApplicationContext run(Class<?> application, Map<String, String> properties) {
        SpringApplication instance = new SpringApplication(application);
        instance.setMainApplicationClass(application);
        instance.setRegisterShutdownHook(false);
        instance.addListeners(
                new Step(LoggingApplicationListener.DEFAULT_ORDER - 1, LOGGING::lock),
                new Step(LoggingApplicationListener.DEFAULT_ORDER + 1, LOGGING::unlock));
        instance.addInitializers(
                context -> context.getBeanFactory().registerSingleton("nightjarTestComponents", new TestComponents()));
        try {
            return instance.run(properties.entrySet().stream()
                    .map(property -> "--" + property.getKey() + "=" + property.getValue())
                    .toArray(String[]::new));
        } finally {
            if (LOGGING.isHeldByCurrentThread()) {
                LOGGING.unlock();
            }
        }
    }

    /** Follows the listeners of the same order that Spring Boot has loaded, such as the {@link ConfigImporter}. */
    private record Step(int order, Runnable action)
            implements ApplicationListener<ApplicationEnvironmentPreparedEvent>, Ordered {
        @Override
        public void onApplicationEvent(ApplicationEnvironmentPreparedEvent event) {
            action.run();
        }

        @Override
        public int getOrder() {
            return order;
        }
    }

    /** Keeps the {@code @TestConfiguration} of other tests out of the component scan, as {@code @SpringBootTest} does. */
    private static final class TestComponents extends TypeExcludeFilter {
        @Override
        public boolean match(MetadataReader type, MetadataReaderFactory factory) {
            return type.getAnnotationMetadata().isAnnotated("org.springframework.boot.test.context.TestComponent");
        }
    }
}
