/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.rpc.remote;

import dev.nightjar.rpc.Call;
import dev.nightjar.rpc.Credentials;
import dev.nightjar.rpc.Login;
import dev.nightjar.rpc.Request;
import dev.nightjar.rpc.Transport;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.ssl.ApplicationProtocolConfig;
import io.netty.handler.ssl.ApplicationProtocolConfig.Protocol;
import io.netty.handler.ssl.ApplicationProtocolConfig.SelectedListenerFailureBehavior;
import io.netty.handler.ssl.ApplicationProtocolConfig.SelectorFailureBehavior;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.IdentityCipherSuiteFilter;
import io.netty.handler.ssl.JdkSslContext;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * One connection to one address of a member. Once it is lost it is replaced, not used again. It has its own token,
 * because the next connection may reach a member that has restarted or was restored. Thread-safe.
 */
public final class MemberConnection implements Transport {
    /** Fixed, because gRPC's automatic tuning would let each stalled watch buffer 8 MiB. */
    private static final int STREAM_WINDOW_BYTES = 1 << 20;

    private static final ApplicationProtocolConfig ALPN = new ApplicationProtocolConfig(
            Protocol.ALPN, SelectorFailureBehavior.NO_ADVERTISE, SelectedListenerFailureBehavior.ACCEPT, "h2");

    private final Endpoint endpoint;
    private final InetAddress address;
    private final ManagedChannel channel;
    private final Login login;
    private final Runnable onTrouble;
    private final Set<RemoteCall> calls = ConcurrentHashMap.newKeySet();
    private final AtomicLong healthChecks = new AtomicLong();
    private volatile long progressAtNanos;
    private volatile boolean lost;

    /**
     * Prepares a connection, which the first call opens.
     *
     * @param onTrouble runs when the connection is lost or a call finds the member unavailable; must not block
     */
    MemberConnection(
            Endpoint endpoint,
            InetAddress address,
            FailoverRouter.Options options,
            EventLoopGroup eventLoop,
            Executor executor,
            Runnable onTrouble) {
        this(
                endpoint,
                address,
                options.tls(),
                options.credentials(),
                builder -> builder.eventLoopGroup(eventLoop)
                        .channelFactory(NioSocketChannel::new)
                        .offloadExecutor(executor),
                onTrouble);
    }

    /** Prepares a connection with the caller's own channel settings. */
    public MemberConnection(
            Endpoint endpoint,
            InetAddress address,
            TlsSource tls,
            Credentials credentials,
            Consumer<NettyChannelBuilder> settings,
            Runnable onTrouble) {
        this.endpoint = endpoint;
        this.address = address;
        this.onTrouble = onTrouble;
        login = new Login(credentials);
        // Without the host name, which gRPC rejects here if it has an underscore.
        var socketAddress = new InetSocketAddress(address.getHostAddress(), endpoint.port());
        NettyChannelBuilder builder = NettyChannelBuilder.forAddress(socketAddress)
                .overrideAuthority(endpoint.authority())
                .directExecutor()
                .flowControlWindow(STREAM_WINDOW_BYTES)
                .maxInboundMessageSize(Integer.MAX_VALUE)
                .userAgent("nightjar-client");
        if (endpoint.tls()) {
            builder.sslContext(new JdkSslContext(
                    tls.create(endpoint.host()),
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
        settings.accept(builder);
        channel = builder.build();
        observe(ConnectivityState.IDLE);
    }

    private void observe(ConnectivityState state) {
        channel.notifyWhenStateChanged(state, () -> {
            if (state == ConnectivityState.READY) {
                lost = true;
                onTrouble.run();
            } else {
                observe(channel.getState(false));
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
    Transport anonymous() {
        return new Transport() {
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
        return !lost && channel.getState(false) == ConnectivityState.READY;
    }

    /** Returns whether the connection was open and no longer is. */
    public boolean isLost() {
        return lost;
    }

    /** Returns the time since the health check started, a write succeeded, or data for an earlier call arrived. */
    long nanosSinceProgress() {
        return System.nanoTime() - progressAtNanos;
    }

    @Override
    public Call start(Request request, Map<String, String> headers) {
        Metadata metadata = new Metadata();
        headers.forEach((name, value) -> metadata.put(Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER), value));
        long checksBefore = healthChecks.get();
        RemoteCall call = new RemoteCall(channel, request, () -> onData(checksBefore), this::onEnd);
        calls.add(call);
        call.start(request.message(), metadata);
        return call;
    }

    /** Call before each health check. */
    void resetProgress() {
        healthChecks.incrementAndGet();
        progressAtNanos = System.nanoTime();
    }

    /** Only earlier calls can be ahead of the health check. A hung member may still serve later serializable reads. */
    private void onData(long checksBefore) {
        if (checksBefore < healthChecks.get()) {
            progressAtNanos = System.nanoTime();
        }
    }

    private void onEnd(RemoteCall call, Status status) {
        calls.remove(call);
        if (status.isOk() && call.kind() == Request.Kind.WRITE) {
            progressAtNanos = System.nanoTime();
        } else if (status.getCode() == Status.Code.UNAVAILABLE) {
            onTrouble.run();
        }
    }

    /** Returns whether a call is left. */
    boolean abortAllButUploads(Status reason) {
        calls.stream().filter(call -> !call.isUpload()).forEach(call -> call.abort(reason));
        return !calls.isEmpty();
    }

    List<RemoteCall> unaryCalls() {
        return calls.stream().filter(call -> call.kind().isUnary()).toList();
    }

    /** Rejects new calls, and closes the socket when the others have ended. */
    public void shutdown() {
        channel.shutdown();
    }

    /** Ends all calls and closes the socket. Idempotent. */
    public void close(Status reason) {
        channel.shutdown();
        calls.forEach(call -> call.abort(reason));
        channel.shutdownNow();
    }
}
