/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import dev.nightjar.Store;
import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Credentials;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Login;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.remote.MemberConnection;
import dev.nightjar.clientcore.store.ResumingWatch;
import dev.nightjar.clientcore.store.RpcStore;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.FindRevisionRequest;
import dev.nightjar.proto.v1.FindRevisionResponse;
import dev.nightjar.proto.v1.HistoryGrpc;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.AbstractStub;
import io.grpc.stub.MetadataUtils;
import io.netty.channel.ChannelOption;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.net.InetAddress;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/**
 * A gRPC channel to the cluster and a factory for its stubs. Thread-safe.
 *
 * <p>The channel connects lazily. Unless noted otherwise, a stub waits for a connection to any endpoint, and its
 * deadline is the command timeout counted from the stub's creation, so obtain a new stub for each call.
 */
public final class Connection implements AutoCloseable {

    private static final String API_VERSION = "3.7";

    /** Daemon threads, shared because some commands open hundreds of connections. */
    private static final CallbackThreads THREADS = new CallbackThreads(Errors.CLIENT_CLOSED);

    private final RpcChannel channel;
    private final Duration commandTimeout;

    private Connection(ConnectionOptions options) {
        SSLContext tls = ClientTls.context(options);
        var endpoints = new EndpointCursor(
                options.endpoints(),
                InetAddress::getAllByName,
                THREADS,
                (endpoint, address) -> new MemberConnection(
                        endpoint.address(tls != null), address, settings(options, tls), THREADS, () -> {}));
        commandTimeout = options.commandTimeout();
        var login = new Login(Objects.requireNonNullElse(options.credentials(), Credentials.NONE));
        channel = new RpcChannel(endpoints, login, THREADS, options.calls());
    }

    /**
     * Creates a channel and authenticates if the options contain credentials.
     *
     * @throws CtlException if the options are invalid or authentication fails
     */
    public static Connection open(ConnectionOptions options) {
        Connection connection = new Connection(options);
        if (options.credentials() != null) {
            try {
                var _ = connection.token();
            } catch (StatusRuntimeException e) {
                connection.close();
                throw new CtlException(ExitCode.BAD_CONNECTION, RpcErrors.format(e.getStatus()), e);
            }
        }
        return connection;
    }

    /** Returns false if there are no credentials, or if the cluster ignores them because authentication is disabled. */
    public boolean isLoggedIn() {
        return !token().isEmpty();
    }

    public KVGrpc.KVBlockingStub kv() {
        return withDeadline(KVGrpc.newBlockingStub(channel));
    }

    public ClusterGrpc.ClusterBlockingStub cluster() {
        return withDeadline(ClusterGrpc.newBlockingStub(channel));
    }

    public AdminGrpc.AdminBlockingStub admin() {
        return withDeadline(AdminGrpc.newBlockingStub(channel));
    }

    /** Returns an Admin stub without a deadline, which fails fast if no server is reachable. */
    public AdminGrpc.AdminBlockingStub adminWithoutDeadline() {
        return AdminGrpc.newBlockingStub(channel);
    }

    /**
     * Calls {@code History.FindRevision}.
     *
     * @throws CtlException if the server has no History service
     */
    public FindRevisionResponse findRevision(long millis) {
        try {
            return withDeadline(HistoryGrpc.newBlockingStub(channel))
                    .findRevision(
                            FindRevisionRequest.newBuilder().setTimeMs(millis).build());
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != Status.Code.UNIMPLEMENTED) {
                throw e;
            }
            throw new CtlException(
                    ExitCode.ERROR,
                    "the server does not record the times or authors of revisions; this is a Nightjar"
                            + " extension that etcd lacks",
                    e);
        }
    }

    /** Returns a History stub without a deadline, which fails fast if no server is reachable. */
    public HistoryGrpc.HistoryBlockingStub historyWithoutDeadline() {
        return HistoryGrpc.newBlockingStub(channel);
    }

    public MaintenanceGrpc.MaintenanceBlockingStub maintenance() {
        return withDeadline(MaintenanceGrpc.newBlockingStub(channel));
    }

    /** Returns a Maintenance stub without a deadline, which fails fast if no server is reachable. */
    public MaintenanceGrpc.MaintenanceStub maintenanceWithoutDeadline() {
        return MaintenanceGrpc.newStub(channel);
    }

    public LeaseGrpc.LeaseBlockingStub leases() {
        return withDeadline(LeaseGrpc.newBlockingStub(channel));
    }

    public AuthGrpc.AuthBlockingStub auth() {
        return withDeadline(AuthGrpc.newBlockingStub(channel));
    }

    /** Returns the Java client's operations on this connection, with the command timeout and the client's exceptions. */
    public Store store() {
        return new RpcStore(new Rpc(channel.router(), THREADS, commandTimeout));
    }

    /** Starts a watcher, which waits for a connection without a deadline. */
    public ResumingWatch watch(WatchCreateRequest request, Runnable listener) {
        return ResumingWatch.start(
                new Rpc(channel.router(), THREADS, Duration.ofNanos(Long.MAX_VALUE)), request, listener);
    }

    @Override
    public void close() {
        channel.close();
    }

    /** Adds the {@code hasleader} header, which makes a member without a leader reject the call. */
    static <S extends AbstractStub<S>> S requireLeader(S stub) {
        return stub.withOption(RpcChannel.REQUIRE_LEADER, true);
    }

    private <S extends AbstractStub<S>> S withDeadline(S stub) {
        return stub.withWaitForReady().withDeadlineAfter(commandTimeout.toNanos(), TimeUnit.NANOSECONDS);
    }

    private String token() {
        return channel.token(auth().getCallOptions());
    }

    static MemberConnection.Settings settings(ConnectionOptions options, @Nullable SSLContext tls) {
        return new MemberConnection.Settings(
                _ -> Objects.requireNonNull(tls),
                "",
                Objects.requireNonNullElse(options.credentials(), Credentials.NONE),
                builder -> configure(builder, options));
    }

    private static void configure(NettyChannelBuilder builder, ConnectionOptions options) {
        Metadata headers = new Metadata();
        headers.put(Metadata.Key.of("client-api-version", Metadata.ASCII_STRING_MARSHALLER), API_VERSION);
        headers.put(Metadata.Key.of("nightjar-warnings", Metadata.ASCII_STRING_MARSHALLER), "true");
        builder.eventLoopGroup(EventLoops.group())
                .channelFactory(NioSocketChannel::new)
                .withOption(
                        ChannelOption.CONNECT_TIMEOUT_MILLIS,
                        Math.clamp(options.dialTimeout().toMillis(), 1, Integer.MAX_VALUE))
                .keepAliveTime(options.keepAliveTime().toNanos(), TimeUnit.NANOSECONDS)
                .keepAliveTimeout(options.keepAliveTimeout().toNanos(), TimeUnit.NANOSECONDS)
                .initialFlowControlWindow(NettyChannelBuilder.DEFAULT_FLOW_CONTROL_WINDOW) // grows on long links
                .userAgent("nightjar-ctl")
                .intercept(MetadataUtils.newAttachHeadersInterceptor(headers), options.calls());
    }
}
