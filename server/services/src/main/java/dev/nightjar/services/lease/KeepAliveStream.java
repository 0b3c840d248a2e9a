/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.lease;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveRequest;
import dev.nightjar.replication.RaftStatus;
import dev.nightjar.replication.ReadPath;
import dev.nightjar.replication.proposal.LeaseBatcher;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.services.ProtoEncoding;
import dev.nightjar.services.RequestObserver;
import dev.nightjar.services.Statuses;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.auth.Access;
import dev.nightjar.state.lease.Lessor;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.memory.CallAccount;
import dev.nightjar.wire.memory.RequestReservation;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Serves one {@code Lease.LeaseKeepAlive} stream. Confined to the call's event loop.
 *
 * <p>Renewals are authorized here and served by the leader. Responses are sent in request order, as in etcd, unless a
 * renewal that waits for the log would make the client give up its other leases.
 */
final class KeepAliveStream implements RawCall.Listener {
    /** Reading pauses while this many responses are queued. */
    private static final int MAX_PENDING = 1000;

    /**
     * A response waits for earlier responses for a quarter of its lease's TTL, but at most this long. It is then sent
     * out of order.
     */
    private static final long MAX_ORDER_WAIT_MILLIS = 2000;

    /** The heap of a pending renewal with its barrier or timer. */
    private static final int RENEWAL_BYTES = 256;

    /** Passes for root, and for everybody while authentication is disabled. */
    private static final Authorization.Check ALL_KEYS =
            permissions -> permissions.view().checkRoot(permissions.caller());

    private static final int TAG_ID = 0x10;
    private static final int TAG_TTL = 0x18;

    private final RawCall call;

    /** Keeps the pending renewals charged, even beyond the end of the stream. */
    private final RequestReservation request;

    private final ReadPath reads;
    private final RaftStatus raft;
    private final Registries registries;
    private final LeaseBatcher renewer;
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
        private @Nullable Future<?> orderTimeout;

        Renewal(long id, long revision) {
            this.id = id;
            this.revision = revision;
        }

        boolean isPending() {
            return ttlSeconds == PENDING;
        }
    }

    /** @param renewer batches the renewals of the call's event loop */
    KeepAliveStream(
            RawCall call,
            ReadPath reads,
            RaftStatus raft,
            Registries registries,
            LeaseBatcher renewer,
            HeaderWriter headers,
            RequestObserver observer,
            Authorization authorization) {
        this.authorization = authorization;
        this.call = call;
        this.request = call.memory().request();
        this.reads = reads;
        this.raft = raft;
        this.renewer = renewer;
        this.registries = registries;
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
        pending.add(renewal);
        if (registries.standby().isReadOnly()
                || (registries.lessor().find(id) == null && authorization.check(ALL_KEYS) != null)) {
            authorizeAfterBarrier(renewal);
        } else {
            renew(renewal);
        }
        updateReading();
    }

    private static Authorization.Check renewPermission(long lease) {
        return permissions -> permissions.checkLease(Access.WRITE, lease);
    }

    /** Returns true if the check fails. The stream is then closed, or the message is redelivered after a barrier. */
    private boolean rejectIfDenied(Authorization.Check check) {
        ApiError denied = authorization.check(check);
        if (denied != null && !authorization.retryAfterBarrier()) {
            finish(Statuses.status(denied));
        }
        return denied != null;
    }

    /**
     * The permission depends on the lease's keys, and another member may just have granted the lease, or promoted the
     * standby.
     */
    private void authorizeAfterBarrier(Renewal renewal) {
        if (raft.isLeftBehind()) {
            fail(ApiError.TIMEOUT); // at once, so that the client reaches another member in time
            return;
        }
        request.addTasks(1);
        reads.barrier().await(call.eventLoop(), failure -> {
            request.addTasks(-1);
            if (closed) {
                return;
            }
            ApiError error = failure != null ? failure : authorization.check(renewPermission(renewal.id));
            if (error == null && registries.standby().isReadOnly()) {
                finish(Statuses.status(ApiError.STANDBY));
            } else if (error == null) {
                renew(renewal);
            } else {
                finish(leaderErrorStatus(raft, error));
            }
        });
    }

    private void renew(Renewal renewal) {
        request.addTasks(1);
        renewer.submit(renewal.id, (ttlSeconds, error) -> {
            request.addTasks(-1);
            if (error != null) {
                fail(error);
                return;
            }
            if (ttlSeconds == Lessor.NOT_FOUND) {
                renewal.ttlSeconds = 0;
            } else {
                renewal.ttlSeconds = ttlSeconds;
                observer.onLeaseRenewed();
                if (!closed && !renewal.equals(pending.peek())) {
                    long millis = Math.min(1000 * ttlSeconds / 4, MAX_ORDER_WAIT_MILLIS);
                    renewal.orderTimeout =
                            call.eventLoop().schedule(this::flushOutOfOrder, millis, TimeUnit.MILLISECONDS);
                }
            }
            flush();
        });
    }

    /** Maps a timeout to etcd's "no leader" error if this member has no leader. */
    static Status leaderErrorStatus(RaftStatus raft, ApiError error) {
        return Statuses.status(error == ApiError.TIMEOUT && !raft.canRenewLeases() ? ApiError.NO_LEADER : error);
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

    private void flushOutOfOrder() {
        List<Renewal> done =
                pending.stream().filter(renewal -> !renewal.isPending()).toList();
        pending.removeIf(renewal -> !renewal.isPending());
        done.forEach(this::send);
        flush();
    }

    private void fail(ApiError error) {
        flushOutOfOrder();
        finish(leaderErrorStatus(raft, error));
    }

    private void send(Renewal renewal) {
        if (renewal.orderTimeout != null) {
            renewal.orderTimeout.cancel(false);
        }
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
