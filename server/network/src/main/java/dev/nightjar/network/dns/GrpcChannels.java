/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.network.dns;

import io.grpc.ChannelCredentials;
import io.grpc.EquivalentAddressGroup;
import io.grpc.Grpc;
import io.grpc.ManagedChannelBuilder;
import io.grpc.NameResolver;
import io.grpc.NameResolverProvider;
import io.grpc.NameResolverRegistry;
import io.grpc.Status;
import io.grpc.StatusOr;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.MalformedURLException;
import java.net.URI;
import java.net.URL;
import java.net.UnknownHostException;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Creates gRPC channels to any host that {@link InetAddress} resolves. gRPC's own resolver rejects names that are not
 * hosts to {@link URI}, such as the {@code stack_etcd1} of Docker Compose.
 */
public final class GrpcChannels {
    private static final String SCHEME = "host";

    private GrpcChannels() {}

    /**
     * Returns a builder for a channel that resolves the host again whenever it reconnects.
     *
     * @param address {@code host:port}, or a host for port 443
     * @throws IllegalArgumentException if the address is malformed
     */
    public static ManagedChannelBuilder<?> builder(String address, ChannelCredentials credentials) {
        URL url;
        try {
            url = URI.create("https://" + address).toURL();
        } catch (MalformedURLException e) {
            throw new IllegalArgumentException("invalid address " + address + ": " + e.getMessage(), e);
        }
        NameResolverRegistry registry = new NameResolverRegistry();
        registry.register(new Provider(url.getHost(), url.getPort() < 0 ? url.getDefaultPort() : url.getPort()));
        return Grpc.newChannelBuilder(SCHEME + ":///", credentials, registry);
    }

    private static final class Provider extends NameResolverProvider {
        private final String host;
        private final int port;

        Provider(String host, int port) {
            this.host = host;
            this.port = port;
        }

        @Override
        public NameResolver newNameResolver(URI target, NameResolver.Args args) {
            return new Resolver(host, port, args);
        }

        @Override
        public String getDefaultScheme() {
            return SCHEME;
        }

        @Override
        protected boolean isAvailable() {
            return true;
        }

        @Override
        protected int priority() {
            return 0;
        }
    }

    /** Called in the channel's synchronization context. The channel retries failed lookups with backoff. */
    private static final class Resolver extends NameResolver {
        private final String host;
        private final int port;
        private final Args args;
        private @Nullable Listener2 listener;

        Resolver(String host, int port, Args args) {
            this.host = host;
            this.port = port;
            this.args = args;
        }

        @Override
        public String getServiceAuthority() {
            return host + ":" + port;
        }

        @Override
        public void start(Listener2 newListener) {
            listener = newListener;
            refresh();
        }

        @Override
        public void refresh() {
            Objects.requireNonNull(args.getOffloadExecutor()).execute(() -> {
                ResolutionResult result = ResolutionResult.newBuilder()
                        .setAddressesOrError(lookUp())
                        .build();
                args.getSynchronizationContext().execute(() -> {
                    if (listener != null) {
                        var _ = listener.onResult2(result);
                    }
                });
            });
        }

        private StatusOr<List<EquivalentAddressGroup>> lookUp() {
            try {
                return StatusOr.fromValue(Stream.of(InetAddress.getAllByName(host))
                        .map(address -> new EquivalentAddressGroup(new InetSocketAddress(address, port)))
                        .toList());
            } catch (UnknownHostException | IllegalArgumentException e) {
                return StatusOr.fromStatus(Status.UNAVAILABLE
                        .withDescription("cannot resolve " + e.getMessage())
                        .withCause(e));
            }
        }

        @Override
        public void shutdown() {
            listener = null;
        }
    }
}
