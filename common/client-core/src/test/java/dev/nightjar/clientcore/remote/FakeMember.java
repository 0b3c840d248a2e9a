/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.remote;

import com.google.protobuf.MessageLite;
import dev.nightjar.base.Endpoint;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.proto.etcdserverpb.MemberListResponse;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import io.grpc.Attributes;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ClientStreamTracer;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.ByteArrayInputStream;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A member behind fake gRPC channels. At each {@link #tick}, a call either delivers one response or is served. */
final class FakeMember {
    private static final Status RESET = Status.UNAVAILABLE.withDescription("connection reset");
    private static final Status NO_LEADER = Status.UNAVAILABLE.withDescription("etcdserver: no leader");

    enum State {
        HEALTHY,
        DEAD,
        SILENT,
        LEADERLESS
    }

    final Endpoint endpoint;
    State state = State.HEALTHY;
    long clusterId = 1;

    /** Watchers see no later revision, as on a follower that lags. */
    long maxWatchRevision = Long.MAX_VALUE;

    boolean earlyProgress;
    boolean holdsEvents;

    /** A watch response with more events stands for one that is too large for the client. */
    int maxWatchEvents = Integer.MAX_VALUE;

    /** Whether such a response ends the call before the earlier ones are delivered. */
    boolean refusesEarly;

    boolean holdsHealthChecks;
    int openedChannels;
    int openedStreams;
    long sentBytes;

    private final FakeHistory history;
    private final MemberListResponse members;
    private final List<FakeChannel> channels = new ArrayList<>();
    private final List<FakeCall<?, ?>> calls = new ArrayList<>();

    FakeMember(Endpoint endpoint, FakeHistory history, MemberListResponse members) {
        this.endpoint = endpoint;
        this.history = history;
        this.members = members;
    }

    ManagedChannel newChannel() {
        openedChannels++;
        channels.add(new FakeChannel());
        return channels.getLast();
    }

    long openChannels() {
        return channels.stream().filter(channel -> !channel.isShutdown()).count();
    }

    List<Integer> watchersPerStream() {
        return calls.stream()
                .filter(FakeCall::isWatch)
                .map(call -> call.watch.size())
                .toList();
    }

    /** The open calls get no further response, while new ones work. */
    void silenceCalls() {
        calls.forEach(call -> call.silent = true);
    }

    void resetCalls() {
        List.copyOf(calls).forEach(call -> call.end(RESET));
    }

    void tick() {
        List.copyOf(channels).forEach(FakeChannel::update);
        channels.removeIf(FakeChannel::isShutdown);
        if (state == State.DEAD) {
            resetCalls();
        } else if (state != State.SILENT) {
            List.copyOf(calls).forEach(FakeCall::step);
        }
    }

    private ResponseHeader header(long maxRevision) {
        return ResponseHeader.newBuilder()
                .setClusterId(clusterId)
                .setRaftTerm(history.term)
                .setRevision(Math.min(history.revision, maxRevision))
                .build();
    }

    private MessageLite respond(String method, byte[] request) {
        return switch (method) {
            case "etcdserverpb.Cluster/MemberList" ->
                members.toBuilder().setHeader(header(0)).build();
            case "etcdserverpb.KV/Range" ->
                history.read(Rpc.parse(RangeRequest.parser(), request))
                        .setHeader(header(history.revision))
                        .build();
            case "etcdserverpb.KV/Put" -> {
                PutRequest put = Rpc.parse(PutRequest.parser(), request);
                history.put(put.getValue(), put.getKey().toStringUtf8());
                yield PutResponse.newBuilder()
                        .setHeader(header(history.revision))
                        .build();
            }
            default -> throw Status.UNIMPLEMENTED.asRuntimeException();
        };
    }

    boolean hasFragmentingWatcher() {
        return calls.stream().anyMatch(call -> call.watch.hasFragmentingWatcher());
    }

    private final class FakeCall<Q, R> extends ClientCall<Q, R> {
        private final Queue<byte[]> requests = new ArrayDeque<>();
        private final Queue<MessageLite> responses = new ArrayDeque<>();
        private final FakeWatchStream watch = new FakeWatchStream(history, earlyProgress, responses::add);
        private final MethodDescriptor<Q, R> method;
        private final ClientStreamTracer tracer;
        private ClientCall.Listener<R> listener = new ClientCall.Listener<>() {};
        private boolean requiresLeader;
        private boolean silent;
        private int demand;

        FakeCall(MethodDescriptor<Q, R> method, ClientStreamTracer tracer) {
            this.method = method;
            this.tracer = tracer;
        }

        boolean isWatch() {
            return method.getFullMethodName().endsWith("/Watch");
        }

        void step() {
            if (silent || (holdsHealthChecks && method.getFullMethodName().endsWith("/MemberList"))) {
                return;
            }
            if (!responses.isEmpty()) {
                deliver();
            } else if (requiresLeader && state == State.LEADERLESS) {
                end(NO_LEADER);
            } else if (isWatch()) {
                while (!requests.isEmpty()) {
                    watch.handle(Rpc.parse(WatchRequest.parser(), requests.remove()), header(maxWatchRevision));
                }
                if (!holdsEvents) {
                    watch.sendEvents(header(maxWatchRevision));
                }
            } else {
                try {
                    responses.add(respond(method.getFullMethodName(), requests.remove()));
                } catch (StatusRuntimeException e) {
                    end(e.getStatus());
                }
            }
        }

        private void deliver() {
            if (responses.stream()
                    .limit(refusesEarly ? responses.size() : 1)
                    .anyMatch(next -> next instanceof WatchResponse batch && batch.getEventsCount() > maxWatchEvents)) {
                end(Status.RESOURCE_EXHAUSTED.withDescription("gRPC message exceeds maximum size"));
            } else if (demand > 0) {
                demand--;
                byte[] message = responses.remove().toByteArray();
                sentBytes += message.length;
                tracer.inboundWireSize(message.length);
                listener.onMessage(method.parseResponse(new ByteArrayInputStream(message)));
                if (!isWatch()) {
                    end(Status.OK);
                }
            }
        }

        void end(Status status) {
            silent = true;
            if (calls.remove(this)) {
                listener.onClose(status, new Metadata());
            }
        }

        @Override
        public void start(ClientCall.Listener<R> responseListener, Metadata headers) {
            listener = responseListener;
            requiresLeader = headers.keys().contains("hasleader");
            openedStreams += isWatch() ? 1 : 0;
            calls.add(this);
            if (state != State.DEAD) {
                tracer.streamCreated(Attributes.EMPTY, headers);
            }
        }

        @Override
        public void request(int count) {
            demand += count;
        }

        @Override
        public void sendMessage(Q message) {
            requests.add((byte[]) message);
        }

        @Override
        public void halfClose() {}

        @Override
        public void cancel(@Nullable String message, @Nullable Throwable cause) {
            end(Status.CANCELLED);
        }
    }

    private final class FakeChannel extends ManagedChannel {
        private ConnectivityState connectivity = ConnectivityState.IDLE;
        private @Nullable ConnectivityState observed;
        private Runnable observer = () -> {};

        void update() {
            if (!isShutdown() && state != State.SILENT) {
                connectivity = state == State.DEAD ? ConnectivityState.TRANSIENT_FAILURE : ConnectivityState.READY;
            }
            if (observed != null && observed != connectivity) {
                observed = null;
                observer.run();
            }
        }

        @Override
        public <Q, R> ClientCall<Q, R> newCall(MethodDescriptor<Q, R> method, CallOptions options) {
            var info = ClientStreamTracer.StreamInfo.newBuilder().build();
            return new FakeCall<>(
                    method, options.getStreamTracerFactories().getFirst().newClientStreamTracer(info, new Metadata()));
        }

        @Override
        public ConnectivityState getState(boolean requestConnection) {
            return connectivity;
        }

        @Override
        public void notifyWhenStateChanged(ConnectivityState source, Runnable callback) {
            observed = source;
            observer = callback;
        }

        @Override
        public String authority() {
            return endpoint.authority();
        }

        @Override
        public ManagedChannel shutdown() {
            connectivity = ConnectivityState.SHUTDOWN;
            return this;
        }

        @Override
        public ManagedChannel shutdownNow() {
            return shutdown();
        }

        @Override
        public boolean isShutdown() {
            return connectivity == ConnectivityState.SHUTDOWN;
        }

        @Override
        public boolean isTerminated() {
            return isShutdown();
        }

        @Override
        public boolean awaitTermination(long timeout, TimeUnit unit) {
            return isShutdown();
        }
    }
}
