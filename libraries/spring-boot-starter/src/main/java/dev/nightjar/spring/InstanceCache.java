/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.AuthException;
import dev.nightjar.NightjarException;
import dev.nightjar.UnavailableException;
import dev.nightjar.WatchListener;
import dev.nightjar.recipes.Observer;
import dev.nightjar.recipes.ServiceInstance;
import dev.nightjar.recipes.ServiceRegistry;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.cloud.client.discovery.event.HeartbeatEvent;
import org.springframework.context.ApplicationContext;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.context.event.EventListener;

/**
 * Follows the registry, and keeps its last state during an outage. Each change is announced with a {@link HeartbeatEvent},
 * at which Spring Cloud Gateway updates its routes. Thread-safe.
 */
final class InstanceCache implements Observer<List<ServiceInstance>>, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(InstanceCache.class);
    private static final Pattern LISTED_NAME = Pattern.compile("[\\p{L}\\w.-]+");

    private final ApplicationContext context;
    private final ServiceRegistry registry;
    private final RetryingExecutor subscriber = new RetryingExecutor("follow the service registry");
    private final CompletableFuture<@Nullable Void> firstAttempt = new CompletableFuture<>();
    private final AtomicLong changes = new AtomicLong();
    private final AtomicBoolean warned = new AtomicBoolean();
    private volatile WatchListener.Registration observer = () -> {};
    private volatile @Nullable Map<String, List<ServiceInstance>> services;
    private volatile NightjarException error = new UnavailableException("the application is closed", null);
    private volatile boolean running;

    InstanceCache(ApplicationContext context, ServiceRegistry registry) {
        this.context = context;
        this.registry = registry;
        subscriber.execute(this::subscribe);
    }

    private void subscribe() {
        try {
            observer = registry.observe(this);
        } catch (NightjarException e) {
            onError(e);
        }
    }

    /** Returns whether reads do not block. */
    boolean isLoaded() {
        return services != null;
    }

    List<String> services() {
        Map<String, List<ServiceInstance>> loaded = await();
        return (loaded == null ? registry.services() : loaded.keySet())
                .stream().filter(this::isListed).toList();
    }

    /** A single name that does not fit into a URI or a pattern would make a gateway reject all its routes. */
    private boolean isListed(String service) {
        boolean listed = LISTED_NAME.matcher(service).matches();
        if (!listed && !warned.getAndSet(true)) {
            LOG.warn("not listing services with names such as \"{}\"; use letters, digits and hyphens", service);
        }
        return listed;
    }

    List<ServiceInstance> instances(String service) {
        Map<String, List<ServiceInstance>> loaded = await();
        return loaded == null ? registry.instances(service) : loaded.getOrDefault(service, List.of());
    }

    /** Returns null if the user may not read the whole registry, so that each service has to be read when it is needed. */
    private @Nullable Map<String, List<ServiceInstance>> await() {
        firstAttempt.join();
        if (services == null && !(error instanceof AuthException)) {
            throw new UnavailableException("the service registry is not loaded: " + error.getMessage(), error);
        }
        return services;
    }

    @Override
    public void onChange(List<ServiceInstance> instances) {
        services = instances.stream()
                .collect(Collectors.groupingBy(ServiceInstance::service, TreeMap::new, Collectors.toList()));
        firstAttempt.complete(null);
        announce();
    }

    @Override
    public void onError(NightjarException failure) {
        error = failure;
        if (failure instanceof AuthException) {
            services = null;
        }
        firstAttempt.complete(null);
        subscriber.retry(this::subscribe, failure);
    }

    /** An earlier event would create its listeners from another thread, while the context is starting. */
    @EventListener
    void start(ContextRefreshedEvent event) {
        if (context.equals(event.getApplicationContext())) {
            running = true;
            announce();
        }
    }

    private void announce() {
        try {
            if (running && isLoaded()) {
                context.publishEvent(new HeartbeatEvent(this, changes.incrementAndGet()));
            }
        } catch (RuntimeException e) {
            LOG.error("a listener of the service registry has failed", e);
        }
    }

    @Override
    public void close() {
        running = false;
        subscriber.close();
        observer.close();
        firstAttempt.complete(null);
    }
}
