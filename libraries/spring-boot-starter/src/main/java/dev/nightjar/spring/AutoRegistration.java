/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.WatchListener;
import dev.nightjar.recipes.ServiceInstance;
import dev.nightjar.recipes.ServiceRegistry;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.cloud.client.discovery.event.InstanceRegisteredEvent;
import org.springframework.context.ApplicationContext;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.core.env.Environment;

/** Registers the application once it is ready, and deregisters it before its web server shuts down. Thread-safe. */
final class AutoRegistration {
    private final ApplicationContext context;
    private final ServiceRegistry registry;
    private final NightjarDiscoveryProperties properties;
    private final RetryingExecutor registrar = new RetryingExecutor("register this instance");
    private final CompletableFuture<WatchListener.Registration> registration = new CompletableFuture<>();

    AutoRegistration(ApplicationContext context, ServiceRegistry registry, NightjarDiscoveryProperties properties) {
        this.context = context;
        this.registry = registry;
        this.properties = properties;
    }

    @EventListener
    void register(ApplicationReadyEvent event) throws URISyntaxException {
        Integer port = properties.port() != null
                ? properties.port()
                : context.getEnvironment().getProperty("local.server.port", Integer.class);
        if (context.equals(event.getApplicationContext()) && port != null && port > 0) {
            ServiceInstance instance = instance(port);
            registrar.execute(() -> {
                if (!registration.isDone()) { // a listener of the event may have thrown
                    registration.complete(registry.register(instance));
                    context.publishEvent(new InstanceRegisteredEvent<>(this, properties));
                }
            });
        }
    }

    @EventListener
    void deregister(ContextClosedEvent event) {
        if (context.equals(event.getApplicationContext())) {
            registrar.close();
            var unused = registration.thenAccept(WatchListener.Registration::close);
        }
    }

    private ServiceInstance instance(int port) throws URISyntaxException {
        Environment environment = context.getEnvironment();
        String host = Objects.requireNonNullElseGet(
                properties.host(), () -> environment.getRequiredProperty("spring.cloud.client.ip-address"));
        boolean secure = Objects.requireNonNullElseGet(
                properties.secure(),
                () -> Binder.get(environment)
                        .bind("server.ssl", Bindable.mapOf(String.class, String.class))
                        .map(ssl -> environment.getProperty("server.ssl.enabled", Boolean.class, true))
                        .orElse(false));
        URI uri = new URI(secure ? "https" : "http", null, host, port, null, null, null);
        return new ServiceInstance(
                environment.getProperty("spring.application.name", "application"),
                Objects.requireNonNullElse(properties.instanceId(), uri.getAuthority()),
                uri,
                properties.metadata());
    }
}
