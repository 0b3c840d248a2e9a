/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.lease;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.proto.v3electionpb.CampaignRequest;
import dev.nightjar.proto.v3electionpb.CampaignResponse;
import dev.nightjar.proto.v3electionpb.ElectionGrpc;
import dev.nightjar.proto.v3electionpb.LeaderKey;
import dev.nightjar.proto.v3electionpb.LeaderRequest;
import dev.nightjar.proto.v3electionpb.LeaderResponse;
import dev.nightjar.proto.v3electionpb.ProclaimRequest;
import dev.nightjar.proto.v3electionpb.ProclaimResponse;
import dev.nightjar.proto.v3electionpb.ResignRequest;
import dev.nightjar.proto.v3electionpb.ResignResponse;
import dev.nightjar.replication.ReadPath;
import dev.nightjar.replication.WatchShards;
import dev.nightjar.services.AccessPolicy;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.CallTasks;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.ProtoEncoding;
import dev.nightjar.services.ReadResult;
import dev.nightjar.services.Request;
import dev.nightjar.services.ServerStreamCall;
import dev.nightjar.services.Statuses;
import dev.nightjar.services.UnaryCall;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.Result;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.memory.ResourcePool;
import io.grpc.Status;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The Election service, for clients without an election library. See {@link LockQueue}. */
public final class ElectionServer implements MethodRegistry.Service {

    private static final Logger LOG = LoggerFactory.getLogger(ElectionServer.class);
    private static final String MISSING_LEADER_KEY = "\"leader\" field must be provided";

    private final ReadPath reads;
    private final WatchShards shards;
    private final HeaderWriter headers;
    private final LockQueue queue;

    public ElectionServer(ReadPath reads, WatchShards shards, HeaderWriter headers, LockQueue queue) {
        this.reads = reads;
        this.shards = shards;
        this.headers = headers;
        this.queue = queue;
    }

    @Override
    public void register(MethodRegistry registry) {
        registry.described(ElectionGrpc.getCampaignMethod(), AccessPolicy.LOCK_WITH_LEASE, this::campaign);
        registry.unary(ElectionGrpc.getProclaimMethod(), AccessPolicy.LOCK_WITH_LEASE, this::proclaim);
        registry.described(ElectionGrpc.getLeaderMethod(), AccessPolicy.LOCK, this::leader);
        registry.serverStream(ElectionGrpc.getObserveMethod(), AccessPolicy.LOCK, ObserveCall::new);
        registry.unary(ElectionGrpc.getResignMethod(), AccessPolicy.LOCK, this::resign);
    }

    private Request campaign(UnaryCall call, CampaignRequest request) {
        return queue.acquire(call, request.getName(), request.getLease(), request.getValue(), (entry, revision) -> {
            LeaderKey.Builder leader = LeaderKey.newBuilder()
                    .setName(request.getName())
                    .setKey(entry.key())
                    .setRev(entry.createRevision())
                    .setLease(entry.lease());
            call.respond(CampaignResponse.newBuilder()
                    .setHeader(headers.message(revision))
                    .setLeader(leader)
                    .build());
        });
    }

    private void proclaim(UnaryCall call, ProclaimRequest request) {
        if (!request.hasLeader()) {
            LockQueue.fail(call, MISSING_LEADER_KEY);
            return;
        }
        LeaderKey leader = request.getLeader();
        LongFunction<TxnRequest> put =
                lease -> new LockQueue.Entry(leader.getKey(), lease, leader.getRev()).put(request.getValue());
        Consumer<Result.Txn> respond = result -> {
            if (result.response().getSucceeded()) {
                call.respond(ProclaimResponse.newBuilder()
                        .setHeader(headers.message(result.revision()))
                        .build());
            } else {
                LockQueue.fail(call, "election: not leader");
            }
        };
        queue.withLease(call, leader.getLease(), put, lease -> queue.write(call, put.apply(lease), respond));
    }

    /** Succeeds even if the client is not the leader. */
    private void resign(UnaryCall call, ResignRequest request) {
        if (!request.hasLeader()) {
            LockQueue.fail(call, MISSING_LEADER_KEY);
            return;
        }
        LeaderKey leader = request.getLeader();
        queue.write(call, new LockQueue.Entry(leader.getKey(), leader.getLease(), leader.getRev()).delete(), result -> {
            ResponseHeader header = headers.message(result.revision());
            call.respond(ResignResponse.newBuilder().setHeader(header).build());
        });
    }

    private Request leader(UnaryCall call, LeaderRequest request) {
        Authorization.Check check = LockQueue.readPermission(request.getName());
        call.reauthorizeBeforeResponse(check);
        return Request.of(() -> call.respondFrom(reads.executor(), () -> readLeader(call.raw(), request.getName())))
                .barrier(Request.Barrier.KEYS)
                .permission(check);
    }

    /** Runs on a reader thread. */
    private ReadResult readLeader(RawCall call, ByteString name) {
        KeyValue leader = queue.head(name);
        return leader == null
                ? new ReadResult.Failed(Status.UNKNOWN.withDescription("election: no leader"))
                : ReadResult.of(call, leaderResponse(leader, reads.store().publishedRevision()));
    }

    private LeaderResponse leaderResponse(KeyValue leader, long revision) {
        return LeaderResponse.newBuilder()
                .setHeader(headers.message(revision))
                .setKv(leader)
                .build();
    }

    private record Head(long revision, @Nullable KeyValue leader) {}

    /**
     * Streams each leader of an election and its proclamations. It finds the leader and watches that key until it is
     * deleted, and then starts over. While there is no leader it watches the whole queue.
     */
    private final class ObserveCall extends ServerStreamCall<LeaderRequest> {
        private ByteString name = ByteString.EMPTY;
        private @Nullable KeyWatch watch;
        private @Nullable Runnable memoryWaiter;

        ObserveCall(RawCall call, Authorization authorization) {
            super(call, authorization, LeaderRequest.parser(), "an observation");
        }

        @Override
        protected void onRequest(LeaderRequest request) {
            if (!call.memory()
                    .request()
                    .tryRetain((long) LockQueue.NAME_COPIES * request.getName().size())) {
                finish(ResourcePool.TOO_MANY_BYTES);
                return;
            }
            name = request.getName();
            reads.barrier().await(call.eventLoop(), error -> {
                Authorization.Check permission = LockQueue.readPermission(name);
                ApiError denied = error == null ? authorization.check(permission) : null;
                if (error != null) {
                    finish(Status.UNKNOWN.withDescription(error.text()));
                } else if (denied != null) {
                    finish(authorization.status(denied));
                } else {
                    keepAuthorized(permission);
                    findLeader();
                }
            });
        }

        private void findLeader() {
            // The revision is read first, so that the watch misses nothing.
            Supplier<Head> read = () -> new Head(reads.store().publishedRevision(), queue.head(name));
            if (!isClosed()
                    && !CallTasks.tryOffload(
                            call,
                            reads.executor(),
                            read,
                            head -> onLeader(head.leader, head.revision),
                            this::onFailure)) {
                fail(ApiError.STOPPED);
            }
        }

        private void onFailure(Throwable cause) {
            LOG.atError().setCause(cause).log("failed to read the leader of an election");
            finish(Statuses.status(cause, Statuses.INTERNAL_ERROR));
        }

        private void onLeader(@Nullable KeyValue leader, long revision) {
            if (leader != null && !call.memory().isReserved(leader.getSerializedSize())) {
                afterReserving(leader.getSerializedSize(), this::findLeader);
                return;
            }
            call.memory().release();
            if (!isStillAuthorized()) {
                return;
            }
            if (leader == null) {
                watch(LockQueue.allEntries(name), revision + 1, _ -> true);
                return;
            }
            // The key was read after the revision and may be newer; if it is older, its revision may be compacted.
            long current = Math.max(revision, leader.getModRevision());
            send(leader, current);
            watch(RangeQuery.of(leader.getKey().toByteArray()), current + 1, this::onLeaderChange);
        }

        private void watch(RangeQuery range, long startRevision, Predicate<Change> until) {
            watch = new KeyWatch(
                    shards,
                    call,
                    authorization.caller().user(),
                    call::isWritable,
                    until,
                    this::findLeader,
                    this::finish);
            watch.start(range, startRevision);
        }

        /** Forwards a proclamation, or returns true if the leader's key was deleted. */
        private boolean onLeaderChange(Change change) {
            if (change.isDelete() || !isStillAuthorized()) {
                return true;
            }
            KeyValue leader = LockQueue.parse(ByteBuffer.wrap(change.keyValue()));
            int bytes = leader.getSerializedSize();
            long revision = change.revision();
            if (call.memory().isReserved(bytes) || call.memory().hasMemoryFor(bytes)) {
                call.memory().release();
                send(leader, revision);
            } else {
                // A waiting call keeps only the revision, and reads the value from the history again.
                RangeQuery key = RangeQuery.of(leader.getKey().toByteArray());
                Objects.requireNonNull(watch).close();
                watch = null;
                afterReserving(bytes, () -> watch(key, revision, this::onLeaderChange));
            }
            return false;
        }

        private void afterReserving(int bytes, Runnable step) {
            memoryWaiter = null;
            if (isClosed()) {
                return;
            }
            if (call.isWritable() && call.memory().tryReserve(bytes, bytes) > 0) {
                step.run();
            } else {
                memoryWaiter = () -> afterReserving(bytes, step);
            }
        }

        private void send(KeyValue leader, long revision) {
            call.send(ProtoEncoding.frame(call, leaderResponse(leader, revision)));
        }

        @Override
        public void onWritable() {
            if (memoryWaiter != null) {
                memoryWaiter.run();
            } else if (watch != null) {
                watch.onWritable();
            }
        }

        @Override
        protected void onClose(boolean ok) {
            if (watch != null) {
                watch.close();
            }
        }
    }
}
