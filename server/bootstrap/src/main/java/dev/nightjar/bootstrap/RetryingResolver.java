/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import dev.nightjar.config.InitialCluster.HostResolver;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Retries names that do not resolve yet, because a pod's DNS record appears only after the pod has started. All lookups
 * share one retry budget. Not thread-safe.
 */
final class RetryingResolver implements HostResolver {

    private static final Logger LOG = LoggerFactory.getLogger(RetryingResolver.class);

    private static final Duration INTERVAL = Duration.ofSeconds(1);

    /** Thirty seconds, as in etcd. */
    private int retriesLeft = 30;

    @Override
    public Set<String> addresses(String host) {
        Set<String> addresses = SYSTEM.addresses(host);
        while (addresses.isEmpty() && awaitRetry(List.of(host))) {
            addresses = SYSTEM.addresses(host);
        }
        return addresses;
    }

    /**
     * Waits for the retry interval. Returns false if nothing is unresolved, the retries are used up or the thread is
     * interrupted.
     */
    boolean awaitRetry(Collection<String> unresolved) {
        if (unresolved.isEmpty() || retriesLeft == 0) {
            return false;
        }
        retriesLeft--;
        LOG.atWarn()
                .addKeyValue("host", String.join(",", unresolved))
                .addKeyValue("retry-interval", INTERVAL)
                .log("failed to resolve URL Host");
        LockSupport.parkNanos(INTERVAL.toNanos());
        return !Thread.currentThread().isInterrupted();
    }
}
