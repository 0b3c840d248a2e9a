/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.Event;
import dev.nightjar.LocalCache;
import dev.nightjar.NightjarException;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import dev.nightjar.client.NightjarClient;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.event.ApplicationStartedEvent;
import org.springframework.cloud.context.environment.EnvironmentChangeEvent;
import org.springframework.cloud.context.scope.refresh.RefreshScope;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.core.env.PropertySource;

/**
 * Keeps the imported properties current, and refreshes the application when they change. Thread-safe.
 *
 * <p>Each snapshot of one cache over all prefixes is compared with the environment. That covers changes during startup,
 * outages and compaction alike, and a refresh needs no request that could fail. The refresher has its own client,
 * because the application's beans may use another cluster or namespace than the import.
 */
final class ConfigRefresher implements LocalCache.Listener {
    private static final Logger LOG = LoggerFactory.getLogger(ConfigRefresher.class);

    private final ConfigurableApplicationContext context;
    private final RefreshScope scope;
    private final Supplier<NightjarClient> connector;
    private final MutablePropertySources sources;
    private final List<ConfigPrefix> prefixes;
    private final RetryingExecutor subscriber = new RetryingExecutor("follow the imported configuration");
    private volatile @Nullable NightjarClient client;

    ConfigRefresher(ConfigurableApplicationContext context, RefreshScope scope, Supplier<NightjarClient> connector) {
        this.context = context;
        this.scope = scope;
        this.connector = connector;
        this.sources = context.getEnvironment().getPropertySources();
        this.prefixes = sources.stream()
                .map(PropertySource::getName)
                .filter(name -> name.startsWith(ConfigPrefix.SCHEME))
                .map(ConfigPrefix::parse)
                .toList();
    }

    @EventListener
    void start(ApplicationStartedEvent event) {
        if (context.equals(event.getApplicationContext()) && !prefixes.isEmpty()) {
            client = connector.get();
            subscriber.execute(this::subscribe);
        }
    }

    @EventListener
    void stop(ContextClosedEvent event) {
        NightjarClient started = client;
        if (context.equals(event.getApplicationContext()) && started != null) {
            subscriber.close();
            started.close();
        }
    }

    private void subscribe() {
        Store store = Objects.requireNonNull(client).store();
        List<ConfigPrefix> permitted = new ArrayList<>(prefixes);
        permitted.removeAll(ConfigPrefix.deniedForProfiles(prefixes, context.getEnvironment(), store));
        store.cache(Subscription.of(permitted.stream().map(ConfigPrefix::range).toList()))
                .addListener(this);
    }

    /** The cache has failed, for example because a permission was revoked, which may be granted again. */
    @Override
    public void onError(NightjarException error) {
        subscriber.retry(this::subscribe, error);
    }

    @Override
    public void onChange(LocalCache.Snapshot snapshot, List<Event> events) {
        List<MapPropertySource> updated;
        try {
            updated = prefixes.stream()
                    .map(prefix ->
                            prefix.toSource(snapshot.range(prefix.range()).values(), context.getEnvironment()))
                    .toList();
        } catch (IllegalArgumentException e) {
            LOG.error("keeping the configuration from before revision {}: {}", snapshot.revision(), e.getMessage());
            return;
        }
        Set<String> changed = new TreeSet<>();
        for (MapPropertySource next : updated) {
            if (sources.get(next.getName()) instanceof EnumerablePropertySource<?> previous) {
                Stream.of(previous.getPropertyNames(), next.getPropertyNames())
                        .flatMap(Stream::of)
                        .filter(name -> !Objects.equals(previous.getProperty(name), next.getProperty(name)))
                        .forEach(changed::add);
                sources.replace(next.getName(), next);
            }
        }
        if (!changed.isEmpty()) {
            refresh(changed, snapshot.revision());
        }
    }

    private void refresh(Set<String> changed, long revision) {
        Thread.currentThread().setContextClassLoader(context.getClassLoader());
        try {
            try {
                context.publishEvent(new EnvironmentChangeEvent(context, changed));
            } finally {
                scope.refreshAll(); // one bean that cannot be rebound must not keep all others stale
            }
            // Creates the beans now. One created on demand during the next change could read from two revisions.
            scope.start(new ContextRefreshedEvent(context));
            LOG.info("refreshed {} at revision {}", changed, revision);
        } catch (Throwable e) { // other JVM languages throw checked exceptions here
            LOG.error("failed to refresh {} at revision {}", changed, revision, e);
        }
    }
}
