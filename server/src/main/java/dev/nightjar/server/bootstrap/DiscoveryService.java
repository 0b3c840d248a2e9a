/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.bootstrap;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.AuthGrpc;
import dev.nightjar.api.etcdserverpb.AuthenticateRequest;
import dev.nightjar.api.etcdserverpb.KVGrpc;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.api.mvccpb.KeyValue;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.Discovery;
import dev.nightjar.server.config.InitialCluster;
import dev.nightjar.server.security.tls.OutgoingTls;
import dev.nightjar.server.security.tls.TlsFilesException;
import io.grpc.ChannelCredentials;
import io.grpc.Grpc;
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
 * Another cluster, in which the members of a new one find each other. Somebody has set their number there:
 *
 * <pre>
 *   /_etcd/registry/TOKEN/_config/size   3
 *   /_etcd/registry/TOKEN/members/ID     NAME=URL,NAME=URL,…   by each member itself
 * </pre>
 *
 * <p>Who registers first is in, until there are as many. Used by the thread that starts a server; loaded only if there
 * is such a cluster.
 */
final class DiscoveryService implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DiscoveryService.class);

    /** Between two looks for the others, and before another endpoint is tried. */
    private static final long PAUSE_MILLIS = 500;

    private static final Metadata.Key<String> TOKEN = Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER);

    private final Discovery discovery;
    private final String root;
    private final List<ManagedChannel> channels = new ArrayList<>();
    private int current;

    DiscoveryService(Discovery discovery) throws BootstrapException {
        this.discovery = discovery;
        this.root = "/_etcd/registry/" + discovery.token() + "/";
        for (String endpoint : discovery.endpoints()) {
            channels.add(Grpc.newChannelBuilder(endpoint.replaceFirst("^https?://", ""), credentials(endpoint))
                    .keepAliveTime(discovery.pace().keepaliveTime().toMillis(), TimeUnit.MILLISECONDS)
                    .keepAliveTimeout(discovery.pace().keepaliveTimeout().toMillis(), TimeUnit.MILLISECONDS)
                    .build());
        }
    }

    private ChannelCredentials credentials(String endpoint) throws BootstrapException {
        Discovery.Access access = discovery.access();
        boolean isGiven = !access.insecureTransport()
                || !access.cert().isEmpty()
                || !access.cacert().isEmpty();
        if (endpoint.startsWith("http://") || (!endpoint.startsWith("https://") && !isGiven)) {
            return InsecureChannelCredentials.create();
        }
        try {
            return OutgoingTls.open(access.cert(), access.key(), access.cacert(), access.insecureSkipTlsVerify())
                    .credentials();
        } catch (TlsFilesException e) {
            throw new BootstrapException(String.valueOf(e.getMessage()), e);
        }
    }

    /**
     * Registers a member and waits until all are there, for as long as that takes.
     *
     * @param alone the list with this member only
     * @return the list with all of them
     * @throws BootstrapException if there is no place for it, or nobody has said how many there are to be
     */
    InitialCluster join(InitialCluster alone, String name) throws BootstrapException {
        InitialCluster own = new InitialCluster(alone.members(), discovery.token());
        String key = root + "members/" + own.memberId(name);
        int size = size();
        requirePlace(key, registered(), size);
        var _ = ask(keys -> keys.put(PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .setValue(ByteString.copyFromUtf8(own.text()))
                .build()));
        LOG.atInfo().addKeyValue("memberKey", key).log("register member itself successfully");
        List<KeyValue> members = registered();
        while (members.size() < size) {
            pause();
            members = registered();
        }
        requirePlace(key, members, size);
        return list(members.subList(0, size));
    }

    private int size() throws BootstrapException {
        List<KeyValue> found = range("_config/size", "_config/size\0");
        if (found.isEmpty()) {
            throw new BootstrapException("discovery: size key not found");
        }
        try {
            int size = Integer.parseInt(found.getFirst().getValue().toStringUtf8());
            if (size > 0) {
                return size;
            }
        } catch (NumberFormatException e) {
            throw new BootstrapException("discovery: size key is bad", e);
        }
        throw new BootstrapException("discovery: size key is bad");
    }

    /** Those that have come, in the order in which they came. */
    private List<KeyValue> registered() throws BootstrapException {
        return range("members/", "members0").stream()
                .sorted(Comparator.comparingLong(KeyValue::getCreateRevision))
                .toList();
    }

    private static void requirePlace(String key, List<KeyValue> members, int size) throws BootstrapException {
        long before = members.stream()
                .takeWhile(member -> !member.getKey().toStringUtf8().equals(key))
                .count();
        if (before >= size) {
            throw new BootstrapException("discovery: cluster is full");
        }
    }

    private InitialCluster list(List<KeyValue> members) throws BootstrapException {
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
        return ask(keys -> keys.range(RangeRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8(root + from))
                        .setRangeEnd(ByteString.copyFromUtf8(root + end))
                        .build()))
                .getKvsList();
    }

    /** Asks one endpoint after another until there is an answer. */
    private <T> T ask(Function<KVGrpc.KVBlockingStub, T> request) throws BootstrapException {
        while (true) {
            ManagedChannel channel = channels.get(current);
            try {
                return request.apply(keys(channel));
            } catch (StatusRuntimeException e) {
                Status.Code code = e.getStatus().getCode();
                if (code == Status.Code.PERMISSION_DENIED || code == Status.Code.INVALID_ARGUMENT) {
                    throw new BootstrapException("discovery: " + e.getMessage(), e);
                }
                LOG.atWarn()
                        .addKeyValue("endpoint", channel.authority())
                        .addKeyValue("error", e.getMessage())
                        .log("retry connecting to discovery service");
                current = (current + 1) % channels.size();
                pause();
            }
        }
    }

    private KVGrpc.KVBlockingStub keys(ManagedChannel channel) {
        long limitMillis = discovery.pace().requestTimeout().toMillis();
        KVGrpc.KVBlockingStub keys =
                KVGrpc.newBlockingStub(channel).withDeadlineAfter(limitMillis, TimeUnit.MILLISECONDS);
        if (discovery.access().user().isEmpty()) {
            return keys;
        }
        Metadata headers = new Metadata();
        headers.put(
                TOKEN,
                AuthGrpc.newBlockingStub(channel)
                        .withDeadlineAfter(limitMillis, TimeUnit.MILLISECONDS)
                        .authenticate(AuthenticateRequest.newBuilder()
                                .setName(discovery.access().user())
                                .setPassword(discovery.access().password())
                                .build())
                        .getToken());
        return keys.withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers));
    }

    /** Waits a moment, unless the thread is interrupted. */
    private void pause() throws BootstrapException {
        try {
            var _ = channels.getFirst().awaitTermination(PAUSE_MILLIS, TimeUnit.MILLISECONDS);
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
