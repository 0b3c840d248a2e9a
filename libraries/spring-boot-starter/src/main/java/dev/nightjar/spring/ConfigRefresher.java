/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.LocalCache;
import dev.nightjar.NightjarException;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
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
import org.springframework.core.env.MutablePropertySources;

/**
 * Keeps the imported properties current, and refreshes the application when they change. Thread-safe.
 *
 * <p>Each snapshot of one cache over all imports is compared with the environment. That covers changes during startup,
 * outages and compaction alike, and a refresh needs no request that could fail. The refresher has its own connection,
 * because the application's beans may use another cluster or namespace than the import.
 */
final class ConfigRefresher implements LocalCache.Listener {
    private static final Logger LOG = LoggerFactory.getLogger(ConfigRefresher.class);

    /** Limits the wait for a refresh that cannot end, as when a listener has called {@code System.exit}. */
    private static final long STOP_TIMEOUT_SECONDS = 10;

    /** Lets the client reconnect after a reset has restarted members, however short the request timeout is. */
    private static final Duration RESET_TIMEOUT = Duration.ofMinutes(1);

    private final ConfigurableApplicationContext context;
    private final RefreshScope scope;
    private final Supplier<Connection> connector;
    private final Object environmentLock;
    private final List<ConfigLocation> locations;
    private final ConfigFormat format;
    private final RetryingExecutor subscriber = new RetryingExecutor("follow the imported configuration");
    private volatile @Nullable Connection connection;
    private volatile boolean stopped;

    /** Held for a whole refresh, which runs the application's code, and for the reset of a test cluster. */
    private final Lock refreshLock = new ReentrantLock();

    /**
     * Snapshots older than this revision were taken before the last reset finished, and are ignored. Guarded by
     * {@link #refreshLock}.
     */
    private long resetRevision;

    /** @param environmentLock the monitor that Spring Cloud holds while it replaces property sources */
    ConfigRefresher(
            ConfigurableApplicationContext context,
            RefreshScope scope,
            Object environmentLock,
            Supplier<Connection> connector) {
        this.context = context;
        this.scope = scope;
        this.environmentLock = environmentLock;
        this.connector = connector;
        this.locations = ConfigLocation.allOf(context.getEnvironment());
        this.format = ConfigFormat.of(context.getEnvironment());
    }

    @EventListener
    void start(ApplicationStartedEvent event) {
        if (context.equals(event.getApplicationContext()) && !locations.isEmpty()) {
            connection = connector.get();
            subscriber.execute(this::subscribe);
        }
    }

    @EventListener
    void stop(ContextClosedEvent event) {
        Connection started = connection;
        if (context.equals(event.getApplicationContext()) && started != null) {
            subscriber.close();
            awaitLastRefresh();
            started.close();
        }
    }

    /** A refresh fails if the context destroys its beans at the same time. */
    private void awaitLastRefresh() {
        stopped = true;
        try {
            if (refreshLock.tryLock(STOP_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
                refreshLock.unlock();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Runs the reset of a test cluster, and applies its result before returning. Skips the states in between. */
    void refreshAfter(Runnable reset) {
        refreshLock.lock();
        try {
            reset.run();
            if (connection != null && !stopped) {
                // The subscribed cache may still be waiting to reconnect.
                try (LocalCache loaded = load(store().withTimeout(RESET_TIMEOUT))) {
                    LocalCache.Snapshot snapshot = loaded.snapshot();
                    resetRevision = snapshot.revision();
                    apply(snapshot);
                }
            }
        } finally {
            refreshLock.unlock();
        }
    }

    private Store store() {
        return Objects.requireNonNull(connection).store();
    }

    private void subscribe() {
        load(store()).addListener(this);
    }

    private LocalCache load(Store store) {
        List<KeyRange> ranges = locations.stream()
                .filter(location -> location.hasRange(format) && !location.isDenied(store, format))
                .map(location -> location.range(format))
                .toList();
        return store.cache(Subscription.of(ranges));
    }

    /** The cache has failed, for example because a permission was revoked, which may be granted again. */
    @Override
    public void onError(NightjarException error) {
        subscriber.retry(this::subscribe, error);
    }

    @Override
    public void onChange(LocalCache.Snapshot snapshot, List<Event> events) {
        Thread.currentThread().setContextClassLoader(context.getClassLoader());
        refreshLock.lock();
        try {
            if (!stopped && snapshot.revision() >= resetRevision) {
                apply(snapshot);
            }
        } finally {
            refreshLock.unlock();
        }
    }

    private void apply(LocalCache.Snapshot snapshot) {
        ConfigChange change;
        try {
            var config = new ImportedConfig(
                    locations, format, snapshot.range(KeyRange.all()).values());
            config.missing()
                    .forEach(missing -> LOG.warn(
                            "the required import {} has no keys at revision {}", missing, snapshot.revision()));
            synchronized (environmentLock) {
                MutablePropertySources sources = context.getEnvironment().getPropertySources();
                MutablePropertySources before = new MutablePropertySources(sources);
                config.applyTo(context.getEnvironment());
                change = ConfigChange.between(before, sources);
            }
        } catch (RuntimeException e) {
            LOG.error("keeping the configuration from before revision {}: {}", snapshot.revision(), e.getMessage());
            return;
        }
        change.overridden()
                .forEach((source, names) -> LOG.warn(
                        "the change of {} at revision {} is overridden by {}", names, snapshot.revision(), source));
        if (!change.stale().isEmpty()) {
            refresh(change, snapshot.revision());
        }
    }

    private void refresh(ConfigChange change, long revision) {
        try {
            try {
                context.publishEvent(new EnvironmentChangeEvent(context, change.stale()));
            } finally {
                scope.refreshAll(); // one bean that cannot be rebound must not keep all others stale
            }
            // Creates the beans now. One created on demand during the next change could read from two revisions.
            scope.start(new ContextRefreshedEvent(context));
            if (!change.effective().isEmpty()) {
                LOG.info("refreshed {} at revision {}", change.effective(), revision);
            }
        } catch (Throwable e) { // other JVM languages throw checked exceptions here
            LOG.error("failed to refresh {} at revision {}", change.stale(), revision, e);
        }
    }
}
