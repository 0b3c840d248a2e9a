/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.lease.Lease;
import dev.nightjar.core.lease.Lessor;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.node.RenewalLog;
import dev.nightjar.wire.RawCall;
import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.util.ArrayDeque;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * One stream of renewals. Owned by its loop.
 *
 * <p>Most are answered at once. Some wait, for the log or for the end of a lease whose time is over; those behind them
 * wait too, as answers come in the order of the requests:
 *
 * <pre>
 *   waiting   [7 open] [8 done] [7 done]  ← the next request
 * </pre>
 */
final class KeepAliveStream implements RawCall.Listener {
    /** Answers that may wait before no more requests are read. */
    private static final int MOST_WAITING = 1000;

    private static final int TAG_ID = 0x10;
    private static final int TAG_TTL = 0x18;

    private final RawCall call;
    private final Node node;
    private final Lessor lessor;
    private final RenewalLog log;
    private final HeaderWriter headers;
    private final RequestObserver observer;
    private final LongFunction<@Nullable ApiError> permission;
    private final ArrayDeque<Answer> waiting = new ArrayDeque<>(0);
    private boolean halfClosed;
    private boolean ended;

    /** The answer to one request. */
    private static final class Answer {
        private static final long OPEN = -1;

        private final long id;
        private final long revision;
        private long ttlSeconds = OPEN;

        /** Whether all that was acknowledged before the request is applied here. */
        private boolean current;

        Answer(long id, long revision) {
            this.id = id;
            this.revision = revision;
        }

        boolean isOpen() {
            return ttlSeconds == OPEN;
        }
    }

    /**
     * @param log the loop's
     * @param permission tells why the caller may not renew a lease, null if nothing is in the way
     */
    KeepAliveStream(
            RawCall call,
            Node node,
            RenewalLog log,
            HeaderWriter headers,
            RequestObserver observer,
            LongFunction<@Nullable ApiError> permission) {
        this.permission = permission;
        this.call = call;
        this.node = node;
        this.log = log;
        this.lessor = node.lessor();
        this.headers = headers;
        this.observer = observer;
    }

    @Override
    public void onMessage(ByteBuf message) {
        long id;
        try {
            id = ProtoParser.parseRequest(LeaseKeepAliveRequest.parser(), message.nioBuffer()).getID();
        } catch (InvalidProtocolBufferException e) {
            end(Messages.malformed(e));
            return;
        }
        ApiError denied = permission.apply(id);
        if (denied != null) {
            end(Errors.status(denied));
            return;
        }
        Answer answer = new Answer(id, node.store().publishedRevision());
        renew(answer, false);
        if (waiting.isEmpty() && !answer.isOpen()) {
            send(answer);
        } else {
            waiting.add(answer);
        }
        readIfUseful();
    }

    /** @param recorded whether the log knows of this renewal, however long that took */
    private void renew(Answer answer, boolean recorded) {
        Lease lease = lessor.find(answer.id);
        if (lease == null) {
            unknown(answer);
            return;
        }
        switch (lessor.renew(lease, System.nanoTime())) {
            case DONE -> renewed(answer, lease);
            case TO_RECORD -> {
                if (recorded) {
                    renewed(answer, lease);
                } else {
                    record(answer);
                }
            }
            case OVER -> Retry.later(call, () -> again(answer, false));
        }
    }

    /** There is no such lease, unless another member has just granted it. */
    private void unknown(Answer answer) {
        if (answer.current) {
            answer.ttlSeconds = 0;
            return;
        }
        answer.current = true;
        node.afterReadBarrier(call.loop(), error -> {
            if (error == null) {
                again(answer, false);
            } else {
                end(Errors.status(LeaseService.withoutLeader(node, error)));
            }
        });
    }

    private void renewed(Answer answer, Lease lease) {
        answer.ttlSeconds = lease.ttlSeconds();
        observer.leaseRenewed();
    }

    /** The lease lasts by now; only the answer waits. */
    private void record(Answer answer) {
        log.add(answer.id, error -> {
            if (error == null) {
                again(answer, true); // time has passed: the lease may be over by now
            } else if (error == ApiError.TOO_MANY_REQUESTS) {
                Retry.later(call, () -> again(answer, false));
            } else {
                end(Errors.status(LeaseService.withoutLeader(node, error)));
            }
        });
    }

    private void again(Answer answer, boolean recorded) {
        if (ended) {
            return;
        }
        renew(answer, recorded);
        while (!waiting.isEmpty() && !waiting.element().isOpen()) {
            send(waiting.remove());
        }
        readIfUseful();
        finishIfDone();
    }

    private void send(Answer answer) {
        ByteBuf out = call.buffer(Proto.PREFIX_BYTES + HeaderWriter.MAX_BYTES + 2 * (1 + Proto.MAX_VARINT_BYTES));
        int start = Proto.begin(out);
        headers.write(out, answer.revision);
        Proto.writeVarintField(out, TAG_ID, answer.id);
        Proto.writeVarintField(out, TAG_TTL, answer.ttlSeconds);
        Proto.end(out, start);
        call.send(out);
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
