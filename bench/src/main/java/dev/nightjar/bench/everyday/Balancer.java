/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.everyday;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ConnectivityState;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.net.ConnectException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/** One connection to each member, with the failover and the retries of etcd's Go client. Thread-safe. */
final class Balancer {
    /** The Go client's delay between attempts. */
    static final Executor AFTER_BACKOFF = CompletableFuture.delayedExecutor(25, TimeUnit.MILLISECONDS);

    private static final int MAX_ATTEMPTS = 100;

    /** The default of etcdctl. */
    private static final Duration DEADLINE = Duration.ofSeconds(5);

    private final List<Client> clients = new ArrayList<>();
    private volatile boolean deadlines;

    Balancer(Cluster cluster) throws InterruptedException {
        for (int i = 0; i < cluster.size(); i++) {
            // Without a retry policy, gRPC repeats only calls that the server has not seen, such as after a GOAWAY.
            clients.add(cluster.connect(i, channel -> channel.enableRetry().intercept(new DeadlineInterceptor())));
        }
    }

    /** Sets whether later unary calls have a deadline. */
    void useDeadlines(boolean enabled) {
        deadlines = enabled;
    }

    /** Returns the client of the preferred member, or of the next one that is connected. */
    Client pick(int preferred) {
        for (int i = 0; i < clients.size(); i++) {
            Client client = clients.get((preferred + i) % clients.size());
            if (client.channel().getState(true) == ConnectivityState.READY) {
                return client;
            }
        }
        return clients.get(preferred % clients.size());
    }

    /** Connects to a member that serves again, without gRPC's backoff of a second or more. */
    void reconnect(int member) {
        clients.get(member).channel().resetConnectBackoff();
    }

    /** Sends a request. If the member is unavailable, a read is repeated, but a write only if it was never sent. */
    <T> CompletableFuture<T> send(int preferred, boolean read, Function<Client, CompletableFuture<T>> request) {
        return send(preferred, read, request, 1);
    }

    private <T> CompletableFuture<T> send(
            int preferred, boolean read, Function<Client, CompletableFuture<T>> request, int attempt) {
        return request.apply(pick(preferred)).exceptionallyCompose(failure -> {
            Status status = Status.fromThrowable(failure);
            if (status.getCode() != Status.Code.UNAVAILABLE
                    || !(read || status.getCause() instanceof ConnectException)
                    || attempt == MAX_ATTEMPTS) {
                return CompletableFuture.failedFuture(failure);
            }
            return CompletableFuture.runAsync(() -> {}, AFTER_BACKOFF)
                    .thenCompose(_ -> send(preferred + 1, read, request, attempt + 1));
        });
    }

    private final class DeadlineInterceptor implements ClientInterceptor {
        @Override
        public <Q, R> ClientCall<Q, R> interceptCall(MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
            boolean limited = deadlines && method.getType() == MethodDescriptor.MethodType.UNARY;
            return next.newCall(method, limited ? options.withDeadlineAfter(DEADLINE) : options);
        }
    }
}
