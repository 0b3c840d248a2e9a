/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.remote;

import dev.nightjar.base.Endpoint;
import dev.nightjar.clientcore.Call;
import dev.nightjar.clientcore.CallTransport;
import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Credentials;
import dev.nightjar.clientcore.Login;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Scheduler;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.handler.ssl.ApplicationProtocolConfig;
import io.netty.handler.ssl.ApplicationProtocolConfig.Protocol;
import io.netty.handler.ssl.ApplicationProtocolConfig.SelectedListenerFailureBehavior;
import io.netty.handler.ssl.ApplicationProtocolConfig.SelectorFailureBehavior;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.IdentityCipherSuiteFilter;
import io.netty.handler.ssl.JdkSslContext;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * The connection to one address of a member. It is opened again after a GOAWAY, which proxies send routinely. If that
 * fails, it is lost, and is replaced rather than used again. It has its own token, because its successor may reach a member
 * that has restarted or was restored. Thread-safe.
 */
public final class MemberConnection implements CallTransport {
    /** Fixed, because gRPC's automatic tuning would let each stalled watch buffer 8 MiB. */
    private static final int STREAM_WINDOW_BYTES = 1 << 20;

    /** Further streams get further channels. Proxies allow 100 to 128, and requests need some of those. */
    private static final int MAX_STREAMS_PER_CHANNEL = 64;

    private static final ApplicationProtocolConfig ALPN = new ApplicationProtocolConfig(
            Protocol.ALPN, SelectorFailureBehavior.NO_ADVERTISE, SelectedListenerFailureBehavior.ACCEPT, "h2");

    /**
     * How to connect to any member.
     *
     * @param serverName the name that certificates must have; empty for the host of each endpoint
     * @param channel changes the settings of each channel
     */
    public record Settings(
            TlsSource tls, String serverName, Credentials credentials, Consumer<NettyChannelBuilder> channel) {}

    private final Endpoint endpoint;
    private final InetAddress address;
    private final Supplier<ManagedChannel> newChannel;
    private final ManagedChannel channel;
    private final CallbackThreads threads;
    private final Scheduler scheduler;
    private final Login login;
    private final Runnable onTrouble;
    private final Set<RemoteCall> calls = ConcurrentHashMap.newKeySet();
    private final AtomicLong healthChecks = new AtomicLong();
    private volatile long progressAtNanos;
    private volatile boolean opened;
    private volatile boolean lost;

    /** Each channel, with the number of its streams. Guarded by itself. */
    private final Map<ManagedChannel, Integer> channels = new LinkedHashMap<>();

    /** Guarded by itself. */
    private final List<WatchMultiplexer> sharedWatchStreams = new ArrayList<>();

    private volatile WatchMultiplexer.Server server = WatchMultiplexer.Server.UNKNOWN;

    /**
     * Prepares a connection, which the first call opens.
     *
     * @param onTrouble runs when the connection ends or a call finds the member unavailable; must not block
     */
    public MemberConnection(
            Endpoint endpoint, InetAddress address, Settings settings, CallbackThreads threads, Runnable onTrouble) {
        this(
                endpoint,
                address,
                settings.credentials(),
                nettyChannels(endpoint, address, settings, threads),
                threads,
                onTrouble);
    }

    MemberConnection(
            Endpoint endpoint,
            InetAddress address,
            Credentials credentials,
            Supplier<ManagedChannel> newChannel,
            CallbackThreads threads,
            Runnable onTrouble) {
        this.newChannel = newChannel;
        this.threads = threads;
        this.endpoint = endpoint;
        this.address = address;
        this.onTrouble = onTrouble;
        scheduler = threads.scheduler();
        login = new Login(credentials);
        channel = newChannel.get();
        channels.put(channel, 0);
        observe(ConnectivityState.IDLE);
    }

    private static Supplier<ManagedChannel> nettyChannels(
            Endpoint endpoint, InetAddress address, Settings settings, Executor threads) {
        String name = settings.serverName().isEmpty() ? endpoint.host() : settings.serverName();
        // Without the host name, which gRPC rejects here if it has an underscore.
        var socketAddress = new InetSocketAddress(address.getHostAddress(), endpoint.port());
        NettyChannelBuilder builder = NettyChannelBuilder.forAddress(socketAddress)
                .overrideAuthority(new Endpoint(endpoint.tls(), name, endpoint.port()).authority())
                .offloadExecutor(threads)
                .directExecutor()
                .flowControlWindow(STREAM_WINDOW_BYTES)
                .maxInboundMessageSize(Integer.MAX_VALUE)
                .userAgent("nightjar-client");
        if (endpoint.tls()) {
            builder.sslContext(new JdkSslContext(
                    settings.tls().create(name),
                    true,
                    null,
                    IdentityCipherSuiteFilter.INSTANCE,
                    ALPN,
                    ClientAuth.NONE,
                    null,
                    false));
        } else {
            builder.usePlaintext();
        }
        settings.channel().accept(builder);
        return builder::build;
    }

    private void observe(ConnectivityState state) {
        channel.notifyWhenStateChanged(state, () -> {
            ConnectivityState next = channel.getState(false);
            opened |= state == ConnectivityState.READY || next == ConnectivityState.READY;
            if (opened && (next == ConnectivityState.TRANSIENT_FAILURE || next == ConnectivityState.SHUTDOWN)) {
                lost = true;
            } else {
                observe(next);
            }
            if (lost || state == ConnectivityState.READY) {
                onTrouble.run();
            }
        });
    }

    public Endpoint endpoint() {
        return endpoint;
    }

    InetAddress address() {
        return address;
    }

    @Override
    public Login login() {
        return login;
    }

    /** Returns a view that sends no token. */
    CallTransport anonymous() {
        return new CallTransport() {
            @Override
            public Call start(Request request, Map<String, String> headers) {
                return MemberConnection.this.start(request, headers);
            }

            @Override
            public Login login() {
                return new Login(Credentials.NONE);
            }
        };
    }

    /** Returns whether the server has completed the HTTP/2 handshake, and the connection has not been lost since. */
    public boolean isOpen() {
        ConnectivityState state = channel.getState(false);
        return !lost
                && (state == ConnectivityState.READY
                        || (opened && (state == ConnectivityState.IDLE || state == ConnectivityState.CONNECTING)));
    }

    /** Returns whether the connection was open and no longer is. */
    public boolean isLost() {
        return lost;
    }

    /** Returns the time since the health check started, a write succeeded, or data for an earlier call arrived. */
    long nanosSinceProgress() {
        return scheduler.nanoTime() - progressAtNanos;
    }

    @Override
    public Call start(Request request, Map<String, String> headers) {
        return request.kind().isWatch() ? startWatcher(request, headers) : startCall(request, headers);
    }

    private Call startWatcher(Request request, Map<String, String> headers) {
        synchronized (sharedWatchStreams) {
            sharedWatchStreams.removeIf(WatchMultiplexer::isClosed);
            if (request.kind() == Request.Kind.SHARED_WATCH) {
                for (WatchMultiplexer stream : sharedWatchStreams) {
                    Call watcher = stream.tryAdd(request, headers);
                    if (watcher != null) {
                        return watcher;
                    }
                }
            }
            var stream = new WatchMultiplexer(
                    request, headers, threads, first -> startCall(first, headers), known -> server = known);
            if (request.kind() == Request.Kind.SHARED_WATCH) {
                sharedWatchStreams.add(stream);
            }
            return stream.start(request);
        }
    }

    private RemoteCall startCall(Request request, Map<String, String> headers) {
        Metadata metadata = new Metadata();
        headers.forEach((name, value) -> metadata.put(Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER), value));
        long checksBefore = healthChecks.get();
        ManagedChannel target = request.kind().isUnary() ? channel : addStream();
        RemoteCall call = new RemoteCall(target, request, scheduler, () -> onData(checksBefore), (ended, status) -> {
            if (!request.kind().isUnary()) {
                synchronized (channels) {
                    channels.merge(target, -1, Integer::sum);
                }
            }
            if (status.equals(RemoteCall.SILENT) && !target.equals(channel)) {
                target.enterIdle(); // no health check covers its connection, so the next stream gets a new one
            }
            onEnd(ended, status);
        });
        calls.add(call);
        call.start(request.message(), metadata);
        return call;
    }

    private ManagedChannel addStream() {
        synchronized (channels) {
            ManagedChannel target = channels.entrySet().stream()
                    .filter(entry -> entry.getValue() < MAX_STREAMS_PER_CHANNEL || channel.isShutdown())
                    .map(Map.Entry::getKey)
                    .findFirst()
                    .orElseGet(newChannel);
            channels.merge(target, 1, Integer::sum);
            return target;
        }
    }

    private List<ManagedChannel> channels() {
        synchronized (channels) {
            return List.copyOf(channels.keySet());
        }
    }

    /** Returns what the last watcher has found at the other end. */
    WatchMultiplexer.Server server() {
        return server;
    }

    /** Call before each health check. */
    void resetProgress() {
        healthChecks.incrementAndGet();
        progressAtNanos = scheduler.nanoTime();
    }

    /** Only earlier calls can be ahead of the health check. A hung member may still serve later serializable reads. */
    private void onData(long checksBefore) {
        if (checksBefore < healthChecks.get()) {
            progressAtNanos = scheduler.nanoTime();
        }
    }

    private void onEnd(RemoteCall call, Status status) {
        calls.remove(call);
        if (status.isOk() && call.kind() == Request.Kind.WRITE) {
            progressAtNanos = scheduler.nanoTime();
        } else if (status.getCode() == Status.Code.UNAVAILABLE) {
            onTrouble.run();
        }
    }

    /** Returns whether a call is left. */
    boolean abortAllButUploads(Status reason) {
        calls.stream().filter(call -> !call.isUpload()).forEach(call -> call.abort(reason));
        return !calls.isEmpty();
    }

    List<RemoteCall> calls() {
        return List.copyOf(calls);
    }

    /** Rejects new calls, and closes the socket when the others have ended. */
    public void shutdown() {
        channel.shutdown(); // first, so that no further one is added
        channels().forEach(ManagedChannel::shutdown);
    }

    /** Ends all calls and closes the socket. Idempotent. */
    public void close(Status reason) {
        shutdown();
        calls.forEach(call -> call.abort(reason));
        channels().forEach(ManagedChannel::shutdownNow);
    }
}
