/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.auth.Access;
import dev.nightjar.core.lease.Lease;
import dev.nightjar.core.lease.Lessor;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.node.proposal.RenewalRouter.Renewals;
import dev.nightjar.wire.RawCall;
import io.grpc.Metadata;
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
    private static final int MOST_WAITING = 1000;

    /** A later barrier is useless, because the lease's last entry no longer covers the renewal by then. */
    private static final Duration BARRIER_TIMEOUT = Duration.ofSeconds(1);

    private static final int TAG_ID = 0x10;
    private static final int TAG_TTL = 0x18;

    private final RawCall call;
    private final Node node;
    private final Lessor lessor;
    private final Renewals log;
    private final HeaderWriter headers;
    private final RequestObserver observer;
    private final Authorization authorization;
    private final ArrayDeque<Answer> waiting = new ArrayDeque<>(0);
    private boolean halfClosed;
    private boolean ended;

    private static final class Answer {
        private static final long OPEN = -1;

        private final long id;
        private final long revision;
        private long ttlSeconds = OPEN;

        /** Whether a read barrier has been passed or requested since the request arrived. */
        private boolean current;

        Answer(long id, long revision) {
            this.id = id;
            this.revision = revision;
        }

        boolean isOpen() {
            return ttlSeconds == OPEN;
        }
    }

    /** @param log batches the logged renewals of the call's event loop */
    KeepAliveStream(
            RawCall call,
            Node node,
            Renewals log,
            HeaderWriter headers,
            RequestObserver observer,
            Authorization authorization) {
        this.authorization = authorization;
        this.call = call;
        this.node = node;
        this.log = log;
        this.lessor = node.lessor();
        this.headers = headers;
        this.observer = observer;
    }

    @Override
    public void onMessage(ByteBuf message) {
        if (refuses(Authorization.Check.NONE)) { // before parsing
            return;
        }
        long id;
        try {
            id = ProtoParser.parseRequest(LeaseKeepAliveRequest.parser(), message.nioBuffer())
                    .getID();
        } catch (InvalidProtocolBufferException e) {
            end(Errors.malformed(e));
            return;
        }
        if (refuses(mayRenew(id))) {
            return;
        }
        Answer answer = new Answer(id, node.store().publishedRevision());
        renew(answer);
        if (waiting.isEmpty() && !answer.isOpen()) {
            send(answer);
        } else {
            waiting.add(answer);
        }
        readIfUseful();
    }

    private static Authorization.Check mayRenew(long lease) {
        return permissions -> permissions.checkLease(Access.WRITE, lease);
    }

    /** Returns true if the check fails. The stream is then closed, or the message is redelivered after a barrier. */
    private boolean refuses(Authorization.Check check) {
        ApiError denied = authorization.check(check);
        if (denied != null && !authorization.retryAfterBarrier(false)) {
            end(Errors.status(denied));
        }
        return denied != null;
    }

    private void renew(Answer answer) {
        Lease lease = lessor.find(answer.id);
        if (lease == null) {
            unknown(answer);
        } else if (!lessor.extend(lease)) {
            record(answer);
        } else if (answer.current) {
            renewed(answer, lease.ttlSeconds());
        } else {
            confirm(answer);
        }
    }

    /** Precedes a renewal from memory: this member may have been deposed, or may not have applied a revocation yet. */
    private void confirm(Answer answer) {
        node.afterReadBarrier(call.loop(), BARRIER_TIMEOUT, error -> {
            if (error == null) {
                answer.current = true;
                again(answer);
            } else if (!ended) {
                record(answer);
            }
        });
    }

    /** Reports a missing lease only after a read barrier, because another member may just have granted it. */
    private void unknown(Answer answer) {
        if (answer.current) {
            answer.ttlSeconds = 0;
            return;
        }
        answer.current = true;
        node.afterReadBarrier(call.loop(), error -> {
            if (error == null) {
                again(answer);
            } else {
                end(leaderErrorStatus(node, error));
            }
        });
    }

    private void renewed(Answer answer, long ttlSeconds) {
        answer.ttlSeconds = ttlSeconds;
        if (ttlSeconds > 0) {
            observer.leaseRenewed();
        }
    }

    private void record(Answer answer) {
        log.renew(answer.id, (ttlSeconds, error) -> {
            if (error == null) {
                renewed(answer, ttlSeconds);
                flush();
            } else if (error == ApiError.TOO_MANY_REQUESTS) {
                CallTasks.retryLater(call, () -> again(answer));
            } else {
                end(leaderErrorStatus(node, error));
            }
        });
    }

    /** Maps a timeout to etcd's "no leader" error if this member has no leader. */
    static Status leaderErrorStatus(Node node, ApiError error) {
        return Errors.status(error == ApiError.TIMEOUT && !node.leaderKnown() ? ApiError.NO_LEADER : error);
    }

    private void again(Answer answer) {
        if (ended) {
            return;
        }
        // The lease, or keys attached to it, may have appeared since the renewal was authorized.
        ApiError denied = authorization.check(mayRenew(answer.id));
        if (denied != null) {
            end(Errors.status(denied));
            return;
        }
        renew(answer);
        flush();
    }

    private void flush() {
        if (ended) {
            return;
        }
        while (!waiting.isEmpty() && !waiting.element().isOpen()) {
            send(waiting.remove());
        }
        readIfUseful();
        finishIfDone();
    }

    private void send(Answer answer) {
        ByteBuf out = call.buffer(Proto.PREFIX_BYTES + HeaderWriter.MAX_BYTES + 2 * (1 + Proto.MAX_VARINT_BYTES));
        headers.write(Proto.beginFrame(out), answer.revision);
        Proto.writeVarintField(out, TAG_ID, answer.id);
        Proto.writeVarintField(out, TAG_TTL, answer.ttlSeconds);
        call.send(Proto.endFrame(out));
    }

    private void readIfUseful() {
        call.read(!ended && waiting.size() < MOST_WAITING && call.isWritable());
    }

    @Override
    public void onWritable() {
        readIfUseful();
    }

    @Override
    public void onHalfClose() {
        halfClosed = true;
        finishIfDone();
    }

    private void finishIfDone() {
        if (halfClosed && waiting.isEmpty()) {
            end(Status.OK);
        }
    }

    private void end(Status status) {
        if (!ended) {
            ended = true;
            waiting.clear();
            call.finish(status, new Metadata());
        }
    }

    @Override
    public void onCancel(Status status) {
        ended = true;
        waiting.clear();
    }
}
