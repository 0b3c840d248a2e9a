/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import static org.awaitility.Awaitility.await;

import dev.nightjar.junit.NightjarCluster;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import org.awaitility.core.ConditionFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.cloud.context.environment.EnvironmentChangeEvent;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.EventListener;

/** The application under test. */
@SpringBootConfiguration(proxyBeanMethods = false)
@EnableAutoConfiguration
class Application {
    /** The changed property names of each refresh. */
    final List<Set<String>> changes = new CopyOnWriteArrayList<>();

    static ConfigurableApplicationContext run(NightjarCluster cluster, String... arguments) {
        return builder(cluster).run(arguments);
    }

    static SpringApplicationBuilder builder(NightjarCluster cluster) {
        return new SpringApplicationBuilder(Application.class)
                .properties("nightjar.endpoints=" + cluster.connectString());
    }

    static ConditionFactory eventually() {
        return await().atMost(Duration.ofMinutes(1)).pollInterval(Duration.ofMillis(20));
    }

    @Bean
    @RefreshScope
    Supplier<String> limits(@Value("${min:0}") int min, @Value("${max:0}") int max) {
        return () -> min + ".." + max;
    }

    @EventListener
    void record(EnvironmentChangeEvent event) {
        changes.add(event.getKeys());
    }
}
