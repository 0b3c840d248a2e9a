/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.Nightjar;
import io.micrometer.core.instrument.binder.MeterBinder;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.ApplicationArguments;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.actuate.autoconfigure.endpoint.condition.ConditionalOnAvailableEndpoint;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.LivenessState;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.ssl.DefaultSslBundleRegistry;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.Ordered;
import org.springframework.core.type.AnnotatedTypeMetadata;

/** Runs a member in this JVM, which the beans of {@link NightjarAutoConfiguration} then use instead of a client. */
@AutoConfiguration(before = NightjarAutoConfiguration.class)
@Conditional(NightjarEmbeddedAutoConfiguration.IsActive.class)
@EnableConfigurationProperties({NightjarProperties.class, NightjarEmbeddedProperties.class})
public final class NightjarEmbeddedAutoConfiguration {
    /** A configuration import starts the member earlier, and registers it under this name. */
    static final String INSTANCE_BEAN = "nightjarInstance";

    NightjarEmbeddedAutoConfiguration() {}

    /** A configuration import registers the one that its member reads. */
    @Bean
    @ConditionalOnMissingBean
    PemBundle nightjarPemBundle() {
        return new PemBundle();
    }

    @Bean(INSTANCE_BEAN)
    @ConditionalOnMissingBean
    Nightjar nightjarInstance(
            NightjarEmbeddedProperties embedded,
            NightjarProperties properties,
            ObjectProvider<SslBundles> bundles,
            PemBundle pem) {
        return embedded.start(properties, bundles.getIfAvailable(DefaultSslBundleRegistry::new)::getBundle, pem);
    }

    @Bean
    Connection.Embedded nightjarEmbeddedConnection(
            Nightjar instance, PemBundle pem, NightjarProperties properties, ObjectProvider<SslBundles> bundles) {
        String name = properties.ssl().bundle();
        if (!name.isEmpty()) {
            bundles.getObject().addBundleUpdateHandler(name, bundle -> pem.update(name, bundle));
        }
        return Connection.Embedded.of(instance, properties);
    }

    @Bean
    LivenessReporter nightjarLivenessReporter(Nightjar instance, ApplicationEventPublisher events) {
        return new LivenessReporter(instance, events);
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(MeterBinder.class)
    static class Metrics {
        @Bean
        MemberMetrics nightjarMemberMetrics(Nightjar instance) {
            return new MemberMetrics(instance);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(ConditionalOnAvailableEndpoint.class)
    static class Endpoints {
        @Bean
        @ConditionalOnAvailableEndpoint
        MemberEndpoints.Overview nightjarEndpoint(Nightjar instance) {
            return new MemberEndpoints.Overview(instance);
        }

        @Bean
        @ConditionalOnAvailableEndpoint
        MemberEndpoints.Removal nightjarMemberEndpoint(Nightjar instance) {
            return new MemberEndpoints.Removal(instance);
        }

        @Bean
        @ConditionalOnAvailableEndpoint
        MemberEndpoints.Snapshot nightjarSnapshotEndpoint(Nightjar instance, NightjarEmbeddedProperties embedded) {
            return new MemberEndpoints.Snapshot(instance, embedded.snapshotDirectory());
        }
    }

    /**
     * Fails the liveness check once the member cannot be started again. It is a runner because Spring Boot declares the
     * application live just before it calls the runners, which would overwrite a failure that was reported earlier.
     */
    record LivenessReporter(Nightjar instance, ApplicationEventPublisher events) implements ApplicationRunner, Ordered {
        @Override
        public void run(ApplicationArguments arguments) {
            var unused = instance.stopped().whenComplete((result, failure) -> {
                if (failure != null) {
                    AvailabilityChangeEvent.publish(events, failure, LivenessState.BROKEN);
                }
            });
        }

        @Override
        public int getOrder() {
            return HIGHEST_PRECEDENCE;
        }
    }

    static final class IsActive implements Condition {
        @Override
        public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
            return NightjarEmbeddedProperties.isActive(Binder.get(context.getEnvironment()));
        }
    }
}
