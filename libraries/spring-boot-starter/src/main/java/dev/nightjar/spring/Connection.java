/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.ClusterHealth;
import dev.nightjar.Nightjar;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.client.ConnectionState;
import dev.nightjar.client.NightjarClient;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/** Access to the store, through a client or an embedded member. Thread-safe. */
sealed interface Connection extends AutoCloseable {
    Store store();

    /** Returns whether a quorum is known to be reachable. Does not block. */
    boolean isConnected();

    /**
     * Returns the details for a health check.
     *
     * @param timeout how long a first connection may still take
     * @throws UnavailableException with the reason, if the store is known to be unavailable
     */
    Map<String, String> check(Duration timeout);

    @Override
    void close();

    /** Owns its client. */
    record Remote(NightjarClient client) implements Connection {
        @Override
        public Store store() {
            return client.store();
        }

        @Override
        public boolean isConnected() {
            return client.state() == ConnectionState.CONNECTED;
        }

        @Override
        public Map<String, String> check(Duration timeout) {
            client.awaitConnected(timeout);
            return client.endpoint()
                    .map(uri -> Map.of("endpoint", uri.toString()))
                    .orElse(Map.of());
        }

        @Override
        public void close() {
            client.close();
        }
    }

    /** Does not own the member, which all connections of the application share. */
    record Embedded(Nightjar instance, Store store) implements Connection {
        static Embedded of(Nightjar instance, NightjarProperties properties) {
            Store store = properties.username().isEmpty()
                    ? instance.store()
                    : instance.store(properties.username(), properties.password());
            return new Embedded(instance, store.withNamespace(properties.namespace()));
        }

        @Override
        public boolean isConnected() {
            return instance.unavailableReason().isEmpty();
        }

        @Override
        public Map<String, String> check(Duration timeout) {
            instance.unavailableReason().ifPresent(reason -> {
                throw new UnavailableException(reason, null);
            });
            Map<String, String> details = new LinkedHashMap<>();
            try {
                details.put("member", instance.memberId());
                details.put("role", instance.isLeader() ? "leader" : "follower");
            } catch (UnavailableException noMember) {
                details.put("role", "client");
            }
            instance.clusterHealth().ifPresent(health -> details.putAll(describe(health)));
            return details;
        }

        /** The status stays {@code UP}, or a load balancer would drop all instances of a cluster that still works. */
        static Map<String, String> describe(ClusterHealth health) {
            Map<String, String> details = new LinkedHashMap<>();
            details.put("toleratedFailures", Integer.toString(health.toleratedFailures()));
            if (health.toleratedFailures() == 0) {
                details.put(
                        "warning",
                        "no failure is tolerated: " + health.availableVoters() + " of " + health.voters()
                                + " voters are available");
            }
            health.pendingChange().ifPresent(change -> details.put("pendingChange", change));
            return details;
        }

        @Override
        public void close() {}
    }
}
