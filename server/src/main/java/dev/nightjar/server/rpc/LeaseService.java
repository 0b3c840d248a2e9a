/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import com.google.protobuf.MessageLite;
import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.api.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.api.etcdserverpb.LeaseGrantResponse;
import dev.nightjar.api.etcdserverpb.LeaseLeasesRequest;
import dev.nightjar.api.etcdserverpb.LeaseLeasesResponse;
import dev.nightjar.api.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.api.etcdserverpb.LeaseRevokeResponse;
import dev.nightjar.api.etcdserverpb.LeaseStatus;
import dev.nightjar.api.etcdserverpb.LeaseTimeToLiveRequest;
import dev.nightjar.api.etcdserverpb.LeaseTimeToLiveResponse;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.LeaseCommand;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.auth.Access;
import dev.nightjar.core.auth.Caller;
import dev.nightjar.core.auth.RequestPermissions;
import dev.nightjar.core.lease.Lease;
import dev.nightjar.core.lease.Lessor;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.node.proposal.PendingWrite;
import dev.nightjar.server.node.proposal.RenewalRouter.Renewals;
import dev.nightjar.wire.RawCall;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.EventLoop;
import java.time.Duration;
import java.util.Arrays;
import java.util.Comparator;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The Lease service. Runs on the calls' loops; renewals are {@link KeepAliveStream}'s. */
public final class LeaseService {
    /** The longest time that a lease may be given: some centuries. */
    private static final long MOST_TTL_SECONDS = 9_000_000_000L;

    /** Bytes that a lease is counted as against the storage quota. */
    private static final long COST_BYTES = 64;

    /** Bytes of a lease in the list of all, at most. */
    private static final int LISTED_BYTES = 13;

    /** What tells that there is no such lease. */
    private static final long NO_LEASE = -1;

    private final Node node;
    private final Authority authority;
    private final Lessor lessor;
    private final HeaderWriter headers;
    private final RequestObserver observer;
    private final long leastTtlSeconds;
    private final ConcurrentHashMap<EventLoop, Renewals> renewals = new ConcurrentHashMap<>();

    /** @param electionTimeout a lease lasts longer than it takes to find a new leader */
    public LeaseService(
            Node node, HeaderWriter headers, Authority authority, RequestObserver observer, Duration electionTimeout) {
        this.node = node;
        this.authority = authority;
        this.lessor = node.lessor();
        this.headers = headers;
        this.observer = observer;
        this.leastTtlSeconds = (electionTimeout.toMillis() * 3 / 2 + 999) / 1000;
    }

    /** {@code Lease.LeaseGrant}. */
    void grant(UnaryCall call, ByteBuf message) {
        LeaseGrantRequest request = call.parse(LeaseGrantRequest.parser(), message);
        if (request == null) {
            return;
        }
        if (node.rejectsForSpace(COST_BYTES, call.raw().loop(), call::fail)) {
            return;
        }
        if (request.getTTL() > MOST_TTL_SECONDS) {
            call.fail(ApiError.LEASE_TTL_TOO_LARGE);
        } else {
            grant(call, request.getID(), request.getTTL(), call::fail, (id, ttl, revision) -> {
                LeaseGrantResponse response = LeaseGrantResponse.newBuilder()
                        .setHeader(headers.message(revision))
                        .setID(id)
                        .setTTL(ttl)
                        .build();
                call.reply(Messages.frame(call.raw(), response));
            });
        }
    }

    /** Is told of a new lease. */
    interface Granted {
        void granted(long id, long ttlSeconds, long revision);
    }

    /** Makes a lease for a call; its id is chosen here if it is 0, and a time that is too short made longer. */
    void grant(UnaryCall call, long wantedId, long wantedTtl, Consumer<ApiError> failed, Granted then) {
        long id = wantedId == 0 ? freeId() : wantedId;
        long ttl = Math.max(wantedTtl, leastTtlSeconds);
        byte[] command = new LeaseCommand(id, ttl, Lessor.NO_TIME).encode();
        write(call, CommandType.LEASE_GRANT, command, failed, leased -> {
            observer.leaseGranted(ttl);
            then.granted(id, ttl, leased.revision());
        });
    }

    /** A random id that no lease has. */
    long freeId() {
        long id;
        do {
            id = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
        } while (lessor.find(id) != null);
        return id;
    }

    /** {@code Lease.LeaseRevoke}. */
    void revoke(UnaryCall call, ByteBuf message) {
        LeaseRevokeRequest request = call.parse(LeaseRevokeRequest.parser(), message);
        if (request == null || !call.admitWrite(may -> may.checkLease(Access.WRITE, request.getID()))) {
            return;
        }
        write(
                call,
                CommandType.LEASE_REVOKE,
                request.toByteArray(),
                call::fail,
                leased -> call.reply(Messages.frame(
                        call.raw(),
                        LeaseRevokeResponse.newBuilder()
                                .setHeader(headers.message(leased.revision()))
                                .build())));
    }

    private void write(
            UnaryCall call, CommandType type, byte[] body, Consumer<ApiError> failed, Consumer<Result.Leased> then) {
        long startNanos = System.nanoTime();
        node.submit(PendingWrite.of(type, body, call.raw().loop(), result -> {
                    ApiError error = result instanceof Result.Failed(ApiError why) ? why : null;
                    observer.written(type.label(), error, System.nanoTime() - startNanos);
                    if (error != null) {
                        failed.accept(error);
                    } else {
                        call.step(() -> then.accept((Result.Leased) result));
                    }
                })
                .by(call.caller()));
    }

    /** {@code Lease.LeaseTimeToLive}; the keys are collected on a reader thread, as there may be many. */
    void timeToLive(UnaryCall call, ByteBuf message) {
        LeaseTimeToLiveRequest request = call.parse(LeaseTimeToLiveRequest.parser(), message);
        if (request == null) {
            return;
        }
        node.afterReadBarrier(
                call.raw().loop(),
                error -> { // another member may just have granted it
                    if (error != null) {
                        call.fail(withoutLeader(node, error));
                    } else if (call.reauthorize()) {
                        call.step(() -> timeToLive(call, request));
                    }
                });
    }

    /** Whoever asks for the time of a lease is told why there is nobody who has it. */
    static ApiError withoutLeader(Node node, ApiError error) {
        return error == ApiError.TIMEOUT && !node.leaderKnown() ? ApiError.NO_LEADER : error;
    }

    private void timeToLive(UnaryCall call, LeaseTimeToLiveRequest request) {
        Lease lease = lessor.find(request.getID());
        LeaseTimeToLiveResponse.Builder response = LeaseTimeToLiveResponse.newBuilder()
                .setHeader(headers.message(node.store().publishedRevision()))
                .setID(request.getID())
                .setTTL(lease == null ? NO_LEASE : remainingSeconds(lease))
                .setGrantedTTL(lease == null ? 0 : lease.ttlSeconds());
        if (lease == null || !request.getKeys()) {
            call.reply(Messages.frame(call.raw(), response.build()));
        } else {
            NavigableSet<byte[]> keys = new TreeSet<>(Arrays::compareUnsigned); // what is shown is what was checked
            Caller caller = call.caller();
            Supplier<@Nullable ApiError> check = () -> {
                keys.addAll(lease.keys());
                return authority.permissions(caller).checkLease(Access.READ, keys);
            };
            replyLong(call, check, () -> {
                keys.forEach(key -> response.addKeys(UnsafeByteOperations.unsafeWrap(key)));
                return response.build();
            });
        }
    }

    /** Never more than was granted, though it may last a little longer: clients reckon with that. */
    private long remainingSeconds(Lease lease) {
        return Math.clamp(lessor.remainingMillis(lease) / 1000, 0, lease.ttlSeconds());
    }

    /** {@code Lease.LeaseLeases}: those that end first come first. */
    void leases(UnaryCall call, ByteBuf message) {
        if (call.parse(LeaseLeasesRequest.parser(), message) == null) {
            return;
        }
        long bytes = (long) LISTED_BYTES * lessor.all().size();
        call.raw().whenRoom(bytes, () -> {
            if (call.reauthorize()) {
                Caller caller = call.caller();
                replyLong(call, () -> mayReadAll(caller), this::all);
            }
        });
    }

    /** Whoever sees a lease knows of its keys. */
    private @Nullable ApiError mayReadAll(Caller caller) {
        if (authority.view().checkRoot(caller) == null) {
            return null;
        }
        RequestPermissions may = authority.permissions(caller);
        return lessor.all().stream()
                .map(lease -> may.checkLease(Access.READ, lease.id()))
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }

    private record Left(long id, long millis) {}

    private LeaseLeasesResponse all() {
        LeaseLeasesResponse.Builder response = LeaseLeasesResponse.newBuilder()
                .setHeader(headers.message(node.store().publishedRevision()));
        lessor.all().stream()
                .map(lease -> new Left(lease.id(), lessor.remainingMillis(lease)))
                .sorted(Comparator.comparingLong(Left::millis))
                .forEach(left -> response.addLeases(LeaseStatus.newBuilder().setID(left.id)));
        return response.build();
    }

    /** Has a reader thread make and encode an answer, unless the caller may not have it. */
    private void replyLong(UnaryCall call, Supplier<@Nullable ApiError> check, Supplier<MessageLite> response) {
        call.reauthorizeBeforeResponse(Authorization.Check.NONE);
        call.onReader(node, () -> {
            ApiError denied = check.get();
            if (denied != null) {
                return () -> call.lastStep(() -> call.fail(denied));
            }
            byte[] framed = Messages.frame(response.get());
            return () -> call.lastStep(() -> call.reply(Unpooled.wrappedBuffer(framed)));
        });
    }

    /** {@code Lease.LeaseKeepAlive}. */
    RawCall.Listener keepAlive(RawCall call, Authorization authorization) {
        Renewals log = renewals.computeIfAbsent(call.loop(), node::openRenewals);
        return new KeepAliveStream(call, node, log, headers, observer, authorization);
    }
}
