/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.store;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import dev.nightjar.AsyncStore;
import dev.nightjar.InvalidRequestException;
import dev.nightjar.Lease;
import dev.nightjar.LocalCache;
import dev.nightjar.Member;
import dev.nightjar.NightjarException;
import dev.nightjar.Op;
import dev.nightjar.Result;
import dev.nightjar.Scan;
import dev.nightjar.Store;
import dev.nightjar.StoreObserver;
import dev.nightjar.StoreObserver.Observation;
import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import dev.nightjar.UnavailableException;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import dev.nightjar.WatchListener;
import dev.nightjar.clientcore.Observers;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.clientcore.cache.SubscribedCache;
import dev.nightjar.clientcore.store.Commands.Command;
import io.grpc.Status;
import java.net.URI;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.Semaphore;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Implements {@link Store} on any transport. Its views share the connection, the threads and the limits. Thread-safe. */
public final class RpcStore implements Store {
    private static final int MAX_ASYNC_BYTES = 128 << 20;
    private static final int MIN_REQUEST_BYTES = 1 << 10;

    private final Rpc rpc;
    private final Messages messages;
    private final Commands commands;
    private final Limits limits;

    /** The free bytes for asynchronous requests. Renewals are separate, so that a flood of writes ends no session. */
    private record Limits(Semaphore requests, Semaphore renewals) {}

    public RpcStore(Rpc rpc) {
        this(
                rpc,
                new Messages(ByteString.EMPTY),
                new Limits(new Semaphore(MAX_ASYNC_BYTES), new Semaphore(MAX_ASYNC_BYTES)));
    }

    private RpcStore(Rpc rpc, Messages messages, Limits limits) {
        this.rpc = rpc;
        this.messages = messages;
        this.limits = limits;
        commands = new Commands(messages, rpc.router().failsOver());
    }

    @Override
    public RpcStore withTimeout(Duration timeout) {
        return new RpcStore(new Rpc(rpc.router(), rpc.threads(), timeout, rpc.observers()), messages, limits);
    }

    @Override
    public RpcStore withNamespace(String prefix) {
        return new RpcStore(rpc, messages.withNamespace(prefix), limits);
    }

    @Override
    public RpcStore withObserver(StoreObserver observer) {
        return new RpcStore(
                new Rpc(
                        rpc.router(),
                        rpc.threads(),
                        rpc.timeout(),
                        rpc.observers().with(observer)),
                messages,
                limits);
    }

    @CanIgnoreReturnValue
    private <T> T run(Command<T> command) {
        Observation observation = rpc.observers().start(command.operation());
        try {
            T result = await(command, observation.traceContext());
            observation.end(null);
            return result;
        } catch (RuntimeException | Error e) {
            observation.end(e);
            throw e;
        }
    }

    private <T> T await(Command<T> command, Map<String, String> traceContext) {
        try {
            return command.decoder()
                    .apply(rpc.await(command.request().withTraceContext(traceContext))
                            .message());
        } catch (RpcException e) {
            throw convert(command, e);
        }
    }

    private NightjarException convert(Command<?> command, RpcException failure) {
        String text = command.unimplemented();
        return text != null && failure.status().getCode() == Status.Code.UNIMPLEMENTED
                ? new InvalidRequestException(text)
                : rpc.convert(failure);
    }

    @Override
    public Result.Range range(Op.Range read) {
        return run(commands.range(read));
    }

    @Override
    public Result.Put put(Op.Put write) {
        return run(commands.put(write));
    }

    @Override
    public Result.Delete delete(Op.Delete deletion) {
        return run(commands.delete(deletion));
    }

    @Override
    public Result.Txn txn(Op.Txn transaction) {
        return run(commands.txn(transaction));
    }

    @Override
    public void compact(long revision) {
        run(commands.compact(revision));
    }

    @Override
    public long revisionAt(Instant time) {
        return run(commands.revisionAt(time));
    }

    @Override
    public Lease grantLease(Duration ttl) {
        return run(commands.grantLease(ttl));
    }

    @Override
    public Lease renewLease(long id) {
        return run(commands.renewLease(id));
    }

    @Override
    public void revokeLease(long id) {
        run(commands.revokeLease(id));
    }

    @Override
    public Optional<Lease> lease(long id) {
        return run(commands.lease(id));
    }

    @Override
    public List<Long> leaseIds() {
        return run(commands.leaseIds());
    }

    /** Returns the members of the cluster, with a linearizable read. */
    public List<Member> members() {
        return run(commands.members());
    }

    /** Converts members to the type of the public API. */
    public static List<Member> toMembers(List<dev.nightjar.proto.etcdserverpb.Member> members) {
        return members.stream()
                .map(member -> new Member(
                        Long.toHexString(member.getID()),
                        member.getName(),
                        member.getPeerURLsList().stream().map(URI::create).toList(),
                        member.getClientURLsList().stream().map(URI::create).toList(),
                        member.getIsLearner()))
                .toList();
    }

    @Override
    public Scan scan(Op.Range read) {
        return Page.first(rpc, messages, read);
    }

    @Override
    public Flow.Publisher<WatchBatch> watch(Watch watch) {
        Objects.requireNonNull(watch, "watch");
        return StreamSubscription.publisher(() -> open(watch), this::forListener);
    }

    @Override
    public WatchListener.Registration watch(Watch watch, WatchListener listener) {
        ListenerSubscriber subscriber = new ListenerSubscriber(watch, listener);
        var subscription = new StreamSubscription<>(open(watch), this::forListener);
        subscription.start(subscriber);
        return subscription::cancel;
    }

    /** Called on the thread that subscribes. */
    private Runnable forListener(BooleanSupplier task) {
        return rpc.threads().forListener(rpc.observers().captureContext().wrap(task));
    }

    private Source<WatchBatch> open(Watch watch) {
        return new WatchSource(rpc, messages, watch, rpc.router().failsOver());
    }

    @Override
    public Flow.Publisher<SubscriptionMessage> subscribe(Subscription subscription) {
        Objects.requireNonNull(subscription, "subscription");
        return StreamSubscription.publisher(
                () -> rpc.router().failsOver()
                        ? new ResumingSubscription(rpc, messages, subscription)
                        : SubscribeSource.open(rpc, messages, subscription, false),
                this::forListener);
    }

    /** A cache resumes by itself. Its stream requires a leader, so that it does not appear connected in a partition. */
    @Override
    public LocalCache cache(Subscription subscription) {
        return SubscribedCache.load(
                request -> StreamSubscription.publisher(
                        () -> SubscribeSource.open(rpc, messages, request, true), rpc.threads()::forOwnTask),
                subscription,
                rpc,
                this);
    }

    @Override
    public boolean isClosed() {
        return rpc.threads().isClosed();
    }

    @Override
    public AsyncStore async() {
        return new Async();
    }

    private final class Async implements AsyncStore {
        private <T> CompletableFuture<T> submit(Command<T> command) {
            return submit(command, limits.requests());
        }

        private <T> CompletableFuture<T> submit(Command<T> command, Semaphore freeBytes) {
            // A request above the limit is sent alone, so that the server decides whether it is too large.
            int bytes = Math.min(Math.max(MIN_REQUEST_BYTES, command.request().message().length), MAX_ASYNC_BYTES);
            Observers.Context context = rpc.observers().captureContext();
            Observation observation = rpc.observers().start(command.operation());
            if (!freeBytes.tryAcquire(bytes)) {
                var rejection = new UnavailableException("too many requests are in flight", null);
                observation.end(rejection);
                return CompletableFuture.failedFuture(rejection);
            }
            CompletableFuture<Rpc.Response> call =
                    rpc.start(command.request().withTraceContext(observation.traceContext()));
            CompletableFuture<T> result = new CompletableFuture<>();
            var unusedCompletion = call.whenCompleteAsync(
                    (response, error) -> {
                        Observers.Scope scope = context.enter();
                        try {
                            T value = decode(command, response, error);
                            observation.end(null);
                            result.complete(value);
                        } catch (RuntimeException | Error e) {
                            observation.end(e);
                            result.completeExceptionally(e);
                        } finally {
                            freeBytes.release(bytes); // a callback that blocks still counts
                            scope.exit();
                        }
                    },
                    rpc.threads());
            var unusedCancellation = result.whenComplete((value, error) -> call.cancel(false));
            return result;
        }

        private <T> T decode(Command<T> command, Rpc.@Nullable Response response, @Nullable Throwable error) {
            if (error == null) {
                return command.decoder().apply(Objects.requireNonNull(response).message());
            }
            throw error instanceof CancellationException cancelled
                    ? cancelled
                    : convert(command, RpcException.of(error));
        }

        private CompletableFuture<@Nullable Void> withoutResult(CompletableFuture<?> call) {
            CompletableFuture<@Nullable Void> result = call.thenApply(response -> null);
            var unusedCancellation = result.whenComplete((value, error) -> call.cancel(false));
            return result;
        }

        @Override
        public CompletableFuture<Result.Range> range(Op.Range read) {
            return submit(commands.range(read));
        }

        @Override
        public CompletableFuture<Result.Put> put(Op.Put write) {
            return submit(commands.put(write));
        }

        @Override
        public CompletableFuture<Result.Delete> delete(Op.Delete deletion) {
            return submit(commands.delete(deletion));
        }

        @Override
        public CompletableFuture<Result.Txn> txn(Op.Txn transaction) {
            return submit(commands.txn(transaction));
        }

        @Override
        public CompletableFuture<@Nullable Void> compact(long revision) {
            return withoutResult(submit(commands.compact(revision)));
        }

        @Override
        public CompletableFuture<Long> revisionAt(Instant time) {
            return submit(commands.revisionAt(time));
        }

        @Override
        public CompletableFuture<Lease> grantLease(Duration ttl) {
            return submit(commands.grantLease(ttl));
        }

        @Override
        public CompletableFuture<Lease> renewLease(long id) {
            return submit(commands.renewLease(id), limits.renewals());
        }

        @Override
        public CompletableFuture<@Nullable Void> revokeLease(long id) {
            return withoutResult(submit(commands.revokeLease(id)));
        }

        @Override
        public CompletableFuture<Optional<Lease>> lease(long id) {
            return submit(commands.lease(id));
        }

        @Override
        public CompletableFuture<List<Long>> leaseIds() {
            return submit(commands.leaseIds());
        }
    }
}
