/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.listener;

import dev.nightjar.base.Supervisor;
import dev.nightjar.base.ThreadTracker;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.HttpHandler;
import dev.nightjar.wire.WireLimits;
import dev.nightjar.wire.inprocess.InProcessChannel;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.server.WireServer;
import dev.nightjar.wire.server.WireServer.ListenException;
import io.netty.handler.ssl.OpenSsl;
import java.net.SocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * The entry points for clients: the gRPC listener, the optional HTTP-only listener, and the in-process channel. The
 * gRPC listener also serves HTTP unless {@code --listen-client-http-urls} is set.
 */
public final class ClientListener {

    /** Long enough for calls that a client sent before it received the GOAWAY to arrive. */
    private static final long DRAIN_IDLE_MILLIS = 200;

    private static final HttpHandler GRPC_ONLY = exchange -> exchange.respond(
            404,
            "text/plain; charset=utf-8",
            "This port serves only gRPC. Use --listen-client-http-urls for HTTP.\n".getBytes(StandardCharsets.US_ASCII),
            Map.of());

    private final WireServer grpc;
    private final WireServer http;
    private final InProcessChannel inProcess;
    private final InFlightCalls calls;

    private ClientListener(WireServer grpc, WireServer http, InProcessChannel inProcess, InFlightCalls calls) {
        this.grpc = grpc;
        this.http = http;
        this.inProcess = inProcess;
        this.calls = calls;
    }

    /** Loads the native TLS library in the background if a listener will need it. */
    public static void preloadTls(ServerConfig config, ThreadTracker threads) {
        boolean needed = ServerUrl.firstSecure(config.peer().listenUrls()) != null
                || ServerUrl.firstSecure(ListenUrls.clientFacing(config)) != null;
        if (needed && !config.client().tls().options().jdkOnly() && EventLoops.isNativeAccessEnabled()) {
            threads.start("nightjar-prepare-tls", () -> {
                boolean _ = OpenSsl.isAvailable();
            });
        }
    }

    /** Binds the client URLs. On failure no socket is left open. */
    public static ClientListener open(
            ServerConfig config, EventLoops loops, ResourcePool pool, ClientServices services, HttpHandler handler)
            throws ListenException, ConfigException {
        List<ServerUrl> httpUrls = config.http().listenUrls();
        WireServer.Builder grpc = builder(config, loops, pool, config.client().listenUrls())
                .http(httpUrls.isEmpty() ? handler : GRPC_ONLY);
        // Where gRPC shares a TLS port with HTTP, etcd serves it through Go's HTTP server, which has no ping policy.
        grpc.tlsPingPolicy(!httpUrls.isEmpty());
        services.register(grpc);
        WireServer http = builder(config, loops, pool, httpUrls).http(handler).start();
        try {
            InProcessChannel inProcess = services.newInProcessChannel(loops, pool);
            var listener = new ClientListener(grpc.start(), http, inProcess, services.calls());
            services.onListening();
            return listener;
        } catch (ListenException e) {
            http.stopListening();
            throw e;
        }
    }

    /** Binds {@code --listen-metrics-urls}, if any, with the TLS settings and limits of the client listeners. */
    public static WireServer openMetrics(ServerConfig config, EventLoops loops, ResourcePool pool, HttpHandler handler)
            throws ListenException, ConfigException {
        return builder(config, loops, pool, config.http().metricsUrls())
                .http(handler)
                .start();
    }

    private static WireServer.Builder builder(
            ServerConfig config, EventLoops loops, ResourcePool pool, List<ServerUrl> urls) throws ConfigException {
        WireServer.Builder builder = WireServer.builder(loops)
                .limits(limits(config))
                .pool(pool)
                .reusePort(config.reusePort())
                .tlsPingPolicy(false);
        ListenUrls.toAddresses(urls).forEach(builder::listen);
        if (ServerUrl.firstSecure(urls) != null) {
            builder.tls(ListenerTls.forClients(config));
        }
        return builder;
    }

    private static WireLimits limits(ServerConfig config) {
        WireLimits defaults = WireLimits.defaults();
        ServerConfig.Grpc grpc = config.client().grpc();
        return new WireLimits(
                config.requests().maxMessageBytes(),
                defaults.maxHeaderListBytes(),
                grpc.maxConcurrentStreams(),
                grpc.keepaliveMinTime(),
                grpc.keepaliveInterval(),
                grpc.keepaliveTimeout(),
                defaults.streamQueueBytes());
    }

    public List<SocketAddress> grpcAddresses() {
        return grpc.addresses();
    }

    public List<SocketAddress> httpAddresses() {
        return http.addresses();
    }

    public InProcessChannel inProcess() {
        return inProcess;
    }

    /**
     * Closes the listeners without losing a response, and blocks until all connections are closed.
     *
     * <p>Clients get a GOAWAY and start no new calls. Watches never end by themselves, so once no other call has been
     * in flight for a moment, the remaining connections are closed and their clients fail over to another member.
     *
     * @param grace the maximum time to wait for calls in flight
     */
    public void drain(Duration grace, ScheduledExecutorService timer) {
        inProcess.close();
        CompletableFuture<Void> closed = shutdown(grace);
        var _ = calls.pollIdle();
        Future<?> poller = timer.scheduleWithFixedDelay(
                this::closeIfIdle, DRAIN_IDLE_MILLIS, DRAIN_IDLE_MILLIS, TimeUnit.MILLISECONDS);
        Supervisor.current().await(closed);
        poller.cancel(false);
    }

    /** Closes all connections immediately, and blocks until that is done. */
    public void abort() {
        inProcess.close();
        Supervisor.current().await(shutdown(Duration.ZERO));
    }

    private void closeIfIdle() {
        if (calls.pollIdle()) {
            var _ = shutdown(Duration.ZERO); // drain() waits for completion
        }
    }

    private CompletableFuture<Void> shutdown(Duration grace) {
        return CompletableFuture.allOf(grpc.shutdown(grace), http.shutdown(grace));
    }
}
