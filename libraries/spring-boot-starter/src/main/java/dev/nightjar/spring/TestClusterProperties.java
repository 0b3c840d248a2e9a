/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.junit.internal.ClassCluster;
import dev.nightjar.junit.internal.ClusterSpec;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.springframework.boot.context.event.ApplicationEnvironmentPreparedEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.core.Ordered;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.Environment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.test.context.support.TestPropertySourceUtils;
import org.springframework.util.ClassUtils;

/** Points the {@code nightjar.*} properties at the cluster of a test class. Inactive outside such a test. */
final class TestClusterProperties implements ApplicationListener<ApplicationEnvironmentPreparedEvent>, Ordered {
    static final boolean EXTENSION_PRESENT = ClassUtils.isPresent(
            "dev.nightjar.junit.internal.ClassCluster", TestClusterProperties.class.getClassLoader());

    static final String ENDPOINTS = "nightjar.endpoints";

    private static final String NAME = "nightjar-test";
    private static final String INLINED = TestPropertySourceUtils.INLINED_PROPERTIES_PROPERTY_SOURCE_NAME;
    private static final String DYNAMIC = "Dynamic Test Properties";

    @Override
    public int getOrder() {
        return ConfigImporter.ORDER - 1;
    }

    @Override
    public void onApplicationEvent(ApplicationEnvironmentPreparedEvent event) {
        // In a test, Spring Boot reports the test class as the main class.
        Class<?> main = event.getSpringApplication().getMainApplicationClass();
        if (EXTENSION_PRESENT && main != null) {
            Source.addBeforeImport(main, event.getEnvironment());
        }
    }

    /** A separate class, which is not loaded without {@code nightjar-junit}. */
    static final class Source {
        private Source() {}

        private static void addBeforeImport(Class<?> main, ConfigurableEnvironment environment) {
            if (!environment.getPropertySources().contains(INLINED)
                    && ClassCluster.of(main).isEmpty()) {
                return; // a main method is running, not a test
            }
            TestCluster.of(main).ifPresent(cluster -> {
                add(cluster, environment);
                if (cluster instanceof TestCluster.Unwired unwired
                        && !ConfigLocation.allOf(environment).isEmpty()) {
                    unwired.requireEndpoints(environment);
                }
            });
        }

        /** Overrides the application's settings, but not those of the test. An unwired context gets no endpoints. */
        static void add(TestCluster cluster, ConfigurableEnvironment environment) {
            MutablePropertySources sources = environment.getPropertySources();
            if (sources.contains(NAME)) {
                return;
            }
            Map<String, Object> properties = new HashMap<>(Map.of(ENDPOINTS, "", "nightjar.embedded.enabled", "false"));
            if (cluster instanceof TestCluster.Wired wired) {
                properties.putAll(properties(wired.cluster(), environment));
            }
            MapPropertySource source = new MapPropertySource(NAME, properties);
            Stream.of(INLINED, DYNAMIC)
                    .filter(sources::contains)
                    .findFirst()
                    .ifPresentOrElse(higher -> sources.addAfter(higher, source), () -> sources.addFirst(source));
        }

        private static Map<String, Object> properties(ClassCluster cluster, Environment environment) {
            ClusterSpec spec = cluster.spec();
            Map<String, Object> properties = new HashMap<>();
            properties.put(ENDPOINTS, String.join(",", cluster.backend().get().endpoints()));
            properties.put("nightjar.ssl.bundle", spec.tls() ? NAME : "");
            if (spec.tls()) {
                properties.put(
                        "spring.ssl.bundle.pem." + NAME + ".truststore.certificate",
                        "file:" + cluster.backend().get().caFile());
            }
            if (spec.rootPassword() != null) {
                String configured = environment.resolvePlaceholders("${nightjar.username:}");
                ClusterSpec.User user = spec.users().stream()
                        .filter(declared -> declared.name().equals(configured))
                        .findFirst()
                        .orElse(new ClusterSpec.User(ClusterSpec.ROOT, spec.rootPassword(), List.of()));
                properties.put("nightjar.username", user.name());
                properties.put("nightjar.password", user.password());
            }
            return properties;
        }
    }
}
