/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.transport;

import dev.nightjar.wire.HttpHandler;
import dev.nightjar.wire.UpgradeHandler;
import dev.nightjar.wire.WireLimits;
import dev.nightjar.wire.WireObserver;
import java.time.Duration;
import java.util.Map;

/**
 * The configuration that all connections of a port share.
 *
 * @param http serves the requests that are not gRPC
 * @param upgrades the handlers of upgrade requests, by protocol
 * @param tlsPingPolicy whether {@link WireLimits#keepaliveMinTime} also applies to TLS connections
 */
public record PortConfig(
        HttpHandler http,
        Map<String, UpgradeHandler> upgrades,
        WireLimits limits,
        WireObserver observer,
        Tuning tuning,
        boolean tlsPingPolicy) {

    /**
     * Protective limits that have no flag. Tests lower them in order to reach them.
     *
     * @param handshakeTimeout how long a client may take to show its protocol and complete the TLS handshake, from its
     *     first byte or, if TLS is required, from connecting. It is extended if the connection has to wait for memory
     * @param headerTimeout how long a client may take to complete the HTTP/2 preface or to send the headers of an
     *     HTTP/1.1 request
     * @param maxLargeResponseBytes see {@link ResponseLimiter}
     * @param maxRstFrames the number of RST_STREAM frames that a client may send or provoke in 30 seconds
     */
    public record Tuning(
            Duration handshakeTimeout, Duration headerTimeout, long maxLargeResponseBytes, int maxRstFrames) {
        /** Matches etcd. */
        private static final Duration HANDSHAKE_TIMEOUT = Duration.ofSeconds(10);

        /** Enough to saturate any network. */
        private static final long MAX_LARGE_RESPONSE_BYTES = 64L << 20;

        /** Matches etcd. */
        private static final Duration HEADER_TIMEOUT = Duration.ofMinutes(5);

        /** Permits clients that cancel many short watches; a rapid reset attack sends thousands per second. */
        private static final int MAX_RST_FRAMES = 50_000;

        /** @param offHeapBytes the limit of the port's pool */
        public static Tuning of(long offHeapBytes) {
            long largeBytes = Math.min(MAX_LARGE_RESPONSE_BYTES, offHeapBytes / 8);
            return new Tuning(HANDSHAKE_TIMEOUT, HEADER_TIMEOUT, largeBytes, MAX_RST_FRAMES);
        }
    }
}
