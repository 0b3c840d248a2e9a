/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.NameResolver;
import io.grpc.Status;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class EndpointResolverTest {

    private final Map<String, List<String>> hosts = new HashMap<>();
    private final List<List<String>> results = new ArrayList<>();

    private final EndpointResolver resolver =
            new EndpointResolver(Endpoint.parseAll(List.of("a:1", "b:2")), this::lookUp, Runnable::run, Runnable::run);

    @Test
    void resolves_every_address_of_every_endpoint_in_order() {
        hosts.put("a", List.of("::1", "127.0.0.1"));
        hosts.put("b", List.of("10.0.0.2"));

        resolver.start(new Recorder());

        assertThat(results).containsExactly(List.of("0:0:0:0:0:0:0:1:1", "127.0.0.1:1", "10.0.0.2:2"));
    }

    @Test
    void refresh_finds_hosts_that_have_moved_or_were_unknown() {
        hosts.put("b", List.of("10.0.0.2"));
        resolver.start(new Recorder());

        hosts.put("a", List.of("10.0.0.1"));
        hosts.put("b", List.of("10.0.0.3"));
        resolver.refresh();

        assertThat(results).containsExactly(List.of("a:1", "10.0.0.2:2"), List.of("10.0.0.1:1", "10.0.0.3:2"));
    }

    private InetAddress[] lookUp(String host) throws UnknownHostException {
        List<String> addresses = hosts.get(host);
        if (addresses == null) {
            throw new UnknownHostException(host);
        }
        return addresses.stream().map(InetAddress::ofLiteral).toArray(InetAddress[]::new);
    }

    private final class Recorder extends NameResolver.Listener2 {
        @Override
        public void onResult(NameResolver.ResolutionResult result) {
            results.add(result.getAddressesOrError().getValue().stream()
                    .flatMap(group -> group.getAddresses().stream())
                    .map(InetSocketAddress.class::cast)
                    .map(address -> address.getHostString() + ":" + address.getPort())
                    .toList());
        }

        @Override
        public void onError(Status error) {
            throw error.asRuntimeException();
        }
    }
}
