/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.NightjarException;
import dev.nightjar.Store;
import dev.nightjar.StoreObserver;
import dev.nightjar.client.NightjarClient;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnExpression;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.health.contributor.AbstractHealthIndicator;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.ssl.DefaultSslBundleRegistry;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.cloud.context.refresh.ContextRefresher;
import org.springframework.cloud.context.scope.refresh.RefreshScope;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Lazy;

/**
 * Provides the client and its store, and also a health indicator, metrics, locks and live refresh if their libraries
 * are on the class path.
 */
@AutoConfiguration(afterName = "org.springframework.cloud.autoconfigure.RefreshAutoConfiguration")
@EnableConfigurationProperties(NightjarProperties.class)
@Import(LocksConfiguration.class)
public final class NightjarAutoConfiguration {
    private static final String HEALTH_ENABLED =
            "${management.health.nightjar.enabled:${management.health.defaults.enabled:true}}";

    NightjarAutoConfiguration() {}

    @Bean
    @ConditionalOnMissingBean({NightjarClient.class, Connection.class})
    NightjarClient nightjarClient(NightjarProperties properties, ObjectProvider<SslBundles> bundles) {
        return connect(properties, bundles);
    }

    /**
     * Lazy, because an application may have several clients, in which case it defines its own versions of the beans
     * that need a client.
     */
    @Bean(destroyMethod = "")
    @Lazy
    @ConditionalOnMissingBean
    Connection nightjarConnection(NightjarClient client) {
        return new Connection.Remote(client);
    }

    @Bean
    @ConditionalOnMissingBean
    Store nightjarStore(Connection connection, ObjectProvider<StoreObserver> observers) {
        Store store = connection.store();
        for (StoreObserver observer : observers.orderedStream().toList()) {
            store = store.withObserver(observer);
        }
        return store;
    }

    private static NightjarClient connect(NightjarProperties properties, ObjectProvider<SslBundles> bundles) {
        // Resolved here, because the bean factory may be locked when a thread of the client needs the bundle.
        return properties.connect(bundles.getIfAvailable(DefaultSslBundleRegistry::new)::getBundle);
    }

    /** Returns a check that gives details, with an error if it fails. It waits only for the first connection. */
    private static Supplier<Map<String, String>> healthCheck(Connection connection, NightjarProperties properties) {
        long start = System.nanoTime();
        return () -> {
            try {
                Map<String, String> details =
                        connection.check(properties.failoverTimeout().minusNanos(System.nanoTime() - start));
                // Looking up an absent lease needs a valid login, but no permission.
                connection.store().withTimeout(properties.failoverTimeout()).lease(0);
                return details;
            } catch (NightjarException e) { // Spring would log a stack trace for each probe
                return Map.of("error", e.toString());
            }
        };
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(org.springframework.boot.actuate.health.HealthIndicator.class)
    @ConditionalOnExpression(HEALTH_ENABLED)
    static class Boot3Health {
        @Bean
        @ConditionalOnMissingBean(name = "nightjarHealthIndicator")
        org.springframework.boot.actuate.health.HealthIndicator nightjarHealthIndicator(
                Connection connection, NightjarProperties properties) {
            var check = healthCheck(connection, properties);
            return new org.springframework.boot.actuate.health.AbstractHealthIndicator() {
                @Override
                protected void doHealthCheck(org.springframework.boot.actuate.health.Health.Builder health) {
                    Map<String, String> details = check.get();
                    health.withDetails(details).status(details.containsKey("error") ? "DOWN" : "UP");
                }
            };
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(HealthIndicator.class)
    @ConditionalOnExpression(HEALTH_ENABLED)
    static class Boot4Health {
        @Bean
        @ConditionalOnMissingBean(name = "nightjarHealthIndicator")
        HealthIndicator nightjarHealthIndicator(Connection connection, NightjarProperties properties) {
            var check = healthCheck(connection, properties);
            return new AbstractHealthIndicator() {
                @Override
                protected void doHealthCheck(Health.Builder health) {
                    Map<String, String> details = check.get();
                    health.withDetails(details).status(details.containsKey("error") ? "DOWN" : "UP");
                }
            };
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(MeterBinder.class)
    static class Metrics {
        @Bean
        ClientMetrics nightjarMetrics(Connection connection) {
            return new ClientMetrics(connection);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(RefreshScope.class)
    @ConditionalOnProperty(name = "nightjar.config.refresh", matchIfMissing = true)
    static class Refresh {
        @Bean
        @ConditionalOnBean(RefreshScope.class)
        ConfigRefresher nightjarConfigRefresher(
                ConfigurableApplicationContext context,
                RefreshScope scope,
                ObjectProvider<ContextRefresher> actuator,
                NightjarProperties properties,
                ObjectProvider<Connection.Embedded> embedded,
                ObjectProvider<SslBundles> bundles) {
            Object lock = Objects.requireNonNullElseGet(actuator.getIfUnique(), Object::new);
            return new ConfigRefresher(
                    context,
                    scope,
                    lock,
                    () -> Objects.requireNonNullElseGet(
                            embedded.getIfAvailable(), () -> new Connection.Remote(connect(properties, bundles))));
        }
    }
}
