/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.client;

import io.grpc.Attributes;
import io.grpc.EquivalentAddressGroup;
import io.grpc.NameResolver;
import io.grpc.StatusOr;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Resolves a list of endpoints to all of their addresses, across which gRPC fails over. gRPC calls {@link #refresh}
 * when a connection fails, so a member that has moved is found again. Confined to the channel's synchronization
 * context.
 */
final class EndpointResolver extends NameResolver {

    /** A blocking host name lookup. */
    interface HostLookup {
        InetAddress[] addresses(String host) throws UnknownHostException;
    }

    private final List<Endpoint> endpoints;
    private final HostLookup lookup;
    private final Executor lookupExecutor;
    private final Executor synchronizationContext;
    private @Nullable Listener2 listener;
    private boolean resolving;

    EndpointResolver(
            List<Endpoint> endpoints, HostLookup lookup, Executor lookupExecutor, Executor synchronizationContext) {
        this.endpoints = endpoints;
        this.lookup = lookup;
        this.lookupExecutor = lookupExecutor;
        this.synchronizationContext = synchronizationContext;
    }

    @Override
    public String getServiceAuthority() {
        return endpoints.getFirst().authority();
    }

    @Override
    public void start(Listener2 newListener) {
        listener = newListener;
        refresh();
    }

    @Override
    public void refresh() {
        if (resolving) {
            return;
        }
        resolving = true;
        lookupExecutor.execute(() -> {
            List<EquivalentAddressGroup> groups =
                    endpoints.stream().map(this::resolve).toList();
            synchronizationContext.execute(() -> publish(groups));
        });
    }

    private EquivalentAddressGroup resolve(Endpoint endpoint) {
        List<SocketAddress> addresses;
        try {
            addresses = Stream.of(lookup.addresses(endpoint.host()))
                    .<SocketAddress>map(address -> new InetSocketAddress(address, endpoint.port()))
                    .toList();
        } catch (UnknownHostException e) {
            // The connection attempt reports the error, and gRPC continues with the next endpoint.
            addresses = List.of(InetSocketAddress.createUnresolved(endpoint.host(), endpoint.port()));
        }
        return new EquivalentAddressGroup(
                addresses,
                Attributes.newBuilder()
                        .set(EquivalentAddressGroup.ATTR_AUTHORITY_OVERRIDE, endpoint.authority())
                        .build());
    }

    private void publish(List<EquivalentAddressGroup> groups) {
        resolving = false;
        if (listener != null) {
            var _ = listener.onResult2(ResolutionResult.newBuilder()
                    .setAddressesOrError(StatusOr.fromValue(groups))
                    .build());
        }
    }

    @Override
    public void shutdown() {
        listener = null;
    }
}
