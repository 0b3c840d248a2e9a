/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc.lease;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.auth.Access;
import dev.nightjar.core.lease.Lease;
import dev.nightjar.core.lease.Lessor;
import dev.nightjar.server.node.RaftStatus;
import dev.nightjar.server.node.ReadPath;
import dev.nightjar.server.node.proposal.RenewalRouter.LeaseRenewer;
import dev.nightjar.server.rpc.Authorization;
import dev.nightjar.server.rpc.CallTasks;
import dev.nightjar.server.rpc.HeaderWriter;
import dev.nightjar.server.rpc.ProtoEncoding;
import dev.nightjar.server.rpc.RequestObserver;
import dev.nightjar.server.rpc.Statuses;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.memory.CallAccount;
import dev.nightjar.wire.memory.RequestReservation;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.time.Duration;
import java.util.ArrayDeque;

/**
 * Serves one {@code Lease.LeaseKeepAlive} stream. Confined to the call's event loop.
 *
 * <p>Each renewal waits for either a log entry or a read barrier; {@link Lessor} explains which. Responses are sent in
 * request order, so a pending renewal delays those behind it.
 */
final class KeepAliveStream implements RawCall.Listener {
    /** Reading pauses while this many responses are queued. */
    private static final int MAX_PENDING = 1000;

    /** A later barrier is useless, because the lease's last log entry no longer covers the renewal by then. */
    private static final Duration BARRIER_TIMEOUT = Duration.ofSeconds(1);

    /** The heap of a pending renewal with its barrier or proposal. */
    private static final int RENEWAL_BYTES = 256;

    private static final int TAG_ID = 0x10;
    private static final int TAG_TTL = 0x18;

    private final RawCall call;

    /** Keeps the pending renewals charged, even beyond the end of the stream. */
    private final RequestReservation request;

    private final ReadPath reads;
    private final RaftStatus raft;
    private final Lessor lessor;
    private final LeaseRenewer renewer;
    private final HeaderWriter headers;
    private final RequestObserver observer;
    private final Authorization authorization;
    private final ArrayDeque<Renewal> pending = new ArrayDeque<>(0);
    private boolean halfClosed;
    private boolean closed;

    private static final class Renewal {
        private static final long PENDING = -1;

        private final long id;
        private final long revision;
        private long ttlSeconds = PENDING;

        /** Whether the lookup follows a read barrier, and therefore sees everything acknowledged before the request. */
        private boolean afterBarrier;

        Renewal(long id, long revision) {
            this.id = id;
            this.revision = revision;
        }

        boolean isPending() {
            return ttlSeconds == PENDING;
        }
    }

    /** @param renewer batches the logged renewals of the call's event loop */
    KeepAliveStream(
            RawCall call,
            ReadPath reads,
            RaftStatus raft,
            Lessor lessor,
            LeaseRenewer renewer,
            HeaderWriter headers,
            RequestObserver observer,
            Authorization authorization) {
        this.authorization = authorization;
        this.call = call;
        this.request = call.memory().request();
        this.reads = reads;
        this.raft = raft;
        this.renewer = renewer;
        this.lessor = lessor;
        this.headers = headers;
        this.observer = observer;
    }

    @Override
    public void onMessage(ByteBuf message) {
        var _ = tryCharge(); // the delivery has replaced the charge, and the stream may end below
        if (rejectIfDenied(Authorization.Check.NONE)) { // before parsing
            return;
        }
        long id;
        try {
            id = ProtoParser.parseRequest(LeaseKeepAliveRequest.parser(), message.nioBuffer())
                    .getID();
        } catch (InvalidProtocolBufferException e) {
            finish(Statuses.malformed(e));
            return;
        }
        if (rejectIfDenied(renewPermission(id))) {
            return;
        }
        Renewal renewal = new Renewal(id, reads.store().publishedRevision());
        renew(renewal);
        if (pending.isEmpty() && !renewal.isPending()) {
            send(renewal);
        } else {
            pending.add(renewal);
        }
        updateReading();
    }

    private static Authorization.Check renewPermission(long lease) {
        return permissions -> permissions.checkLease(Access.WRITE, lease);
    }

    /** Returns true if the check fails. The stream is then closed, or the message is redelivered after a barrier. */
    private boolean rejectIfDenied(Authorization.Check check) {
        ApiError denied = authorization.check(check);
        if (denied != null && !authorization.retryAfterBarrier(false)) {
            finish(Statuses.status(denied));
        }
        return denied != null;
    }

    private void renew(Renewal renewal) {
        Lease lease = lessor.find(renewal.id);
        if (lease == null) {
            onLeaseNotFound(renewal);
        } else if (!lessor.extend(lease)) {
            propose(renewal);
        } else if (renewal.afterBarrier) {
            complete(renewal, lease.ttlSeconds());
        } else {
            confirmWithBarrier(renewal);
        }
    }

    /** Precedes a renewal from memory: this member may have been deposed, or may not have applied a revocation yet. */
    private void confirmWithBarrier(Renewal renewal) {
        request.addTasks(1);
        reads.barrier().await(call.eventLoop(), BARRIER_TIMEOUT, error -> {
            request.addTasks(-1);
            if (error == null) {
                renewal.afterBarrier = true;
                retry(renewal);
            } else if (!closed) {
                propose(renewal);
            }
        });
    }

    /** Reports a missing lease only after a read barrier, because another member may just have granted it. */
    private void onLeaseNotFound(Renewal renewal) {
        if (renewal.afterBarrier) {
            renewal.ttlSeconds = 0;
            return;
        }
        renewal.afterBarrier = true;
        request.addTasks(1);
        reads.barrier().await(call.eventLoop(), error -> {
            request.addTasks(-1);
            if (error == null) {
                retry(renewal);
            } else {
                finish(leaderErrorStatus(raft, error));
            }
        });
    }

    private void complete(Renewal renewal, long ttlSeconds) {
        renewal.ttlSeconds = ttlSeconds;
        if (ttlSeconds > 0) {
            observer.onLeaseRenewed();
        }
    }

    private void propose(Renewal renewal) {
        request.addTasks(1);
        renewer.renew(renewal.id, (ttlSeconds, error) -> {
            request.addTasks(-1);
            if (error == null) {
                complete(renewal, ttlSeconds);
                flush();
            } else if (error == ApiError.TOO_MANY_REQUESTS) {
                CallTasks.retryLater(call, () -> retry(renewal));
            } else {
                finish(leaderErrorStatus(raft, error));
            }
        });
    }

    /** Maps a timeout to etcd's "no leader" error if this member has no leader. */
    static Status leaderErrorStatus(RaftStatus raft, ApiError error) {
        return Statuses.status(error == ApiError.TIMEOUT && !raft.hasLeader() ? ApiError.NO_LEADER : error);
    }

    private void retry(Renewal renewal) {
        if (closed) {
            return;
        }
        // The lease, or keys attached to it, may have appeared since the renewal was authorized.
        ApiError denied = authorization.check(renewPermission(renewal.id));
        if (denied != null) {
            finish(Statuses.status(denied));
            return;
        }
        renew(renewal);
        flush();
    }

    private void flush() {
        if (closed) {
            return;
        }
        while (!pending.isEmpty() && !pending.element().isPending()) {
            send(pending.remove());
        }
        updateReading();
        finishIfDone();
    }

    private void send(Renewal renewal) {
        ByteBuf out = call.buffer(
                ProtoEncoding.PREFIX_BYTES + HeaderWriter.MAX_BYTES + 2 * (1 + ProtoEncoding.MAX_VARINT_BYTES));
        headers.write(ProtoEncoding.beginFrame(out), renewal.revision);
        ProtoEncoding.writeVarintField(out, TAG_ID, renewal.id);
        ProtoEncoding.writeVarintField(out, TAG_TTL, renewal.ttlSeconds);
        call.send(ProtoEncoding.endFrame(out));
    }

    private void updateReading() {
        // Renewals must not wait for memory that other calls hold.
        boolean reading = call.queuedBytes() <= CallAccount.EXEMPT_BYTES || call.isWritable();
        boolean charged = tryCharge();
        call.setAutoRead(!closed && pending.size() < MAX_PENDING && reading && charged);
    }

    private boolean tryCharge() {
        return !closed && request.tryRetain((long) RENEWAL_BYTES * pending.size());
    }

    @Override
    public void onWritable() {
        updateReading();
    }

    @Override
    public void onHalfClose() {
        halfClosed = true;
        finishIfDone();
    }

    private void finishIfDone() {
        if (halfClosed && pending.isEmpty()) {
            finish(Status.OK);
        }
    }

    private void finish(Status status) {
        if (!closed) {
            closed = true;
            pending.clear();
            call.finish(status);
        }
    }

    @Override
    public void onCancel(Status status) {
        closed = true;
        pending.clear();
    }
}
