/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.client;

import dev.nightjar.api.etcdserverpb.AuthGrpc;
import dev.nightjar.api.etcdserverpb.ClusterGrpc;
import dev.nightjar.api.etcdserverpb.KVGrpc;
import dev.nightjar.api.etcdserverpb.LeaseGrpc;
import dev.nightjar.api.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.api.etcdserverpb.WatchCreateRequest;
import dev.nightjar.api.etcdserverpb.WatchGrpc;
import dev.nightjar.api.v1.AdminGrpc;
import dev.nightjar.api.v1.SubscriptionGrpc;
import dev.nightjar.ctl.client.ConnectionOptions.Credentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.AbstractStub;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import io.netty.channel.ChannelOption;
import io.netty.handler.ssl.SslContext;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A gRPC channel to the cluster and a factory for its stubs. Thread-safe.
 *
 * <p>The channel connects lazily. Unless noted otherwise, a stub waits for a connection to any endpoint, and its
 * deadline is the command timeout counted from the stub's creation, so obtain a new stub for each call.
 */
public final class Connection implements AutoCloseable {

    private static final Metadata.Key<String> CLIENT_VERSION = key("client-api-version");
    private static final Metadata.Key<String> HAS_LEADER = key("hasleader");
    private static final String API_VERSION = "3.7";
    private static final String DESCRIPTION_SEPARATOR = " desc = ";

    /**
     * Service config that retries idempotent calls on UNAVAILABLE. Writes are not retried because they could be applied
     * twice.
     */
    private static final Map<String, ?> RETRY_READS = Map.of(
            "methodConfig",
            List.of(Map.of(
                    "name",
                    List.of(
                            Map.of("service", "etcdserverpb.KV", "method", "Range"),
                            Map.of("service", "etcdserverpb.Cluster", "method", "MemberList"),
                            Map.of("service", "etcdserverpb.Lease", "method", "LeaseKeepAlive"),
                            Map.of("service", "etcdserverpb.Lease", "method", "LeaseLeases"),
                            Map.of("service", "etcdserverpb.Lease", "method", "LeaseTimeToLive"),
                            Map.of("service", "etcdserverpb.Maintenance", "method", "Status")),
                    "retryPolicy",
                    Map.of(
                            "maxAttempts",
                            5.0,
                            "initialBackoff",
                            "0.1s",
                            "maxBackoff",
                            "2s",
                            "backoffMultiplier",
                            2.0,
                            "retryableStatusCodes",
                            List.of("UNAVAILABLE")))));

    private final FailoverChannel channel;
    private final Duration commandTimeout;
    private final Metadata headers = new Metadata();
    private final @Nullable AuthInterceptor authInterceptor;

    private Connection(ConnectionOptions options) {
        this.channel = new FailoverChannel(options.endpoints(), endpoints -> channel(options.withEndpoints(endpoints)));
        this.commandTimeout = options.commandTimeout();
        headers.put(CLIENT_VERSION, API_VERSION);
        Credentials credentials = options.credentials();
        authInterceptor = credentials == null ? null : new AuthInterceptor(credentials, this::auth);
    }

    /**
     * Creates a channel and authenticates if the options contain credentials.
     *
     * @throws CtlException if the options are invalid or authentication fails
     */
    public static Connection open(ConnectionOptions options) {
        Connection connection = new Connection(options);
        if (connection.authInterceptor != null) {
            try {
                connection.authInterceptor.authenticate();
            } catch (StatusRuntimeException e) {
                connection.close();
                throw new CtlException(ExitCode.BAD_CONNECTION, RpcErrors.format(e.getStatus()), e);
            }
        }
        return connection;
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

    public MaintenanceGrpc.MaintenanceBlockingStub maintenance() {
        return withDeadline(MaintenanceGrpc.newBlockingStub(channel));
    }

    /** Returns a Maintenance stub without a deadline, which fails fast if no server is reachable. */
    public MaintenanceGrpc.MaintenanceStub maintenanceWithoutDeadline() {
        return withHeaders(MaintenanceGrpc.newStub(channel));
    }

    public LeaseGrpc.LeaseBlockingStub leases() {
        return withDeadline(LeaseGrpc.newBlockingStub(channel));
    }

    public AuthGrpc.AuthBlockingStub auth() {
        return withDeadline(AuthGrpc.newBlockingStub(channel));
    }

    /** Returns a Watch stub without a deadline. Its streams fail when the member loses its leader. */
    public WatchGrpc.WatchStub watch() {
        return requireLeader(withHeaders(WatchGrpc.newStub(channel)).withWaitForReady());
    }

    /**
     * Returns a Subscription stub without a deadline. Its streams fail if no server is reachable, and when the member
     * loses its leader.
     */
    public SubscriptionGrpc.SubscriptionBlockingV2Stub subscriptions() {
        return requireLeader(withHeaders(SubscriptionGrpc.newBlockingV2Stub(channel)));
    }

    /** Creates a single watcher on a dedicated stream. */
    public BlockingWatch watch(WatchCreateRequest.Builder watcher) throws InterruptedException {
        WatchGrpc.WatchStub stub = watch();
        return BlockingWatch.open(
                this,
                ClientCalls.blockingBidiStreamingCall(
                        stub.getChannel(), WatchGrpc.getWatchMethod(), stub.getCallOptions()),
                watcher,
                commandTimeout);
    }

    /**
     * Reauthenticates if a watcher was canceled because of a stale or missing token.
     *
     * @return whether the watcher should be created again on a new stream
     */
    public boolean tryReauthenticate(String cancelReason) {
        int reasonIndex = cancelReason.indexOf(DESCRIPTION_SEPARATOR);
        if (authInterceptor == null || reasonIndex < 0) {
            return false;
        }
        try {
            return authInterceptor.tryReauthenticate(
                    cancelReason.substring(reasonIndex + DESCRIPTION_SEPARATOR.length()), authInterceptor.token());
        } catch (StatusRuntimeException e) {
            if (RpcErrors.isUnavailable(e.getStatus())) {
                return true; // the next call fails with the stale token and triggers another attempt
            }
            throw e;
        }
    }

    @Override
    public void close() {
        channel.shutdownNow();
    }

    /** Adds the {@code hasleader} header, which makes a member without a leader reject the call. */
    static <S extends AbstractStub<S>> S requireLeader(S stub) {
        Metadata metadata = new Metadata();
        metadata.put(HAS_LEADER, "true");
        return stub.withInterceptors(MetadataUtils.newAttachHeadersInterceptor(metadata));
    }

    private <S extends AbstractStub<S>> S withDeadline(S stub) {
        return withHeaders(stub).withWaitForReady().withDeadlineAfter(commandTimeout.toNanos(), TimeUnit.NANOSECONDS);
    }

    private <S extends AbstractStub<S>> S withHeaders(S stub) {
        S versioned = stub.withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers));
        return authInterceptor == null ? versioned : versioned.withInterceptors(authInterceptor);
    }

    private static ManagedChannel channel(ConnectionOptions options) {
        NettyChannelBuilder builder = NettyChannelBuilder.forTarget(
                        EndpointResolverProvider.target(options.endpoints()))
                .withOption(
                        ChannelOption.CONNECT_TIMEOUT_MILLIS,
                        Math.toIntExact(Math.clamp(options.dialTimeout().toMillis(), 1, Integer.MAX_VALUE)))
                .keepAliveTime(options.keepAliveTime().toNanos(), TimeUnit.NANOSECONDS)
                .keepAliveTimeout(options.keepAliveTimeout().toNanos(), TimeUnit.NANOSECONDS)
                .defaultServiceConfig(RETRY_READS)
                .maxInboundMessageSize(Integer.MAX_VALUE);
        SslContext tls = ClientTls.forGrpc(options);
        return tls == null
                ? builder.usePlaintext().build()
                : builder.sslContext(tls).build();
    }

    private static Metadata.Key<String> key(String name) {
        return Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
    }
}
