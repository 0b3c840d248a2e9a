/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import dev.nightjar.Lease;
import dev.nightjar.LocalCache;
import dev.nightjar.Op;
import dev.nightjar.Result;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import dev.nightjar.WatchListener;
import dev.nightjar.api.etcdserverpb.CompactionRequest;
import dev.nightjar.api.etcdserverpb.KVGrpc;
import dev.nightjar.api.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.api.etcdserverpb.LeaseGrpc;
import dev.nightjar.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.nightjar.api.etcdserverpb.LeaseLeasesRequest;
import dev.nightjar.api.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.api.etcdserverpb.LeaseStatus;
import dev.nightjar.api.etcdserverpb.LeaseTimeToLiveRequest;
import dev.nightjar.api.etcdserverpb.WatchGrpc;
import dev.nightjar.api.etcdserverpb.WatchResponse;
import dev.nightjar.api.v1.SubscribeRequest;
import dev.nightjar.api.v1.SubscriptionGrpc;
import dev.nightjar.core.ApiError;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.wire.inprocess.InProcessResponses;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Flow;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A {@link Store} that calls the server's gRPC handlers through its in-process channel. Thread-safe. */
public final class InProcessStore implements Store, AutoCloseable {
    /** The credentials of a user. */
    public record Login(String user, String password) {
        @Override
        public String toString() {
            return user;
        }
    }

    /** Ends a stream when its member has no leader, so that a cache in a partition does not appear connected. */
    private static final Map<String, String> REQUIRE_LEADER = Map.of("hasleader", "true");

    private final Rpc rpc;
    private final CallbackThreads callbacks;

    /** Creates a store; see {@link Rpc#Rpc} for the parameters. */
    public InProcessStore(Supplier<NightjarServer> server, @Nullable Login login, Duration timeout) {
        this(new Rpc(server, login, timeout), new CallbackThreads());
    }

    private InProcessStore(Rpc rpc, CallbackThreads callbacks) {
        this.rpc = rpc;
        this.callbacks = callbacks;
    }

    /** Returns a view with other credentials, which shares the callback threads of this store. */
    public Store as(Login login) {
        return new InProcessStore(rpc.as(login), callbacks);
    }

    @Override
    public Result.Range range(Op.Range read) {
        var response = rpc.call(KVGrpc.getRangeMethod(), Messages.request(read));
        return Messages.result(response, response.getHeader().getRevision());
    }

    @Override
    public Result.Put put(Op.Put write) {
        var response = rpc.call(KVGrpc.getPutMethod(), Messages.request(write));
        return Messages.result(response, response.getHeader().getRevision());
    }

    @Override
    public Result.Delete delete(Op.Delete deletion) {
        var response = rpc.call(KVGrpc.getDeleteRangeMethod(), Messages.request(deletion));
        return Messages.result(response, response.getHeader().getRevision());
    }

    @Override
    public Result.Txn txn(Op.Txn transaction) {
        var response = rpc.call(KVGrpc.getTxnMethod(), Messages.request(transaction));
        return Messages.result(response, response.getHeader().getRevision());
    }

    @Override
    public void compact(long revision) {
        rpc.call(
                KVGrpc.getCompactMethod(),
                CompactionRequest.newBuilder().setRevision(revision).build());
    }

    @Override
    public Lease grantLease(Duration ttl) {
        if (ttl.isNegative() || ttl.isZero()) {
            throw new IllegalArgumentException("the time to live is not positive: " + ttl);
        }
        long seconds = Math.max(ttl.getSeconds(), ttl.getSeconds() + Integer.signum(ttl.getNano())); // may overflow
        var response = rpc.call(
                LeaseGrpc.getLeaseGrantMethod(),
                LeaseGrantRequest.newBuilder().setTTL(seconds).build());
        return withFullTtl(response.getID(), response.getTTL());
    }

    @Override
    public Lease renewLease(long id) {
        var response = rpc.call(
                LeaseGrpc.getLeaseKeepAliveMethod(),
                LeaseKeepAliveRequest.newBuilder().setID(id).build());
        if (response.getTTL() <= 0) {
            throw Errors.of(ApiError.LEASE_NOT_FOUND);
        }
        return withFullTtl(id, response.getTTL());
    }

    private static Lease withFullTtl(long id, long ttlSeconds) {
        return new Lease(id, Duration.ofSeconds(ttlSeconds), Duration.ofSeconds(ttlSeconds), List.of());
    }

    @Override
    public void revokeLease(long id) {
        rpc.call(
                LeaseGrpc.getLeaseRevokeMethod(),
                LeaseRevokeRequest.newBuilder().setID(id).build());
    }

    @Override
    public Optional<Lease> lease(long id) {
        var response = rpc.call(
                LeaseGrpc.getLeaseTimeToLiveMethod(),
                LeaseTimeToLiveRequest.newBuilder().setID(id).setKeys(true).build());
        if (response.getGrantedTTL() == 0) {
            return Optional.empty();
        }
        return Optional.of(new Lease(
                id,
                Duration.ofSeconds(response.getGrantedTTL()),
                Duration.ofSeconds(Math.max(0, response.getTTL())),
                response.getKeysList().stream().map(Messages::bytes).toList()));
    }

    @Override
    public List<Long> leaseIds() {
        return rpc
                .call(LeaseGrpc.getLeaseLeasesMethod(), LeaseLeasesRequest.getDefaultInstance())
                .getLeasesList()
                .stream()
                .map(LeaseStatus::getID)
                .toList();
    }

    @Override
    public Flow.Publisher<WatchBatch> watch(Watch watch) {
        Objects.requireNonNull(watch, "watch");
        return StreamSubscription.publisher(() -> open(watch));
    }

    @Override
    public WatchListener.Registration watch(Watch watch, WatchListener listener) {
        ListenerSubscriber subscriber = new ListenerSubscriber(watch, listener);
        StreamSubscription<WatchBatch> subscription = open(watch);
        subscription.start(subscriber);
        return subscription::cancel;
    }

    /** Creates a watch and waits until it is registered. */
    private StreamSubscription<WatchBatch> open(Watch watch) {
        return rpc.authenticated(attempt -> {
            InProcessResponses responses = attempt.start(WatchGrpc.getWatchMethod(), Messages.request(watch));
            WatchResponse created = Rpc.parse(WatchResponse.parser(), attempt.take(responses));
            if (created.getCanceled()) {
                responses.cancel();
                throw Errors.ofCanceledWatch(created);
            }
            return new StreamSubscription<>(responses, null, InProcessStore::decodeBatch, callbacks);
        });
    }

    private static WatchBatch decodeBatch(byte[] message) {
        WatchResponse response = Rpc.parse(WatchResponse.parser(), message);
        if (response.getCanceled()) {
            throw Errors.ofCanceledWatch(response);
        }
        return Messages.batch(response);
    }

    @Override
    public Flow.Publisher<SubscriptionMessage> subscribe(Subscription subscription) {
        return publisher(subscription, Map.of());
    }

    @Override
    public LocalCache cache(Subscription subscription) {
        return InProcessCache.load(
                request -> publisher(request, REQUIRE_LEADER), subscription, callbacks, rpc.timeout());
    }

    private Flow.Publisher<SubscriptionMessage> publisher(Subscription subscription, Map<String, String> metadata) {
        SubscribeRequest request = SubscriptionMessages.request(subscription);
        return StreamSubscription.publisher(() -> rpc.authenticated(attempt -> {
            InProcessResponses responses = attempt.start(SubscriptionGrpc.getSubscribeMethod(), request, metadata);
            SubscriptionMessage first = SubscriptionMessages.decode(attempt.take(responses));
            return new StreamSubscription<>(responses, first, SubscriptionMessages::decode, callbacks);
        }));
    }

    /** Stops the callback threads. Close the server first, so that open streams and caches receive their errors. */
    @Override
    public void close() {
        callbacks.close();
    }
}
