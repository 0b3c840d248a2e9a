/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.client;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Repeats a call that a learner has rejected on the next endpoint, which later calls then use first. This is safe for
 * writes and streams, because a learner rejects a call before it has any effect. Thread-safe.
 *
 * <p>gRPC connects to the first reachable endpoint of a list, so each attempt uses another rotation of the list.
 */
final class FailoverChannel extends Channel {
    private static final String NOT_FOR_LEARNERS = "etcdserver: rpc not supported for learner";

    /** A stream is not repeated after this many operations. A rejection arrives within one round trip. */
    private static final int MAX_REPLAYED_OPERATIONS = 1024;

    private final List<Endpoint> endpoints;
    private final Function<List<Endpoint>, ManagedChannel> factory;
    private final ManagedChannel first;

    /** The channels by the index of their first endpoint. Guarded by this. */
    private final Map<Integer, ManagedChannel> channels = new HashMap<>();

    private volatile int preferredIndex;

    FailoverChannel(List<Endpoint> endpoints, Function<List<Endpoint>, ManagedChannel> factory) {
        this.endpoints = endpoints;
        this.factory = factory;
        first = factory.apply(endpoints);
        channels.put(0, first);
    }

    private synchronized Channel channel(int index) {
        if (first.isShutdown()) {
            return first;
        }
        return channels.computeIfAbsent(index, _ -> {
            List<Endpoint> rotated = new ArrayList<>(endpoints);
            Collections.rotate(rotated, -index);
            return factory.apply(rotated);
        });
    }

    @Override
    public <Q, A> ClientCall<Q, A> newCall(MethodDescriptor<Q, A> method, CallOptions options) {
        return endpoints.size() == 1 ? first.newCall(method, options) : new FailoverCall<>(method, options);
    }

    @Override
    public String authority() {
        return first.authority();
    }

    synchronized void shutdownNow() {
        channels.values().forEach(ManagedChannel::shutdownNow);
    }

    /** Records the caller's operations until a server responds. The state is guarded by this. */
    private final class FailoverCall<Q, A> extends ClientCall<Q, A> {
        private final MethodDescriptor<Q, A> method;
        private final CallOptions options;
        private final List<Consumer<ClientCall<Q, A>>> operations = new ArrayList<>();
        private int index = preferredIndex;
        private int retriesLeft = endpoints.size() - 1;
        private ClientCall<Q, A> call;

        FailoverCall(MethodDescriptor<Q, A> method, CallOptions options) {
            this.method = method;
            this.options = options;
            call = channel(index).newCall(method, options);
        }

        @Override
        public void start(Listener<A> listener, Metadata headers) {
            Listener<A> retrying = new SimpleForwardingClientCallListener<>(listener) {
                @Override
                public void onHeaders(Metadata responseHeaders) {
                    disableRetries();
                    super.onHeaders(responseHeaders);
                }

                @Override
                public void onClose(Status status, Metadata trailers) {
                    if (!NOT_FOR_LEARNERS.equals(status.getDescription()) || !tryNextEndpoint()) {
                        super.onClose(status, trailers);
                    }
                }
            };
            perform(attempt -> {
                Metadata copy = new Metadata(); // gRPC forbids reusing the headers of a call
                copy.merge(headers);
                attempt.start(retrying, copy);
            });
        }

        private synchronized void perform(Consumer<ClientCall<Q, A>> operation) {
            if (operations.size() == MAX_REPLAYED_OPERATIONS) {
                disableRetries();
            } else if (retriesLeft > 0) {
                operations.add(operation);
            }
            operation.accept(call);
        }

        private synchronized void disableRetries() {
            retriesLeft = 0;
            operations.clear();
        }

        private synchronized boolean tryNextEndpoint() {
            if (retriesLeft == 0) {
                return false;
            }
            retriesLeft--;
            index = (index + 1) % endpoints.size();
            preferredIndex = index;
            ClientCall<Q, A> next = channel(index).newCall(method, options);
            call = next;
            List.copyOf(operations).forEach(operation -> operation.accept(next));
            return true;
        }

        @Override
        public void request(int messages) {
            perform(attempt -> attempt.request(messages));
        }

        @Override
        public void sendMessage(Q message) {
            perform(attempt -> attempt.sendMessage(message));
        }

        @Override
        public void halfClose() {
            perform(ClientCall::halfClose);
        }

        @Override
        public synchronized void cancel(@Nullable String message, @Nullable Throwable cause) {
            disableRetries();
            call.cancel(message, cause);
        }

        @Override
        public synchronized boolean isReady() {
            return call.isReady();
        }
    }
}
