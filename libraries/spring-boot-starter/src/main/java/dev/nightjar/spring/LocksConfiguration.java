/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.Store;
import dev.nightjar.recipes.LeaderElection;
import dev.nightjar.recipes.SessionSupplier;
import net.javacrumbs.shedlock.core.LockProvider;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Lazy;
import org.springframework.integration.support.locks.LockRegistry;

/** The beans for sessions, locks and the leader election. */
@Configuration(proxyBeanMethods = false)
final class LocksConfiguration {
    @Bean
    static DestructionOrder nightjarDestructionOrder() {
        return new DestructionOrder();
    }

    @Bean
    LeaderJobs nightjarLeaderJobs(ConfigurableApplicationContext context) {
        return new LeaderJobs(context);
    }

    @Bean
    @ConditionalOnProperty("nightjar.election.name")
    ElectionCandidate nightjarElectionCandidate(
            Store store, NightjarProperties properties, ConfigurableApplicationContext context) {
        String name = context.getEnvironment().getRequiredProperty("nightjar.election.name");
        return new ElectionCandidate(
                new LeaderElection(store, name, properties.locks().ttl()), context);
    }

    @Bean
    @Lazy
    @ConditionalOnMissingBean
    SessionSupplier nightjarSessions(Store store, NightjarProperties properties) {
        return new SessionSupplier(store, properties.locks().ttl());
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LockProvider.class)
    static class ShedLock {
        @Bean
        @Lazy
        @ConditionalOnMissingBean
        LockProvider nightjarLockProvider(Store store, NightjarProperties properties) {
            return new NightjarLockProvider(store, properties.locks().prefix());
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LockRegistry.class)
    static class Integration {
        @Bean
        @Lazy
        @ConditionalOnMissingBean(LockRegistry.class)
        NightjarLockRegistry nightjarLockRegistry(SessionSupplier sessions, NightjarProperties properties) {
            return new NightjarLockRegistry(sessions, properties.locks().prefix());
        }
    }
}
