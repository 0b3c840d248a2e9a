/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.lease;

import com.google.protobuf.MessageLite;
import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrantResponse;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesResponse;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeResponse;
import dev.nightjar.proto.etcdserverpb.LeaseStatus;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveRequest;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveResponse;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.replication.RaftStatus;
import dev.nightjar.replication.ReadPath;
import dev.nightjar.replication.admission.StateGrowth;
import dev.nightjar.replication.proposal.LeaseBatcher;
import dev.nightjar.replication.proposal.LeaseRouter;
import dev.nightjar.services.AccessPolicy;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.ReadResult;
import dev.nightjar.services.Request;
import dev.nightjar.services.RequestObserver;
import dev.nightjar.services.ResponseSize;
import dev.nightjar.services.Statuses;
import dev.nightjar.services.UnaryCall;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.LeaseCommand;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.auth.Access;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.state.auth.RequestPermissions;
import dev.nightjar.state.lease.Lease;
import dev.nightjar.state.lease.Lessor;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.memory.CallAccount;
import dev.nightjar.wire.memory.RequestReservation;
import java.time.Duration;
import java.util.Arrays;
import java.util.Comparator;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeSet;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The Lease service. Renewals are handled by {@link KeepAliveStream}. */
public final class LeaseServer implements MethodRegistry.Service {

    /** As in etcd. */
    private static final long MAX_TTL_SECONDS = 9_000_000_000L;

    /** Bytes that a lease is charged against the storage quota. */
    private static final long QUOTA_COST_BYTES = 64;

    /** Maximum encoded size of one lease in a LeaseLeases response. */
    private static final int MAX_STATUS_BYTES = 13;

    private static final long TTL_NOT_FOUND = -1;

    private final ReadPath reads;
    private final RaftStatus raft;
    private final Registries registries;
    private final LeaseRouter router;
    private final Lessor lessor;
    private final HeaderWriter headers;
    private final RequestObserver observer;
    private final long minTtlSeconds;

    /** @param electionTimeout determines the minimum TTL, so that a lease outlasts an election */
    public LeaseServer(
            ReadPath reads,
            RaftStatus raft,
            Registries registries,
            LeaseRouter router,
            HeaderWriter headers,
            RequestObserver observer,
            Duration electionTimeout) {
        this.reads = reads;
        this.raft = raft;
        this.registries = registries;
        this.router = router;
        this.lessor = registries.lessor();
        this.headers = headers;
        this.observer = observer;
        this.minTtlSeconds = Math.ceilDiv(electionTimeout.toMillis() * 3 / 2, 1000);
    }

    @Override
    public void register(MethodRegistry registry) {
        registry.described(LeaseGrpc.getLeaseGrantMethod(), AccessPolicy.USER_PROPOSAL, this::leaseGrant);
        registry.described(LeaseGrpc.getLeaseRevokeMethod(), AccessPolicy.USER, this::leaseRevoke);
        registry.bidirectional(LeaseGrpc.getLeaseKeepAliveMethod(), this::leaseKeepAlive);
        registry.unary(LeaseGrpc.getLeaseTimeToLiveMethod(), AccessPolicy.USER, this::leaseTimeToLive);
        registry.described(LeaseGrpc.getLeaseLeasesMethod(), AccessPolicy.USER, (call, _) -> leaseLeases(call));
    }

    private Request leaseGrant(UnaryCall call, LeaseGrantRequest request) {
        long id = request.getID() == 0 ? newLeaseId() : request.getID();
        Consumer<Result.Leased> respond = granted -> {
            var response = LeaseGrantResponse.newBuilder().setID(id).setTTL(granted.ttlSeconds());
            call.respond(response.setHeader(headers.message(granted.revision())).build());
        };
        return grant(id, request.getTTL(), respond)
                .lateError(request.getTTL() > MAX_TTL_SECONDS ? ApiError.LEASE_TTL_TOO_LARGE : null);
    }

    /** Describes the grant of a lease, with its TTL raised to the minimum if necessary. */
    Request grant(long id, long requestedTtlSeconds, Consumer<Result.Leased> onGranted) {
        long ttlSeconds = Math.max(requestedTtlSeconds, minTtlSeconds);
        byte[] body = new LeaseCommand(id, ttlSeconds, Lessor.NO_TIME).encode();
        Consumer<Result> onSuccess = result -> {
            observer.onLeaseGranted(ttlSeconds);
            onGranted.accept((Result.Leased) result);
        };
        return Request.write(CommandType.LEASE_GRANT, body, onSuccess)
                .quota(QUOTA_COST_BYTES)
                .growth(StateGrowth.LEASE);
    }

    /** Returns a random ID that is not in use. */
    long newLeaseId() {
        long id;
        do {
            id = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
        } while (lessor.find(id) != null);
        return id;
    }

    private Request leaseRevoke(UnaryCall call, LeaseRevokeRequest request) {
        Consumer<Result> respond = result -> {
            ResponseHeader header = headers.message(((Result.Leased) result).revision());
            call.respond(LeaseRevokeResponse.newBuilder().setHeader(header).build());
        };
        return Request.write(CommandType.LEASE_REVOKE, request.toByteArray(), respond)
                .permission(permissions -> permissions.checkLease(Access.WRITE, request.getID()));
    }

    private RawCall.Listener leaseKeepAlive(RawCall call, Authorization authorization) {
        LeaseBatcher renewer = router.batcher(LeaseRouter.Operation.RENEW, call.eventLoop());
        return new KeepAliveStream(call, reads, raft, registries, renewer, headers, observer, authorization);
    }

    /** Asks the leader for the remaining time, and reads the rest locally after a read barrier. */
    private void leaseTimeToLive(UnaryCall call, LeaseTimeToLiveRequest request) {
        RequestReservation memory = call.raw().memory().request();
        memory.addTasks(1);
        Consumer<ApiError> onError = error -> call.finish(KeepAliveStream.leaderErrorStatus(raft, error));
        router.batcher(LeaseRouter.Operation.TIME_TO_LIVE, call.eventLoop())
                .submit(request.getID(), (seconds, failure) -> {
                    memory.addTasks(-1);
                    if (failure != null) {
                        onError.accept(failure);
                        return;
                    }
                    reads.barrier().await(call.eventLoop(), error -> {
                        if (error != null) {
                            onError.accept(error);
                        } else if (call.reauthorize()) {
                            call.runStep(() -> respondTimeToLive(call, request, seconds));
                        }
                    });
                });
    }

    private void respondTimeToLive(UnaryCall call, LeaseTimeToLiveRequest request, long remainingSeconds) {
        Lease lease = remainingSeconds == Lessor.NOT_FOUND ? null : lessor.find(request.getID());
        LeaseTimeToLiveResponse.Builder response = LeaseTimeToLiveResponse.newBuilder()
                .setHeader(headers.message(reads.store().publishedRevision()))
                .setID(request.getID())
                .setTTL(lease == null ? TTL_NOT_FOUND : Math.min(remainingSeconds, lease.ttlSeconds()))
                .setGrantedTTL(lease == null ? 0 : lease.ttlSeconds());
        if (lease == null || !request.getKeys()) {
            call.respond(response.build());
            return;
        }
        // A copy, so that the response lists exactly the keys that were authorized.
        NavigableSet<byte[]> keys = new TreeSet<>(Arrays::compareUnsigned);
        Caller caller = call.caller();
        Supplier<@Nullable ApiError> check = () -> {
            keys.addAll(lease.keys());
            return registries.permissions(caller).checkLease(Access.READ, keys);
        };
        respondOnReader(call, check, () -> {
            keys.forEach(key -> response.addKeys(UnsafeByteOperations.unsafeWrap(key)));
            LeaseTimeToLiveResponse message = response.build();
            response.clearKeys(); // the call may have to wait for memory
            keys.clear();
            return message;
        });
    }

    private Request leaseLeases(UnaryCall call) {
        long bytes = (long) MAX_STATUS_BYTES * lessor.all().size();
        Runnable list = () -> {
            Caller caller = call.caller();
            respondOnReader(call, () -> checkReadAllLeases(caller), this::listLeases);
        };
        return Request.of(list).response(ResponseSize.chunked(CallAccount.SMALL_BYTES, bytes, 0));
    }

    /** A lease ID reveals the attached keys, so listing requires read permission on all of them. */
    private @Nullable ApiError checkReadAllLeases(Caller caller) {
        RequestPermissions permissions = registries.permissions(caller);
        if (permissions.view().checkRoot(caller) == null) {
            return null;
        }
        return lessor.all().stream()
                .map(lease -> permissions.checkLease(Access.READ, lease.id()))
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }

    /** Lists the leases in order of expiry, which only the leader knows exactly. */
    private LeaseLeasesResponse listLeases() {
        record Deadline(long id, long millis) {}
        LeaseLeasesResponse.Builder response = LeaseLeasesResponse.newBuilder()
                .setHeader(headers.message(reads.store().publishedRevision()));
        lessor.all().stream()
                .map(lease -> new Deadline(lease.id(), lease.deadline()))
                .sorted(Comparator.comparingLong(Deadline::millis))
                .forEach(lease -> response.addLeases(LeaseStatus.newBuilder().setID(lease.id)));
        return response.build();
    }

    /** Authorizes, builds and encodes a potentially large response on a reader thread. */
    private void respondOnReader(UnaryCall call, Supplier<@Nullable ApiError> check, Supplier<MessageLite> response) {
        call.reauthorizeBeforeResponse(Authorization.Check.NONE);
        call.respondFrom(reads.executor(), () -> {
            ApiError denied = check.get();
            return denied == null
                    ? ReadResult.of(call.raw(), response.get())
                    : new ReadResult.Failed(Statuses.status(denied));
        });
    }
}
