/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.Store;
import dev.nightjar.recipes.ServiceRegistry;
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
import reactor.core.publisher.Flux;

/** Provides Spring Cloud's discovery clients over a {@link ServiceRegistry}, and registers the application there. */
@AutoConfiguration(
        beforeName = {
            "org.springframework.cloud.client.CommonsClientAutoConfiguration",
            "org.springframework.cloud.client.ReactiveCommonsClientAutoConfiguration"
        })
@ConditionalOnClass(DiscoveryClient.class)
@ConditionalOnProperty(
        name = {"spring.cloud.discovery.enabled", "nightjar.discovery.enabled"},
        matchIfMissing = true)
@EnableConfigurationProperties(NightjarDiscoveryProperties.class)
public final class NightjarDiscoveryAutoConfiguration {
    NightjarDiscoveryAutoConfiguration() {}

    @Bean
    @ConditionalOnMissingBean
    ServiceRegistry nightjarServiceRegistry(Store store, NightjarDiscoveryProperties properties) {
        return new ServiceRegistry(store, properties.prefix(), properties.ttl());
    }

    @Bean
    @ConditionalOnProperty(name = "spring.cloud.discovery.blocking.enabled", matchIfMissing = true)
    DiscoveryClient nightjarDiscoveryClient(ServiceRegistry registry) {
        return new RegistryDiscoveryClient(registry);
    }

    @Bean
    @ConditionalOnProperty(
            name = {"spring.cloud.service-registry.auto-registration.enabled", "nightjar.discovery.register"},
            matchIfMissing = true)
    AutoRegistration nightjarRegistration(
            ApplicationContext context, ServiceRegistry registry, NightjarDiscoveryProperties properties) {
        return new AutoRegistration(context, registry, properties);
    }

    /** With WebFlux present, Spring Cloud LoadBalancer asks only the reactive clients. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(Flux.class)
    @ConditionalOnProperty(name = "spring.cloud.discovery.reactive.enabled", matchIfMissing = true)
    static class Reactive {
        @Bean
        ReactiveDiscoveryClient nightjarReactiveDiscoveryClient(ServiceRegistry registry) {
            return new RegistryDiscoveryClient.Reactive(new RegistryDiscoveryClient(registry));
        }
    }
}
