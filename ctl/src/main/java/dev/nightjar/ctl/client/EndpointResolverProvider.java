/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.client;

import io.grpc.Attributes;
import io.grpc.EquivalentAddressGroup;
import io.grpc.NameResolver;
import io.grpc.NameResolverProvider;
import io.grpc.NameResolverRegistry;
import io.grpc.StatusOr;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Resolves gRPC targets of the form {@code nightjar-endpoints:///host:port,host:port}. */
final class EndpointResolverProvider extends NameResolverProvider {

    private static final String SCHEME = "nightjar-endpoints";
    private static final int DEFAULT_PRIORITY = 5;

    static {
        NameResolverRegistry.getDefaultRegistry().register(new EndpointResolverProvider());
    }

    private EndpointResolverProvider() {}

    /** Returns the channel target for the endpoints. */
    static String target(List<Endpoint> endpoints) {
        String path = "/"
                + String.join(",", endpoints.stream().map(Endpoint::authority).toList());
        try {
            return new URI(SCHEME, "", path, null).toString();
        } catch (URISyntaxException e) {
            throw new IllegalArgumentException("invalid endpoints: " + endpoints, e);
        }
    }

    @Override
    public @Nullable NameResolver newNameResolver(URI target, NameResolver.Args args) {
        if (!SCHEME.equals(target.getScheme())) {
            return null;
        }
        return new EndpointResolver(Stream.of(target.getPath().substring(1).split(",", -1))
                .map(Endpoint::parse)
                .toList());
    }

    @Override
    public Collection<Class<? extends SocketAddress>> getProducedSocketAddressTypes() {
        return Set.of(InetSocketAddress.class);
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
        // Lower than DNS, which must remain the default for targets without a scheme.
        return DEFAULT_PRIORITY - 1;
    }

    /** Resolves to a fixed endpoint list, across which gRPC fails over. */
    private static final class EndpointResolver extends NameResolver {

        private final List<Endpoint> endpoints;

        EndpointResolver(List<Endpoint> endpoints) {
            this.endpoints = endpoints;
        }

        @Override
        public String getServiceAuthority() {
            return endpoints.getFirst().authority();
        }

        @Override
        public void start(Listener2 listener) {
            List<EquivalentAddressGroup> addresses = endpoints.stream()
                    .map(endpoint -> new EquivalentAddressGroup(
                            new InetSocketAddress(endpoint.host(), endpoint.port()),
                            Attributes.newBuilder()
                                    .set(EquivalentAddressGroup.ATTR_AUTHORITY_OVERRIDE, endpoint.authority())
                                    .build()))
                    .toList();
            listener.onResult(ResolutionResult.newBuilder()
                    .setAddressesOrError(StatusOr.fromValue(addresses))
                    .build());
        }

        @Override
        public void shutdown() {
            // No resources to release.
        }
    }
}
