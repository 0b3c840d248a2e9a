/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.WireLimits;
import dev.nightjar.wire.server.WireServer;
import dev.nightjar.wire.testing.EchoHandlers;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Runs the same interoperability cases with three independent gRPC implementations. */
@Timeout(value = 15, unit = TimeUnit.MINUTES)
@Tag("ecosystem")
class WireClientsTest {

    private static final int MAX_MESSAGE_BYTES = 5 << 20;

    private static final List<String> CASES = List.of(
            "unary",
            "empty-message",
            "client-stream",
            "server-stream-slow-reader",
            "bidi",
            "half-close-keeps-stream",
            "cancel",
            "deadline",
            "gzip",
            "metadata",
            "percent-encoded-message",
            "large-message",
            "parallel-calls",
            "unimplemented",
            "too-large-message",
            "killed-client");

    @Test
    void grpc_go_passes_all_cases() throws Exception {
        assertAllCasesPass(ExternalClient.GO);
    }

    @Test
    void grpc_js_passes_all_cases() throws Exception {
        assertAllCasesPass(ExternalClient.NODE);
    }

    @Test
    void grpc_python_passes_all_cases() throws Exception {
        assertAllCasesPass(ExternalClient.PYTHON);
    }

    private static void assertAllCasesPass(ExternalClient client) throws Exception {
        var echo = new EchoHandlers();
        try (var eventLoops = EventLoops.create(2)) {
            WireServer server = echo.addTo(WireServer.builder(eventLoops))
                    .listen(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                    .limits(limits())
                    .start();
            int port = ((InetSocketAddress) server.addresses().getFirst()).getPort();
            List<String> output = client.run("127.0.0.1:" + port);
            server.shutdown(Duration.ZERO).get(60, TimeUnit.SECONDS);
            assertThat(output).containsExactlyElementsOf(expected().toList());
        }
        assertThat(echo.peakQueuedBytes.get())
                .as("peak bytes queued for the slow reader, bounded by the queue limit plus one message")
                .isPositive()
                .isLessThan(WireLimits.defaults().streamQueueBytes() + 20_000L);
    }

    private static Stream<String> expected() {
        return CASES.stream().map(name -> "ok " + name);
    }

    private static WireLimits limits() {
        WireLimits defaults = WireLimits.defaults();
        return new WireLimits(
                MAX_MESSAGE_BYTES,
                defaults.maxHeaderListBytes(),
                defaults.maxConcurrentStreams(),
                defaults.keepaliveMinTime(),
                defaults.keepaliveInterval(),
                defaults.keepaliveTimeout(),
                defaults.streamQueueBytes());
    }
}
