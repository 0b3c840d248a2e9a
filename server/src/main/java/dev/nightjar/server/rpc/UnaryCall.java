/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.auth.Caller;
import dev.nightjar.server.node.Node;
import dev.nightjar.wire.RawCall;
import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A call with one request and one answer. Owned by its loop. */
public final class UnaryCall implements RawCall.Listener {

    /** What a service does with the request; the buffer is borrowed. */
    @FunctionalInterface
    public interface Handler {
        void handle(UnaryCall call, ByteBuf request);
    }

    private static final Logger LOG = LoggerFactory.getLogger(UnaryCall.class);

    /** For mistakes of ours, which the log tells of. */
    public static final Status BROKEN = Status.INTERNAL.withDescription("the server failed on this call");

    private static final Status EXTRA_MESSAGE =
            Status.INTERNAL.withDescription("a unary call takes one request message, but more came");
    private static final Status NO_MESSAGE =
            Status.INTERNAL.withDescription("a unary call takes one request message, but none came");

    private static final byte[] NOTHING = {};

    private final RawCall call;
    private final Authorization authorization;
    private final Handler handler;
    private @Nullable CallLog log;
    private long startNanos;
    private byte @Nullable [] request;
    private boolean requested;
    private boolean ended;
    private @Nullable Runnable whenUnanswered;
    private @Nullable PiecedReply pieces;
    private @Nullable Runnable held;
    private Authorization.@Nullable Check lastCheck;

    UnaryCall(RawCall call, Authorization authorization, Handler handler) {
        this.call = call;
        this.authorization = authorization;
        this.handler = handler;
    }

    /** Has the log told of the call when it is over. */
    UnaryCall toldTo(CallLog told) {
        log = told;
        startNanos = System.nanoTime();
        return this;
    }

    public RawCall raw() {
        return call;
    }

    /** Keeps a request that has been parsed and encoded again, so that it can be logged; returns the argument. */
    public byte[] take(byte[] bytes) {
        request = bytes;
        return bytes;
    }

    /** What {@link #take} took; empty if that was nothing. */
    public byte[] request() {
        byte[] taken = request;
        return taken == null ? NOTHING : taken;
    }

    /** Whether somebody wants to see its steps. */
    public boolean isTraced() {
        return call instanceof TracedCall;
    }

    /** A step of the call is done; see {@link TracedCall#step}. */
    public void stepDone(String name, long fromNanos, long untilNanos) {
        if (call instanceof TracedCall traced) {
            traced.step(name, fromNanos, untilNanos);
        }
    }

    /**
     * Before the call is over.
     *
     * @param answer if it is short, framed
     * @param sent if it was long
     */
    private void tell(@Nullable ByteBuf answer, @Nullable PiecedReply sent) {
        CallLog told = log;
        if (told == null || ended) {
            return;
        }
        long nanos = System.nanoTime() - startNanos;
        if (!told.tells(nanos)) {
            return;
        }
        if (answer != null) {
            int bytes = answer.readableBytes() - Proto.PREFIX_BYTES;
            ByteBuffer message = answer.nioBuffer(answer.readerIndex() + Proto.PREFIX_BYTES, bytes);
            told.ended(call, nanos, request, message, bytes);
        } else if (sent != null) {
            told.ended(call, nanos, request, sent.totals(), sent.messageBytes());
        } else {
            told.ended(call, nanos, request, null, 0);
        }
    }

    /** The request; null if it is none, which the client has been told then. */
    public <M extends Message> @Nullable M parse(Parser<M> parser, ByteBuf message) {
        try {
            return ProtoParser.parseRequest(parser, message.nioBuffer());
        } catch (InvalidProtocolBufferException e) {
            finish(Messages.malformed(e));
            return null;
        }
    }

    /** Who calls, as of the last authorization. */
    public Caller caller() {
        return authorization.caller();
    }

    /**
     * Authorizes a write before the handler has acted on it. If this returns false the handler has to return: either
     * the call has failed, or the request will be handled again after a read barrier.
     */
    public boolean admitWrite(Authorization.Check check) {
        return admit(check, true);
    }

    /** Like {@link #admitWrite}, for a request that can be refused without a quorum. */
    public boolean admitRead(Authorization.Check check) {
        return admit(check, false);
    }

    private boolean admit(Authorization.Check check, boolean needsQuorum) {
        ApiError error = authorization.check(check);
        if (error != null && authorization.retryAfterBarrier(needsQuorum)) {
            requested = false;
        } else if (error != null) {
            finish(authorization.status(error));
        }
        return error == null;
    }

    /** Authorizes the call again after it has waited. Fails the call and returns false if it may not go on. */
    boolean reauthorize(Authorization.Check check) {
        ApiError error = authorization.check(check);
        if (error != null) {
            finish(authorization.status(error));
        }
        return error == null;
    }

    /** The same for the method's policy alone. */
    boolean reauthorize() {
        return reauthorize(Authorization.Check.NONE);
    }

    /** Authorizes a read again when its response is ready, as it may have waited in a queue. */
    public void reauthorizeBeforeResponse(Authorization.Check check) {
        lastCheck = check;
    }

    /** Whether the answer may go; if not, the error is sent. */
    private boolean mayAnswer() {
        return lastCheck == null || reauthorize(lastCheck);
    }

    @Override
    public void onMessage(ByteBuf message) {
        if (requested) {
            finish(EXTRA_MESSAGE);
            return;
        }
        requested = true;
        handler.handle(this, message);
    }

    @Override
    public void onHalfClose() {
        if (!requested) {
            finish(NO_MESSAGE);
        }
    }

    @Override
    public void onCancel(Status status) {
        // A write that is under way stays so, and its answer is dropped by the call.
        tell(null, null);
        over();
        unanswered();
    }

    /**
     * Has something done, on the loop, if the call ends without an answer: the client goes away, or the call fails. At
     * once if it has ended.
     */
    public void ifUnanswered(Runnable action) {
        whenUnanswered = action;
        if (ended) {
            unanswered();
        }
    }

    private void unanswered() {
        Runnable action = whenUnanswered;
        if (action != null) {
            whenUnanswered = null;
            action.run();
        }
    }

    private void over() {
        ended = true;
        PiecedReply unfinished = pieces;
        if (unfinished != null) {
            pieces = null;
            unfinished.end();
        }
    }

    @Override
    public void onWritable() {
        PiecedReply unfinished = pieces;
        if (unfinished != null) {
            unfinished.advance();
        }
    }

    /**
     * Has a reader thread do something, and the call's loop go on with the outcome. If no reader takes the task, or if
     * it fails, that is the answer.
     */
    public void onReader(Node node, Supplier<Runnable> read) {
        try {
            node.readers().execute(() -> {
                Runnable then = readOrFail(read);
                call.loop().execute(then);
            });
        } catch (RejectedExecutionException e) {
            lastStep(() -> fail(ApiError.TOO_MANY_REQUESTS));
        }
    }

    /** Goes on when everything acknowledged before can be read and the caller is still authorized, or fails. */
    public void afterReadBarrier(Node node, Runnable read) {
        long askedNanos = isTraced() ? System.nanoTime() : 0;
        node.afterReadBarrier(call.loop(), error -> {
            if (call instanceof TracedCall traced) {
                traced.step("read barrier", askedNanos, System.nanoTime());
            }
            if (error != null) {
                fail(error);
            } else if (reauthorize()) {
                step(read);
            }
        });
    }

    /** Runs a step of the call that comes by another way than {@link #onMessage}: a failure ends the call. */
    public void step(Runnable step) {
        try {
            step.run();
        } catch (RuntimeException e) {
            broken(e);
        }
    }

    /** Notes how to give back what making the answer takes, see {@link #release}. */
    public void holds(Runnable release) {
        Runnable before = held;
        held = before == null
                ? release
                : () -> {
                    before.run();
                    release.run();
                };
    }

    /** The answer is made, or nobody wants it: gives back what making it took, once. */
    public void release() {
        Runnable release = held;
        if (release != null) {
            held = null;
            release.run();
        }
    }

    /** The {@link #step} that answers; gives back what that took. */
    public void lastStep(Runnable answer) {
        step(answer);
        release();
    }

    /** Ends the call because of a mistake of ours, or of corrupt files. */
    public void broken(Throwable failure) {
        LOG.atError().setCause(failure).log("a call failed");
        finish(Errors.status(failure, BROKEN));
    }

    private Runnable readOrFail(Supplier<Runnable> read) {
        try {
            return read.get();
        } catch (RuntimeException | Error e) {
            return () -> lastStep(() -> broken(e));
        }
    }

    /** Whether nobody waits for an answer any more. */
    public boolean hasEnded() {
        return ended;
    }

    /** Sends a long answer, which ends the call. */
    public void send(PiecedReply reply) {
        if (ended || !mayAnswer()) {
            reply.end();
        } else {
            pieces = reply;
            reply.start();
        }
    }

    /** Sends the answer, one framed message, and ends the call. */
    public void reply(ByteBuf framed) {
        if (mayAnswer()) {
            tell(framed, null);
            over();
            call.reply(framed);
            whenUnanswered = null;
        } else {
            framed.release();
        }
    }

    public void fail(ApiError error) {
        finish(Errors.status(error));
    }

    public void finish(Status status) {
        tell(null, status.isOk() ? pieces : null);
        over();
        call.finish(status, new Metadata());
        if (!status.isOk()) {
            unanswered();
        }
    }

    /** A call whose steps somebody wants to see. Owned by its loop, like any other. */
    public interface TracedCall extends RawCall {

        /** One of its steps is done; the times are those of {@link System#nanoTime}. On the loop or a reader thread. */
        void step(String name, long startNanos, long endNanos);
    }
}
