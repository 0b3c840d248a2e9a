/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.client;

import dev.nightjar.Member;
import dev.nightjar.Store;
import dev.nightjar.StoreObserver;
import dev.nightjar.UnavailableException;
import dev.nightjar.WatchListener;
import dev.nightjar.base.Endpoint;
import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Credentials;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Observers;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.clientcore.remote.FailoverRouter;
import dev.nightjar.clientcore.remote.MemberConnection;
import dev.nightjar.clientcore.remote.TlsSource;
import dev.nightjar.clientcore.store.RpcStore;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/**
 * A connection to a Nightjar or etcd cluster. Thread-safe; an application needs only one.
 *
 * <pre>{@code
 * try (NightjarClient client = NightjarClient.connect("http://localhost:2379")) {
 *     client.store().put("greeting", "hello");
 * }
 * }</pre>
 *
 * <p>The client uses one member at a time, chosen at random, and checks its health continuously. It moves to another
 * when that member is dead, hung or cut off from its leader, and resumes watches, subscriptions and caches there. It
 * never gives up. All its threads are daemon threads.
 */
public final class NightjarClient implements AutoCloseable {
    private final CallbackThreads threads = new CallbackThreads(Errors.CLIENT_CLOSED);
    private final StateListeners states = new StateListeners(threads);
    private final FailoverRouter router;
    private final RpcStore store;

    private NightjarClient(
            FailoverRouter.Options options, Duration requestTimeout, String namespace, Observers observers) {
        router = new FailoverRouter(
                options,
                threads,
                connected -> states.set(connected ? ConnectionState.CONNECTED : ConnectionState.RECONNECTING));
        store = new RpcStore(new Rpc(router, threads, requestTimeout, observers)).withNamespace(namespace);
    }

    /** Creates a client with the default settings; see {@link Builder#endpoints(String...)} and {@link Builder#build}. */
    public static NightjarClient connect(String... endpoints) {
        return builder().endpoints(endpoints).build();
    }

    /** Returns a builder with the default settings. */
    public static Builder builder() {
        return new Builder();
    }

    /** Returns the store of the cluster. */
    public Store store() {
        return store;
    }

    /** Returns the members of the cluster. Blocks and throws like a read of the {@link #store}. */
    public List<Member> members() {
        return store.members();
    }

    /** Returns the result of the latest health check. Does not block. */
    public ConnectionState state() {
        return states.state();
    }

    /** Returns the endpoint in use, or an empty optional unless the state is {@link ConnectionState#CONNECTED}. */
    public Optional<URI> endpoint() {
        return router.endpoint().map(endpoint -> URI.create(endpoint.toString()));
    }

    /**
     * Adds a listener that receives the current state and then each change. Calls do not overlap, and run on a callback
     * thread that may block and may use the client. A listener that falls 64 changes behind misses some of them.
     *
     * @return a handle that removes the listener
     */
    public WatchListener.Registration addStateListener(Consumer<ConnectionState> listener) {
        return states.add(Objects.requireNonNull(listener, "listener"));
    }

    /**
     * Waits until the state is {@link ConnectionState#CONNECTED}. Use it to fail early; requests wait by themselves. A
     * wrong password is reported by the first request.
     *
     * @throws UnavailableException with the error of each endpoint if the timeout elapses; also if the thread is
     *     interrupted or the client is closed
     */
    public void awaitConnected(Duration timeout) {
        try {
            router.awaitConnected(timeout);
        } catch (RpcException e) {
            throw Errors.of(e.status());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new UnavailableException("interrupted while waiting for a connection", e);
        }
    }

    /**
     * Closes the connection. Open requests, watches and caches fail with {@link UnavailableException}; leases are not
     * revoked. Waits up to two seconds for running callbacks and then interrupts them, unless this method is called
     * from a callback. Idempotent.
     */
    @Override
    public void close() {
        router.close();
        states.set(ConnectionState.CLOSED);
        threads.close();
    }

    @Override
    public String toString() {
        return "NightjarClient[state=" + state()
                + endpoint().map(uri -> ", endpoint=" + uri).orElse("") + "]";
    }

    /** The settings of a client. Not thread-safe. */
    public static final class Builder {
        private List<String> endpoints = List.of("localhost:2379");
        private Credentials credentials = Credentials.NONE;
        private @Nullable Path trustedCertificates;
        private @Nullable Path certificate;
        private @Nullable Path key;
        private @Nullable Supplier<SSLContext> sslContext;
        private String serverName = "";
        private String namespace = "";
        private Observers observers = Observers.NONE;
        private boolean discovery = true;
        private Duration requestTimeout = Duration.ofSeconds(10);
        private Duration failoverTimeout = Duration.ofSeconds(2);

        private Builder() {}

        /**
         * Sets the members or load balancers of one cluster; the default is {@code localhost:2379}. All addresses of a
         * host name are tried, in random order.
         *
         * @param endpoints {@code http://host:port}, {@code https://host:port}, or {@code host:port}, which uses TLS if
         *     any TLS setting is made; each may be a comma-separated list. A URL without a port uses port 80 or 443
         * @throws IllegalArgumentException if one contains a user or password; see {@link #login}
         */
        public Builder endpoints(String... endpoints) {
            Stream.of(endpoints).forEach(Endpoint::checkNoCredentials); // a password may contain a comma
            this.endpoints = Stream.of(endpoints)
                    .flatMap(list -> Stream.of(list.split(",")))
                    .filter(text -> !text.isBlank())
                    .toList();
            return this;
        }

        /** Like {@link #endpoints(String...)}. */
        public Builder endpoints(Collection<URI> endpoints) {
            return endpoints(endpoints.stream().map(URI::toString).toArray(String[]::new));
        }

        /**
         * Sets whether the client may also fail over to the client URLs that the voting members advertise; the default
         * is true. Turn it off if all traffic has to pass a proxy.
         */
        public Builder discovery(boolean enabled) {
            discovery = enabled;
            return this;
        }

        /** Logs in as a user, and again whenever the token has expired. Harmless while authentication is disabled. */
        public Builder login(String user, String password) {
            credentials = new Credentials.Password(user, password);
            return this;
        }

        /**
         * Trusts the certificates in a PEM file instead of those of the Java runtime. The file is read for each new
         * connection, so it can be replaced while the client runs.
         */
        public Builder trustedCertificates(Path file) {
            trustedCertificates = Objects.requireNonNull(file, "file");
            return this;
        }

        /**
         * Presents a client certificate. The PEM files are read for each new connection, so they can be replaced while
         * the client runs.
         *
         * @param key unencrypted, in PKCS #1, PKCS #8 or SEC 1 format
         */
        public Builder clientCertificate(Path certificate, Path key) {
            this.certificate = Objects.requireNonNull(certificate, "certificate");
            this.key = Objects.requireNonNull(key, "key");
            return this;
        }

        /** Uses a TLS context instead of PEM files. Host names are verified. */
        public Builder sslContext(SSLContext context) {
            Objects.requireNonNull(context, "context");
            return sslContext(() -> context);
        }

        /** Like {@link #sslContext(SSLContext)}, with a thread-safe supplier that is called for each new connection. */
        public Builder sslContext(Supplier<SSLContext> contexts) {
            sslContext = Objects.requireNonNull(contexts, "contexts");
            return this;
        }

        /**
         * Sets the name that is sent to each server and that its certificate must have, instead of the host of its
         * endpoint. Use it to connect through a tunnel, or to an IP address.
         */
        public Builder tlsServerName(String name) {
            serverName = Objects.requireNonNull(name, "name");
            return this;
        }

        /** Confines the store to the keys with a prefix; see {@link Store#withNamespace}. */
        public Builder namespace(String prefix) {
            namespace = Objects.requireNonNull(prefix, "prefix");
            return this;
        }

        /** Adds an observer for metrics or tracing; see {@link Store#withObserver}. */
        public Builder observer(StoreObserver observer) {
            observers = observers.with(observer);
            return this;
        }

        /**
         * Sets the deadline of each request, which covers connecting, logging in and retries; the default is 10 seconds.
         *
         * @throws IllegalArgumentException unless {@code timeout} is positive
         */
        public Builder requestTimeout(Duration timeout) {
            if (timeout.isNegative() || timeout.isZero()) {
                throw new IllegalArgumentException("the request timeout is not positive: " + timeout);
            }
            requestTimeout = timeout;
            return this;
        }

        /**
         * Sets how long a health check may take before the client looks for another member; the default is 2 seconds.
         * Checks are sent at half this interval. A write of 16 KiB or more is not abandoned before its deadline,
         * because it may still be uploading.
         *
         * @throws IllegalArgumentException unless {@code timeout} is between 200 milliseconds and one hour
         */
        public Builder failoverTimeout(Duration timeout) {
            if (timeout.compareTo(Duration.ofMillis(200)) < 0 || timeout.compareTo(Duration.ofHours(1)) > 0) {
                throw new IllegalArgumentException(
                        "the failover timeout is not between 200 milliseconds and one hour: " + timeout);
            }
            failoverTimeout = timeout;
            return this;
        }

        /**
         * Creates a client, which connects in the background. The cluster need not be running yet.
         *
         * @throws IllegalArgumentException if there is no endpoint or a malformed one, a PEM file is unusable, or the
         *     TLS settings contradict each other or an {@code http} endpoint
         */
        public NightjarClient build() {
            Supplier<SSLContext> contexts = sslContext;
            boolean pemFiles = trustedCertificates != null || certificate != null;
            if (pemFiles && contexts != null) {
                throw new IllegalArgumentException("use either PEM files or an SSLContext");
            }
            boolean secure = pemFiles
                    || contexts != null
                    || !serverName.isEmpty()
                    || endpoints.stream().anyMatch(text -> text.contains("https://"));
            List<Endpoint> parsed = new ArrayList<>();
            for (String text : endpoints) {
                Endpoint endpoint = Endpoint.parse(text, secure);
                if (secure && !endpoint.tls()) {
                    throw new IllegalArgumentException(
                            "the client uses TLS, but the endpoint " + endpoint + " does not");
                }
                parsed.add(endpoint);
            }
            if (parsed.isEmpty()) {
                throw new IllegalArgumentException("at least one endpoint is required");
            }
            Collections.shuffle(parsed);
            TlsSource tls = contexts == null
                    ? TlsSource.ofPemFiles(trustedCertificates, certificate, key)
                    : host -> contexts.get();
            if (pemFiles) {
                var unused = tls.create(""); // reports unusable files now
            }
            return new NightjarClient(
                    new FailoverRouter.Options(
                            parsed,
                            new MemberConnection.Settings(tls, serverName, credentials, channel -> {}),
                            discovery,
                            failoverTimeout),
                    requestTimeout,
                    namespace,
                    observers);
        }
    }
}
