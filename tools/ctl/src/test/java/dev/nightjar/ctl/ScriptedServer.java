/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import io.grpc.Grpc;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerServiceDefinition;
import io.grpc.ServiceDescriptor;
import io.grpc.Status;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.protobuf.ProtoMethodDescriptorSupplier;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.function.Consumer;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/**
 * A gRPC server that records requests and returns scripted responses in order, regardless of the request. Thread-safe.
 */
final class ScriptedServer implements AutoCloseable {

    private static final Metadata.Key<String> HAS_LEADER = key("hasleader");
    private static final Metadata.Key<String> TOKEN = key("token");

    private static final long TIMEOUT_NANOS = 60_000_000_000L;

    private final Server server;
    private final List<String> requests = new ArrayList<>(); // guarded by this
    private final List<String> peerCertificates = new ArrayList<>(); // guarded by this
    private final Queue<List<String>> responses = new ArrayDeque<>(); // guarded by this
    private final Queue<Integer> progressRevisions = new ArrayDeque<>(); // guarded by this
    private boolean oldEtcd; // guarded by this

    ScriptedServer() throws IOException {
        this(builder -> {});
    }

    /** Creates a server with a customized builder, for example for TLS. */
    ScriptedServer(Consumer<NettyServerBuilder> customizer) throws IOException {
        NettyServerBuilder builder =
                NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
        customizer.accept(builder);
        List.of(
                        KVGrpc.getServiceDescriptor(),
                        WatchGrpc.getServiceDescriptor(),
                        SubscriptionGrpc.getServiceDescriptor(),
                        ClusterGrpc.getServiceDescriptor(),
                        MaintenanceGrpc.getServiceDescriptor(),
                        LeaseGrpc.getServiceDescriptor(),
                        AuthGrpc.getServiceDescriptor(),
                        AdminGrpc.getServiceDescriptor())
                .forEach(service -> builder.addService(definition(service)));
        server = builder.build().start();
    }

    int port() {
        return server.getPort();
    }

    /** Clears the recorded requests and sets the responses for the next ones. */
    synchronized void script(List<List<String>> next) {
        requests.clear();
        peerCertificates.clear();
        responses.clear();
        responses.addAll(next);
    }

    /**
     * Sets the results of the next progress requests. Those are not recorded, because ctl also sends them by itself.
     *
     * @param old whether to respond also on a stream without watchers, like etcd before 3.5.8
     */
    synchronized void scriptProgress(boolean old, Integer... revisions) {
        oldEtcd = old;
        progressRevisions.addAll(List.of(revisions));
    }

    /** Returns the subjects of the client certificates presented since the last script was set. */
    synchronized List<String> peerCertificates() {
        return List.copyOf(peerCertificates);
    }

    /** Returns the requests received since the last script was set. */
    synchronized List<String> requests() {
        return List.copyOf(requests);
    }

    /** Waits for a request with the given prefix. */
    synchronized void awaitRequest(String prefix) throws InterruptedException {
        long end = System.nanoTime() + TIMEOUT_NANOS;
        while (requests.stream().noneMatch(request -> request.startsWith(prefix))) {
            long remaining = end - System.nanoTime();
            if (remaining <= 0) {
                throw new AssertionError("no " + prefix + " in: " + requests);
            }
            wait(remaining / 1_000_000 + 1);
        }
    }

    @Override
    public void close() {
        server.shutdownNow();
    }

    private ServerServiceDefinition definition(ServiceDescriptor service) {
        ServerServiceDefinition.Builder definition = ServerServiceDefinition.builder(service);
        for (io.grpc.MethodDescriptor<?, ?> method : service.getMethods()) {
            add(definition, method);
        }
        return definition.build();
    }

    @SuppressWarnings("unchecked") // All messages of the API are protobuf messages.
    private void add(ServerServiceDefinition.Builder definition, io.grpc.MethodDescriptor<?, ?> method) {
        io.grpc.MethodDescriptor<Message, Message> typed = (io.grpc.MethodDescriptor<Message, Message>) method;
        definition.addMethod(typed, new Handler(typed));
    }

    private synchronized void recordCertificate(@Nullable SSLSession session) {
        if (session == null) {
            return;
        }
        try {
            peerCertificates.add(session.getPeerPrincipal().getName());
        } catch (SSLPeerUnverifiedException e) {
            // The client presented no certificate.
            return;
        }
    }

    private synchronized List<String> response(String request) {
        boolean versionScripted = String.valueOf(responses.peek()).contains("nightjar_version");
        boolean healthScripted = String.valueOf(responses.peek()).contains("problems {");
        if ((responses.isEmpty() && request.startsWith("Admin/DescribeCluster"))
                || (!healthScripted && request.startsWith("Admin/DescribeHealth"))
                || (!versionScripted && request.startsWith("Admin/DescribeVersion"))) {
            return List.of("<! UNIMPLEMENTED unknown service"); // not recorded, so that a script also fits etcdctl
        }
        if (request.startsWith("Cluster/MemberList [hasleader: true]")) {
            return List.of("< header { cluster_id: 1 }"); // a health check of the Java client
        }
        if (request.matches("KV/Range .*key: \"health\" serializable: true")) {
            return List.of("< count: 0"); // the warm-up of endpoint health
        }
        requests.add(request);
        notifyAll();
        List<String> next = responses.poll();
        return next == null ? List.of("<! UNIMPLEMENTED nothing scripted") : next;
    }

    private synchronized List<String> progress(boolean hasWatcher) {
        return progressRevisions.isEmpty() || !(hasWatcher || oldEtcd)
                ? List.of()
                : List.of("< header { revision: " + progressRevisions.remove() + " } watch_id: -1");
    }

    private static Metadata.Key<String> key(String name) {
        return Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
    }

    private final class Handler implements ServerCallHandler<Message, Message> {

        private final String name;
        private final boolean streaming;
        private final Message responsePrototype;

        Handler(io.grpc.MethodDescriptor<Message, Message> method) {
            String full = method.getFullMethodName();
            this.name = full.substring(full.lastIndexOf('.') + 1);
            this.streaming = !method.getType().serverSendsOneMessage();
            MethodDescriptor descriptor = ((ProtoMethodDescriptorSupplier)
                            Objects.requireNonNull(method.getSchemaDescriptor()))
                    .getMethodDescriptor();
            this.responsePrototype = prototype(method, descriptor);
        }

        private static Message prototype(
                io.grpc.MethodDescriptor<Message, Message> method, MethodDescriptor descriptor) {
            Message prototype = ((io.grpc.MethodDescriptor.PrototypeMarshaller<Message>) method.getResponseMarshaller())
                    .getMessagePrototype();
            return Objects.requireNonNull(prototype, descriptor.getFullName());
        }

        @Override
        public ServerCall.Listener<Message> startCall(ServerCall<Message, Message> call, Metadata headers) {
            recordCertificate(call.getAttributes().get(Grpc.TRANSPORT_ATTR_SSL_SESSION));
            call.request(1);
            return new ServerCall.Listener<>() {
                private boolean open;
                private boolean ended;
                private long watchId;

                @Override
                public void onMessage(Message message) {
                    if (message instanceof WatchRequest request && request.hasCreateRequest()) {
                        // Unlike etcdctl, ctl chooses the IDs. The scripts show none, so that they fit both.
                        watchId = request.getCreateRequest().getWatchId();
                        WatchRequest.Builder withoutId = request.toBuilder();
                        withoutId.getCreateRequestBuilder().clearWatchId();
                        respond(response(description(withoutId.build(), headers)));
                    } else if (message instanceof WatchRequest request) {
                        respond(request.hasProgressRequest() ? progress(watchId != 0) : List.of());
                    } else {
                        respond(response(description(message, headers)));
                    }
                }

                private void respond(List<String> lines) {
                    for (String line : lines) {
                        if (line.startsWith("<! ")) {
                            ended = true;
                            end(call, line.substring(3));
                            return;
                        }
                        if (!open) {
                            open = true;
                            call.sendHeaders(new Metadata());
                        }
                        Message response = parse(line.equals("<") ? "" : line.substring(2));
                        call.sendMessage(
                                response instanceof WatchResponse watch && watch.getWatchId() == 0
                                        ? watch.toBuilder().setWatchId(watchId).build()
                                        : response);
                    }
                    if (streaming) {
                        call.request(1);
                    } else {
                        ended = true;
                        call.close(Status.OK, new Metadata());
                    }
                }

                @Override
                public void onHalfClose() {
                    if (!ended) {
                        call.close(Status.OK, new Metadata());
                    }
                }
            };
        }

        private String description(Message message, Metadata headers) {
            StringBuilder description = new StringBuilder(name);
            if (headers.containsKey(HAS_LEADER)) {
                description
                        .append(" [hasleader: ")
                        .append(headers.get(HAS_LEADER))
                        .append(']');
            }
            if (headers.containsKey(TOKEN)) {
                description.append(" [token: ").append(headers.get(TOKEN)).append(']');
            }
            String text = TextFormat.printer().emittingSingleLine(true).printToString(message);
            return text.isEmpty()
                    ? description.toString()
                    : description.append(' ').append(text).toString();
        }

        private Message parse(String text) {
            try {
                Message.Builder response = responsePrototype.newBuilderForType();
                TextFormat.merge(text, response);
                return response.build();
            } catch (TextFormat.ParseException e) {
                throw new IllegalStateException("malformed scripted response: " + text, e);
            }
        }

        private static void end(ServerCall<Message, Message> call, String line) {
            int space = line.indexOf(' ');
            Status.Code code = Status.Code.valueOf(space < 0 ? line : line.substring(0, space));
            call.close(
                    Status.fromCode(code).withDescription(space < 0 ? "" : line.substring(space + 1)), new Metadata());
        }
    }
}
