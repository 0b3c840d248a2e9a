/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Credentials;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.remote.MemberConnection;
import dev.nightjar.clientcore.remote.TlsSource;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

class EndpointCursorTest {
    @AutoClose
    private final CallbackThreads threads = new CallbackThreads(Errors.CLIENT_CLOSED);

    private final Map<String, List<String>> hosts = new HashMap<>(Map.of("b", List.of("10.0.0.2")));
    private final List<String> tried = new ArrayList<>();
    private final EndpointCursor cursor = new EndpointCursor(
            Endpoint.parseAll(List.of("a:1", "", "b:2")), this::lookUp, Runnable::run, this::connect);

    @Test
    void tries_every_address_of_every_endpoint_in_order() {
        hosts.put("a", List.of("::1", "127.0.0.1"));

        advance(3);

        assertThat(tried).containsExactly("0:0:0:0:0:0:0:1:1", "127.0.0.1:1", "10.0.0.2:2");
    }

    @Test
    void next_round_finds_hosts_that_have_moved_or_were_unknown() {
        advance(2);
        hosts.put("a", List.of("10.0.0.1"));
        hosts.put("b", List.of("10.0.0.3"));
        advance(2);

        assertThat(tried).containsExactly("10.0.0.2:2", "10.0.0.1:1", "10.0.0.3:2");
    }

    @Test
    void calls_that_fail_together_advance_once() {
        var shared = cursor.current();

        cursor.advance(shared, false);
        cursor.advance(shared, false);

        assertThat(cursor.position()).isOne();
    }

    private void advance(int times) {
        for (int i = 0; i < times; i++) {
            cursor.advance(cursor.current(), false);
        }
    }

    private MemberConnection connect(Endpoint endpoint, InetAddress address) {
        tried.add(address.getHostAddress() + ":" + endpoint.port());
        return new MemberConnection(
                endpoint.address(false),
                address,
                new MemberConnection.Settings(TlsSource.ofPemFiles(null, null, null), "", Credentials.NONE, _ -> {}),
                threads,
                () -> {});
    }

    private InetAddress[] lookUp(String host) throws UnknownHostException {
        List<String> addresses = hosts.get(host);
        if (addresses == null) {
            throw new UnknownHostException(host);
        }
        return addresses.stream().map(InetAddress::ofLiteral).toArray(InetAddress[]::new);
    }
}
