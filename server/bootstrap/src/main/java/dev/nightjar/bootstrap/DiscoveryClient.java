/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import com.google.protobuf.ByteString;
import dev.nightjar.base.tls.TlsFilesException;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.Discovery;
import dev.nightjar.config.InitialCluster;
import dev.nightjar.network.dns.GrpcChannels;
import dev.nightjar.network.tls.DiscoveryTls;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import io.grpc.ChannelCredentials;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.MetadataUtils;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A client for etcd's v3 discovery protocol, in which the members of a new cluster find each other through an existing
 * cluster:
 *
 * <pre>
 *   /_etcd/registry/TOKEN/_config/size   3                     set by the operator
 *   /_etcd/registry/TOKEN/members/ID     NAME=URL,NAME=URL     set by each member
 * </pre>
 *
 * <p>The first {@code size} members to register form the cluster. Not thread-safe.
 */
final class DiscoveryClient implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DiscoveryClient.class);

    /** The delay between polls for other members, and before failing over to the next endpoint. */
    private static final long RETRY_INTERVAL_MILLIS = 500;

    private static final Metadata.Key<String> TOKEN = Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER);

    private final Discovery discovery;
    private final String root;
    private final List<ManagedChannel> channels = new ArrayList<>();
    private int currentChannel;

    DiscoveryClient(Discovery discovery) throws BootstrapException {
        this.discovery = discovery;
        this.root = "/_etcd/registry/" + discovery.token() + "/";
        for (String endpoint : discovery.endpoints()) {
            channels.add(GrpcChannels.builder(endpoint.replaceFirst("^https?://", ""), credentials(endpoint))
                    .keepAliveTime(discovery.timeouts().keepaliveTime().toMillis(), TimeUnit.MILLISECONDS)
                    .keepAliveTimeout(discovery.timeouts().keepaliveTimeout().toMillis(), TimeUnit.MILLISECONDS)
                    .build());
        }
    }

    private ChannelCredentials credentials(String endpoint) throws BootstrapException {
        Discovery.Security security = discovery.security();
        boolean tlsConfigured = !security.insecureTransport()
                || !security.cert().isEmpty()
                || !security.cacert().isEmpty();
        if (endpoint.startsWith("http://") || (!endpoint.startsWith("https://") && !tlsConfigured)) {
            return InsecureChannelCredentials.create();
        }
        try {
            return DiscoveryTls.credentials(
                    security.cert(), security.key(), security.cacert(), security.insecureSkipTlsVerify());
        } catch (TlsFilesException e) {
            throw new BootstrapException(String.valueOf(e.getMessage()), e);
        }
    }

    /**
     * Registers the local member and waits, without a timeout, until all members have registered.
     *
     * @param local an initial cluster that contains only the local member
     * @return the complete initial cluster
     * @throws BootstrapException if the cluster is full or its size is not configured
     */
    InitialCluster join(InitialCluster local, String name) throws BootstrapException {
        InitialCluster registration = new InitialCluster(local.members(), discovery.token());
        String key = root + "members/" + MemberIds.memberId(registration, name);
        int clusterSize = clusterSize();
        checkClusterNotFull(key, registeredMembers(), clusterSize);
        var _ = callWithRetry(kvStub -> kvStub.put(PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .setValue(ByteString.copyFromUtf8(registration.text()))
                .build()));
        LOG.atInfo().addKeyValue("memberKey", key).log("register member itself successfully");
        List<KeyValue> members = registeredMembers();
        while (members.size() < clusterSize) {
            sleep();
            members = registeredMembers();
        }
        checkClusterNotFull(key, members, clusterSize);
        return toInitialCluster(members.subList(0, clusterSize));
    }

    private int clusterSize() throws BootstrapException {
        List<KeyValue> values = range("_config/size", "_config/size\0");
        if (values.isEmpty()) {
            throw new BootstrapException("discovery: size key not found");
        }
        try {
            int clusterSize = Integer.parseInt(values.getFirst().getValue().toStringUtf8());
            if (clusterSize > 0) {
                return clusterSize;
            }
        } catch (NumberFormatException e) {
            throw new BootstrapException("discovery: size key is bad", e);
        }
        throw new BootstrapException("discovery: size key is bad");
    }

    /** Returns the registered members in registration order. */
    private List<KeyValue> registeredMembers() throws BootstrapException {
        return range("members/", "members0").stream()
                .sorted(Comparator.comparingLong(KeyValue::getCreateRevision))
                .toList();
    }

    private static void checkClusterNotFull(String key, List<KeyValue> members, int clusterSize)
            throws BootstrapException {
        long position = members.stream()
                .takeWhile(member -> !member.getKey().toStringUtf8().equals(key))
                .count();
        if (position >= clusterSize) {
            throw new BootstrapException("discovery: cluster is full");
        }
    }

    private InitialCluster toInitialCluster(List<KeyValue> members) throws BootstrapException {
        String text = members.stream()
                .map(member -> member.getValue().toStringUtf8().strip())
                .collect(Collectors.joining(","));
        InitialCluster cluster;
        try {
            cluster = InitialCluster.parse(text, discovery.token());
        } catch (ConfigException e) {
            throw new BootstrapException("discovery: invalid peer URL", e);
        }
        if (cluster.members().size() != members.size()) {
            throw new BootstrapException("discovery: members have the same name in " + text);
        }
        return cluster;
    }

    private List<KeyValue> range(String from, String end) throws BootstrapException {
        return callWithRetry(kvStub -> kvStub.range(RangeRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8(root + from))
                        .setRangeEnd(ByteString.copyFromUtf8(root + end))
                        .build()))
                .getKvsList();
    }

    /** Runs a request, failing over between the endpoints until it succeeds or is permanently rejected. */
    private <T> T callWithRetry(Function<KVGrpc.KVBlockingStub, T> request) throws BootstrapException {
        while (true) {
            ManagedChannel channel = channels.get(currentChannel);
            try {
                return request.apply(kvStub(channel));
            } catch (StatusRuntimeException e) {
                Status.Code code = e.getStatus().getCode();
                if (code == Status.Code.PERMISSION_DENIED || code == Status.Code.INVALID_ARGUMENT) {
                    throw new BootstrapException("discovery: " + e.getMessage(), e);
                }
                LOG.atWarn()
                        .addKeyValue("endpoint", channel.authority())
                        .addKeyValue("error", e.getMessage())
                        .log("retry connecting to discovery service");
                currentChannel = (currentChannel + 1) % channels.size();
                sleep();
            }
        }
    }

    private KVGrpc.KVBlockingStub kvStub(ManagedChannel channel) {
        long timeoutMillis = discovery.timeouts().requestTimeout().toMillis();
        KVGrpc.KVBlockingStub kvStub =
                KVGrpc.newBlockingStub(channel).withDeadlineAfter(timeoutMillis, TimeUnit.MILLISECONDS);
        if (discovery.security().user().isEmpty()) {
            return kvStub;
        }
        Metadata headers = new Metadata();
        headers.put(
                TOKEN,
                AuthGrpc.newBlockingStub(channel)
                        .withDeadlineAfter(timeoutMillis, TimeUnit.MILLISECONDS)
                        .authenticate(AuthenticateRequest.newBuilder()
                                .setName(discovery.security().user())
                                .setPassword(discovery.security().password())
                                .build())
                        .getToken());
        return kvStub.withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers));
    }

    /** Waits for the retry interval, or until the client is closed. */
    private void sleep() throws BootstrapException {
        try {
            var _ = channels.getFirst().awaitTermination(RETRY_INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new BootstrapException("discovery: interrupted", e);
        }
    }

    @Override
    public void close() {
        channels.forEach(ManagedChannel::shutdownNow);
    }
}
