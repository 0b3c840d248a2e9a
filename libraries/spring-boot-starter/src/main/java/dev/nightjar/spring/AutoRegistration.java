/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.WatchListener;
import dev.nightjar.recipes.ServiceInstance;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.cloud.client.discovery.event.InstancePreRegisteredEvent;
import org.springframework.cloud.client.discovery.event.InstanceRegisteredEvent;
import org.springframework.cloud.client.serviceregistry.AutoServiceRegistration;
import org.springframework.cloud.client.serviceregistry.Registration;
import org.springframework.cloud.client.serviceregistry.ServiceRegistry;
import org.springframework.context.ApplicationContext;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;

/**
 * Spring Cloud's registry. It registers the application once the application is ready, and deregisters all instances
 * before the web server shuts down. An instance has a key only while its status is {@code UP}. The application's own
 * instance must also be accepting traffic. Thread-safe.
 */
final class AutoRegistration implements ServiceRegistry<Registration>, AutoServiceRegistration {
    private static final String UP = "UP";
    private static final String UNKNOWN = "UNKNOWN";
    private static final String OUT_OF_SERVICE = "OUT_OF_SERVICE";
    private static final List<String> STATUSES = List.of(UP, "DOWN", OUT_OF_SERVICE);

    /** The handle is null while the instance has no key. */
    private record Entry(String status, WatchListener.@Nullable Registration handle) {}

    private final ApplicationContext context;
    private final dev.nightjar.recipes.ServiceRegistry registry;
    private final LocalRegistration local;
    private final RetryingExecutor registrar = new RetryingExecutor("register this instance");

    /** Changed under the lock. */
    private final Map<String, Entry> entries = new ConcurrentHashMap<>();

    private volatile boolean started;
    private volatile boolean refusingTraffic;
    private boolean closed;

    AutoRegistration(
            ApplicationContext context, dev.nightjar.recipes.ServiceRegistry registry, LocalRegistration local) {
        this.context = context;
        this.registry = registry;
        this.local = local;
    }

    @EventListener
    void start(ApplicationReadyEvent event) {
        if (context.equals(event.getApplicationContext()) && local.getPort() > 0) {
            context.publishEvent(new InstancePreRegisteredEvent(this, local));
            var unused = convert(local); // an invalid one fails the start
            started = true;
            registrar.execute(() -> {
                updateLocal();
                context.publishEvent(new InstanceRegisteredEvent<>(this, local.properties()));
            });
        }
    }

    @EventListener
    void onReadiness(AvailabilityChangeEvent<ReadinessState> event) {
        refusingTraffic = event.getState() == ReadinessState.REFUSING_TRAFFIC;
        if (started) {
            registrar.execute(this::updateLocal);
        }
    }

    /** Preserves a status that an operator has set, even if it was set while the store was unreachable. */
    private synchronized void updateLocal() {
        Entry entry = entries.get(key(local));
        if (entry == null || (entry.status().equals(UP) && refusingTraffic == (entry.handle() != null))) {
            register(local);
        }
    }

    @EventListener
    void stop(ContextClosedEvent event) {
        if (context.equals(event.getApplicationContext())) {
            close();
        }
    }

    @Override
    public void register(Registration registration) {
        setStatus(registration, UP);
    }

    @Override
    public synchronized void deregister(Registration registration) {
        close(entries.put(key(registration), new Entry("DOWN", null)));
    }

    @Override
    public synchronized void setStatus(Registration registration, String status) {
        String name = status.toUpperCase(Locale.ROOT);
        if (!STATUSES.contains(name)) {
            throw new IllegalArgumentException("the status " + status + " is not one of " + STATUSES);
        }
        if (closed) {
            throw new IllegalStateException("the application is closed");
        }
        boolean listed =
                name.equals(UP) && !(refusingTraffic && key(registration).equals(key(local)));
        var entry = new Entry(name, listed ? registry.register(convert(registration)) : null);
        close(entries.put(key(registration), entry));
    }

    @Override
    @SuppressWarnings({"unchecked", "TypeParameterUnusedInFormals"}) // the interface leaves the type to the caller
    public <T> T getStatus(Registration registration) {
        Entry entry = entries.get(key(registration));
        if (entry == null) {
            return (T) UNKNOWN;
        }
        return (T) (entry.status().equals(UP) && entry.handle() == null ? OUT_OF_SERVICE : entry.status());
    }

    @Override
    public void close() {
        registrar.close();
        synchronized (this) {
            closed = true;
            entries.values().forEach(AutoRegistration::close);
            entries.clear();
        }
    }

    private static void close(@Nullable Entry entry) {
        if (entry != null && entry.handle() != null) {
            entry.handle().close();
        }
    }

    private static String key(Registration registration) {
        return registration.getServiceId() + "/" + id(registration);
    }

    private static String id(Registration registration) {
        return Objects.requireNonNullElse(
                registration.getInstanceId(), registration.getUri().getAuthority());
    }

    private static ServiceInstance convert(Registration registration) {
        return new ServiceInstance(
                registration.getServiceId(), id(registration), registration.getUri(), registration.getMetadata());
    }
}
