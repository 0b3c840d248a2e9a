/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.LeaseNotFoundException;
import dev.nightjar.NoSpaceException;
import dev.nightjar.Op;
import dev.nightjar.OutcomeUnknownException;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.WatchListener;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Registers and finds the live instances of services. Thread-safe.
 *
 * <p>An instance is stored at {@code <prefix><service>/<id>}, in the JSON format of etcd's Go package
 * {@code naming/endpoints}, whose target is {@code <prefix><service>}. An endpoint that a Go program has registered has
 * the URI {@code http://<Addr>}. Entries that are malformed or have no host, such as Unix sockets, are logged and
 * skipped.
 *
 * <p><b>Suspended connection.</b> Instances stay registered, observers keep their last list, and the methods of this
 * class throw {@link UnavailableException} after the request timeout.
 *
 * <p><b>Lost session.</b> The instance disappears, and is registered again once the store can be reached.
 */
public final class ServiceRegistry {
    /** The default prefix of the keys. */
    public static final String DEFAULT_PREFIX = "/services/";

    private static final Logger LOG = LoggerFactory.getLogger(ServiceRegistry.class);

    private final Store store;
    private final Duration ttl;
    private final AtomicBoolean warned = new AtomicBoolean();

    /** Creates a registry with {@link #DEFAULT_PREFIX} and {@link Session#DEFAULT_TTL}. */
    public ServiceRegistry(Store store) {
        this(store, DEFAULT_PREFIX, Session.DEFAULT_TTL);
    }

    /**
     * Creates a registry. Sends no request.
     *
     * @param prefix the prefix of the keys; unless it is empty, a final slash is added if it is missing
     * @param ttl how long a crashed instance stays registered
     * @throws IllegalArgumentException unless {@code ttl} is positive
     */
    public ServiceRegistry(Store store, String prefix, Duration ttl) {
        this.store = prefix.isEmpty() ? store : store.withNamespace(prefix.endsWith("/") ? prefix : prefix + "/");
        this.ttl = SessionLoop.checkTtl(ttl);
    }

    /**
     * Registers an instance with a session of its own, and registers it again whenever the session is lost or the key
     * is deleted. Returns once the instance is visible; if it throws, there are no further attempts.
     *
     * <p>This replaces an instance with the same id. To change one without a gap, register the new version and then
     * close the old handle. While both handles are open, either of them may write the key again if it is deleted.
     *
     * @return a handle that deregisters the instance, and waits up to ten seconds for that
     */
    public WatchListener.Registration register(ServiceInstance instance) {
        Op.Put put = Op.put(EndpointCodec.key(instance), EndpointCodec.value(instance));
        Session first = Session.open(store, ttl);
        try {
            try {
                store.put(put.withLease(first.leaseId()));
            } catch (OutcomeUnknownException e) {
                store.put(put.withLease(first.leaseId())); // harmless if both are applied
            }
        } catch (RuntimeException e) {
            first.close();
            throw e;
        }
        SessionLoop loop = new SessionLoop("registration", store, ttl);
        loop.start(first, session -> maintain(put, session, loop.stopSignal(), Signal.fired()));
        return loop;
    }

    /** Writes only a missing key, so that two registrations of one id do not keep replacing each other. */
    private Step maintain(Op.Put put, Session session, Signal stop, Signal start) {
        Op.Txn create = Op.when(LockKeys.createdAt(put.key(), 0)).then(put.withLease(session.leaseId()));
        return new Step(start, () -> {
            if (!session.isValid() || stop.hasFired()) {
                return null;
            }
            try {
                long revision = store.txn(create).revision();
                return maintain(
                        put,
                        session,
                        stop,
                        DeletionWatch.start(store, List.of(put.key()), revision, session.ended(), stop));
            } catch (LeaseNotFoundException e) {
                session.lose(Session.REVOKED);
                return null;
            } catch (UnavailableException | NoSpaceException e) {
                LOG.debug("retrying the registration of \"{}\"", put.key(), e);
                return maintain(put, session, stop, stop.orAfter(session.scheduler(), Session.RETRY_NANOS));
            }
        });
    }

    /** Reads the names of the services that have an instance, in ascending order. */
    public List<String> services() {
        return store.scan(KeyRange.all()).stream()
                .flatMap(entry -> decode(entry).stream())
                .map(ServiceInstance::service)
                .distinct()
                .sorted()
                .toList();
    }

    /** Reads the instances of a service, ordered by id. */
    public List<ServiceInstance> instances(String service) {
        return decodeAll(store.range(KeyRange.prefix(service + "/")).entries());
    }

    /**
     * Follows the instances of a service, ordered by id.
     *
     * @return a handle that stops observing
     */
    public WatchListener.Registration observe(String service, Observer<List<ServiceInstance>> observer) {
        return RangeView.observe(store, KeyRange.prefix(service + "/"), this::decodeAll, observer);
    }

    /**
     * Follows the instances of all services, ordered by key.
     *
     * @return a handle that stops observing
     */
    public WatchListener.Registration observe(Observer<List<ServiceInstance>> observer) {
        return RangeView.observe(store, KeyRange.all(), this::decodeAll, observer);
    }

    private List<ServiceInstance> decodeAll(Collection<KeyValue> entries) {
        return entries.stream().flatMap(entry -> decode(entry).stream()).toList();
    }

    private Optional<ServiceInstance> decode(KeyValue entry) {
        try {
            return Optional.of(
                    EndpointCodec.decode(entry.key().toString(), entry.value().toString()));
        } catch (IllegalArgumentException e) {
            // The exception is not logged, because it can quote the value, which may be another application's secret.
            if (warned.getAndSet(true)) {
                LOG.debug("skipping \"{}\", which is not an endpoint with a valid host", entry.key());
            } else {
                LOG.warn(
                        "skipping \"{}\", which is not an endpoint with a valid host; others are logged at DEBUG",
                        entry.key());
            }
            return Optional.empty();
        }
    }
}
