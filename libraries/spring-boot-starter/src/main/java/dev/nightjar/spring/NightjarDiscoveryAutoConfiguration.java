/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.Store;
import dev.nightjar.recipes.ServiceRegistry;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.client.discovery.ReactiveDiscoveryClient;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Fallback;
import org.springframework.context.annotation.PropertySource;
import org.springframework.core.env.Environment;
import reactor.core.publisher.Flux;

/** Provides Spring Cloud's discovery clients over a {@link ServiceRegistry}, and registers the application there. */
@AutoConfiguration(
        beforeName = {
            "org.springframework.cloud.client.CommonsClientAutoConfiguration",
            "org.springframework.cloud.client.ReactiveCommonsClientAutoConfiguration",
            "org.springframework.cloud.client.serviceregistry.ServiceRegistryAutoConfiguration"
        })
@ConditionalOnClass(DiscoveryClient.class)
@ConditionalOnProperty(
        name = {"spring.cloud.discovery.enabled", "nightjar.discovery.enabled"},
        matchIfMissing = true)
@EnableConfigurationProperties(NightjarDiscoveryProperties.class)
@PropertySource("classpath:dev/nightjar/spring/discovery-defaults.properties")
public final class NightjarDiscoveryAutoConfiguration {
    NightjarDiscoveryAutoConfiguration() {}

    @Bean
    @ConditionalOnMissingBean
    ServiceRegistry nightjarServiceRegistry(Store store, NightjarDiscoveryProperties properties) {
        return new ServiceRegistry(store, properties.prefix(), properties.ttl());
    }

    @Bean
    InstanceCache nightjarInstanceCache(ApplicationContext context, ServiceRegistry registry) {
        return new InstanceCache(context, registry);
    }

    @Bean
    @ConditionalOnProperty(name = "spring.cloud.discovery.blocking.enabled", matchIfMissing = true)
    DiscoveryClient nightjarDiscoveryClient(InstanceCache cache) {
        return new RegistryDiscoveryClient(cache);
    }

    /** Spring Cloud injects one registry and one registration, so those of another starter win. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnProperty(
            name = {"spring.cloud.service-registry.auto-registration.enabled", "nightjar.discovery.register"},
            matchIfMissing = true)
    static class Register {
        @Bean
        @Fallback
        LocalRegistration nightjarLocalRegistration(Environment environment, NightjarDiscoveryProperties properties) {
            return new LocalRegistration(environment, properties, new ConcurrentHashMap<>(properties.metadata()));
        }

        @Bean
        @Fallback
        AutoRegistration nightjarRegistration(
                ApplicationContext context, ServiceRegistry registry, LocalRegistration local) {
            return new AutoRegistration(context, registry, local);
        }
    }

    /** With WebFlux present, Spring Cloud LoadBalancer asks only the reactive clients. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(Flux.class)
    @ConditionalOnProperty(name = "spring.cloud.discovery.reactive.enabled", matchIfMissing = true)
    static class Reactive {
        @Bean
        ReactiveDiscoveryClient nightjarReactiveDiscoveryClient(InstanceCache cache) {
            return new RegistryDiscoveryClient.Reactive(new RegistryDiscoveryClient(cache));
        }
    }
}
