/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.client;

import io.grpc.NameResolver;
import io.grpc.NameResolverProvider;
import io.grpc.NameResolverRegistry;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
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
        List<Endpoint> endpoints = Stream.of(target.getPath().substring(1).split(",", -1))
                .map(Endpoint::parse)
                .toList();
        return new EndpointResolver(
                endpoints,
                InetAddress::getAllByName,
                Objects.requireNonNull(args.getOffloadExecutor()),
                args.getSynchronizationContext());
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
}
