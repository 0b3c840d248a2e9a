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
import java.net.URI;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Registers and finds the live instances of services. Thread-safe.
 *
 * <p>An instance is stored at {@code <prefix><service>/<id>}. The value is its URI, followed by a form-encoded line
 * {@code name=value} for each metadata entry. Malformed entries are ignored.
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

    /** Creates a handle with {@link #DEFAULT_PREFIX} and {@link Session#DEFAULT_TTL}. */
    public ServiceRegistry(Store store) {
        this(store, DEFAULT_PREFIX, Session.DEFAULT_TTL);
    }

    /**
     * Creates a handle, without a request.
     *
     * @param prefix the prefix of the keys; a final slash is added if it is missing
     * @param ttl how long a crashed instance stays registered
     * @throws IllegalArgumentException unless {@code ttl} is positive
     */
    public ServiceRegistry(Store store, String prefix, Duration ttl) {
        this.store = store.withNamespace(prefix.endsWith("/") ? prefix : prefix + "/");
        this.ttl = SessionLoop.checkTtl(ttl);
    }

    /**
     * Registers an instance with a session of its own, and again whenever that is lost or the key is deleted. Returns
     * once the instance is visible; if it throws, there are no further attempts.
     *
     * <p>This replaces an instance with the same id. To change one without a gap, register the new version and then
     * close the old handle. While both are open, either may restore the key once it is gone.
     *
     * @return a handle that deregisters the instance, and waits up to ten seconds for that
     */
    public WatchListener.Registration register(ServiceInstance instance) {
        Op.Put put = Op.put(instance.service() + "/" + instance.id(), encode(instance));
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
        return RangeView.observe(store, KeyRange.prefix(service + "/"), ServiceRegistry::decodeAll, observer);
    }

    /**
     * Follows the instances of all services, ordered by key.
     *
     * @return a handle that stops observing
     */
    public WatchListener.Registration observe(Observer<List<ServiceInstance>> observer) {
        return RangeView.observe(store, KeyRange.all(), ServiceRegistry::decodeAll, observer);
    }

    private static String encode(ServiceInstance instance) {
        StringBuilder text = new StringBuilder(instance.uri().toString());
        new TreeMap<>(instance.metadata())
                .forEach((name, value) -> text.append('\n')
                        .append(URLEncoder.encode(name, StandardCharsets.UTF_8))
                        .append('=')
                        .append(URLEncoder.encode(value, StandardCharsets.UTF_8)));
        return text.toString();
    }

    private static List<ServiceInstance> decodeAll(Collection<KeyValue> entries) {
        return entries.stream().flatMap(entry -> decode(entry).stream()).toList();
    }

    private static Optional<ServiceInstance> decode(KeyValue entry) {
        try {
            String[] key = splitPair(entry.key().toString(), "/");
            String[] lines = entry.value().toString().strip().split("\n", -1);
            Map<String, String> metadata = new HashMap<>();
            for (int i = 1; i < lines.length; i++) {
                String[] pair = splitPair(lines[i], "=");
                metadata.put(
                        URLDecoder.decode(pair[0], StandardCharsets.UTF_8),
                        URLDecoder.decode(pair[1], StandardCharsets.UTF_8));
            }
            return Optional.of(new ServiceInstance(key[0], key[1], URI.create(lines[0]), metadata));
        } catch (IllegalArgumentException e) {
            LOG.debug("\"{}\" is not a service instance", entry.key(), e);
            return Optional.empty();
        }
    }

    private static String[] splitPair(String text, String separator) {
        if (!text.contains(separator)) {
            throw new IllegalArgumentException("\"" + separator + "\" is missing");
        }
        return text.split(separator, 2);
    }
}
