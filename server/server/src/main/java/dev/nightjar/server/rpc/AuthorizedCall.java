/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import dev.nightjar.common.Supervisor;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.auth.AuthView;
import dev.nightjar.core.auth.Caller;
import dev.nightjar.core.mvcc.Retention;
import dev.nightjar.server.node.maintenance.RetentionLimiter;
import dev.nightjar.server.node.maintenance.RetentionLimiter.Registration;
import dev.nightjar.server.rpc.AccessPolicy.Freshness;
import dev.nightjar.server.rpc.Authenticator.AuthBarrier.Wait;
import dev.nightjar.server.rpc.Authenticator.CallCredentials;
import dev.nightjar.server.rpc.Authorization.Handler;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.util.NetUtil;
import java.net.InetSocketAddress;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Authorizes each message of a call before the handler parses it. Confined to the call's event loop.
 *
 * <p>This member may lag behind the one that acknowledged a login or a permission change. A message therefore waits for
 * at most one read barrier, and is checked again after it, if
 *
 * <ul>
 *   <li>local state would reject it,
 *   <li>its token comes from a login that has not been applied here, or
 *   <li>the method's {@link AccessPolicy} requires fresher state.
 * </ul>
 *
 * <p>Reading is paused meanwhile, so a call holds at most one message. Calls with a single request are also checked
 * when their headers arrive, which rejects most unauthenticated callers before their message is assembled.
 * Bidirectional streams are never rejected here: their handlers report errors per message, as etcd does.
 */
final class AuthorizedCall extends ForwardingCall implements RawCall.Listener, Authorization {
    private static final Logger LOG = LoggerFactory.getLogger(AuthorizedCall.class);

    private final RawCall transport;
    private final String method;
    private final Authenticator authenticator;
    private final CallCredentials credentials;
    private final AccessPolicy policy;
    private final boolean bidirectional;
    private final Handler handler;
    private @Nullable Listener listener;
    private Caller caller = Caller.ANONYMOUS;
    private Barrier barrier = Barrier.NOT_STARTED;
    private @Nullable ApiError barrierError;

    /** Whether the current message fails if its barrier does. */
    private boolean needsQuorum;

    /** The message that waits for the barrier; a heap copy, so that it pins no network buffer. */
    private byte @Nullable [] pendingMessage;

    private boolean paused;
    private boolean delivering;
    private boolean redeliver;
    private boolean handlerReads = true;
    private boolean halfClosePending;
    private boolean closed;

    /** The state of the barrier for the current message, or for the headers. */
    private enum Barrier {
        NOT_STARTED,
        PENDING,
        DONE
    }

    private AuthorizedCall(
            RawCall call,
            Http2Headers headers,
            String method,
            Authenticator authenticator,
            AccessPolicy policy,
            boolean bidirectional,
            Handler handler) {
        super(call);
        this.transport = call;
        this.method = method;
        this.authenticator = authenticator;
        this.credentials = authenticator.credentials(call, headers, policy);
        this.policy = policy;
        this.bidirectional = bidirectional;
        this.handler = handler;
    }

    /** Wraps the handler of a method with one request message. The handler starts once the request is authorized. */
    static RawHandler singleRequest(String method, Authenticator authenticator, AccessPolicy policy, Handler handler) {
        return (call, headers) -> {
            AuthorizedCall authorized =
                    new AuthorizedCall(call, headers, method, authenticator, policy, false, handler);
            authorized.checkHeaders();
            return authorized;
        };
    }

    /** Wraps the handler of a bidirectional stream. The handler starts at once and must {@link #check} each message. */
    static RawHandler bidirectional(String method, Authenticator authenticator, Handler handler) {
        return (call, headers) -> {
            AuthorizedCall authorized =
                    new AuthorizedCall(call, headers, method, authenticator, AccessPolicy.USER, true, handler);
            if (!call.isAuthenticated()) {
                AuthView view = authenticator.view();
                authorized.markConnection(view, authorized.credentials.caller(view));
            }
            var _ = authorized.listener();
            return authorized;
        };
    }

    private Listener listener() {
        if (listener == null) {
            // Only streams pause reading. Other handlers get the transport's call, which may be a TracedCall.
            listener = handler.start(bidirectional ? this : transport, this);
        }
        return listener;
    }

    @Override
    public @Nullable ApiError check(Check check) {
        AuthView view = authenticator.view();
        Caller current = credentials.caller(view);
        if (current == null) {
            if (barrier == Barrier.DONE || !credentials.isAhead(view)) {
                credentials.logInvalidToken();
            }
            return ApiError.INVALID_AUTH_TOKEN;
        }
        caller = current;
        if (!isAuthenticated()) {
            markConnection(view, current);
        }
        if (!view.enabled()) {
            return null;
        }
        memory().setUser(current.user());
        ApiError error = policy.check(view, current);
        return error == null ? check.apply(authenticator.permissions(view, current)) : error;
    }

    @Override
    public Registration limitRetention(Supplier<Retention> retention, Runnable onEvicted) {
        return authenticator.retentionLimiter().register(eventLoop(), this::client, retention, onEvicted);
    }

    private RetentionLimiter.Client client() {
        String address = remoteAddress() instanceof InetSocketAddress inet
                ? NetUtil.toSocketAddressString(inet)
                : remoteAddress().toString();
        return new RetentionLimiter.Client(address, caller.user(), method);
    }

    /** Gives the connection its full share of the request budget if the caller is a valid user or auth is disabled. */
    private void markConnection(AuthView view, @Nullable Caller current) {
        if (current != null && view.checkUser(current) == null && view.checkNotRevoked(current) == null) {
            markAuthenticated(current.user());
        }
    }

    @Override
    public Caller caller() {
        return caller;
    }

    @Override
    public boolean retryAfterBarrier(boolean needsQuorum) {
        if (!delivering || barrier != Barrier.NOT_STARTED) {
            return false;
        }
        this.needsQuorum = needsQuorum;
        redeliver = true;
        return true;
    }

    @Override
    public Status status(ApiError error) {
        return policy.status(error);
    }

    private void checkHeaders() {
        ApiError error = check(Check.NONE);
        if (error == null) {
            return;
        }
        if (barrier == Barrier.NOT_STARTED) {
            await(credentials.isAhead(authenticator.view()) ? Wait.FULL : Wait.BRIEF, true, null);
        } else {
            reject(status(error));
        }
    }

    @Override
    public void onMessage(ByteBuf message) {
        if (closed) {
            return;
        }
        if (barrier == Barrier.PENDING) {
            pendingMessage = ByteBufUtil.getBytes(message); // the gateway may have parsed it before it started the call
        } else if (listener != null && !bidirectional) {
            listener.onMessage(message); // an extra message, which the handler rejects
        } else {
            barrier = Barrier.NOT_STARTED;
            barrierError = null;
            admit(message);
        }
    }

    private void admit(ByteBuf message) {
        ApiError error = bidirectional ? null : check(Check.NONE);
        AuthView view = authenticator.view();
        boolean login = policy.ignoresCredentials();
        // Clusters that never had a root user skip the barrier.
        boolean requiresBarrier =
                error == null && policy.freshness() != Freshness.LOCAL && (login || view.hasRootUser());
        needsQuorum |= requiresBarrier && policy.freshness() == Freshness.LINEARIZABLE;
        if (barrier == Barrier.NOT_STARTED) {
            boolean ahead = credentials.isAhead(view);
            if (error != null || ahead || requiresBarrier) {
                await(ahead || needsQuorum ? Wait.FULL : Wait.BRIEF, error != null || ahead || login, message);
                return;
            }
        }
        if (error != null) {
            reject(status(error));
        } else if (needsQuorum && barrierError != null) {
            reject(status(barrierError));
        } else {
            deliver(message);
        }
    }

    private void deliver(ByteBuf message) {
        int start = message.readerIndex();
        delivering = true;
        try {
            listener().onMessage(message);
        } finally {
            delivering = false;
        }
        if (redeliver) {
            redeliver = false;
            await(needsQuorum ? Wait.FULL : Wait.BRIEF, true, message.readerIndex(start));
        } else if (bidirectional) {
            var _ = transport.tryRetain(0); // stream handlers do not keep their messages; shrinking cannot fail
        }
    }

    /**
     * Waits for a barrier and then checks again.
     *
     * @param limited whether the caller has yet to be authorized
     * @param message null if only the headers have arrived
     */
    private void await(Wait wait, boolean limited, @Nullable ByteBuf message) {
        barrier = Barrier.PENDING;
        if (limited) {
            int bytes = credentials.tokenLength() + (message == null ? 0 : message.readableBytes());
            authenticator.barrier().awaitLimited(eventLoop(), wait, bytes, this::onBarrier);
        } else {
            authenticator.barrier().await(eventLoop(), wait, this::onBarrier);
        }
        if (barrier == Barrier.PENDING) {
            pendingMessage = message == null ? null : ByteBufUtil.getBytes(message);
            paused = true;
            transport.setAutoRead(false);
        } else if (message == null) {
            checkHeaders();
        } else {
            admit(message);
        }
    }

    private void onBarrier(@Nullable ApiError error) {
        barrier = Barrier.DONE;
        barrierError = error;
        if (paused) {
            try {
                resume();
            } catch (RuntimeException | Error e) {
                Supervisor.reportIfFatal(e);
                // The transport handles failures only for messages that it delivers itself.
                LOG.atError().setCause(e).log("call failed");
                reject(statusOf(e, Errors.INTERNAL_ERROR));
            }
        }
    }

    /** Continues after a barrier, once the handler accepts messages. */
    private void resume() {
        if (closed || barrier == Barrier.PENDING || delivering || !handlerReads) {
            return;
        }
        byte[] message = pendingMessage;
        pendingMessage = null;
        if (message == null) {
            checkHeaders();
        } else {
            admit(Unpooled.wrappedBuffer(message));
        }
        paused = false;
        if (halfClosePending) {
            halfClosePending = false;
            onHalfClose();
        }
        transport.setAutoRead(handlerReads);
    }

    @Override
    public void setAutoRead(boolean enabled) {
        handlerReads = enabled;
        if (paused) {
            resume();
        } else {
            transport.setAutoRead(enabled);
        }
    }

    private void reject(Status status) {
        if (!closed) {
            transport.finish(status, new Metadata());
            onCancel(status);
        }
    }

    @Override
    public void onHalfClose() {
        if (paused) {
            halfClosePending = true;
        } else if (!closed) {
            listener().onHalfClose();
        }
    }

    @Override
    public void onWritable() {
        if (listener != null) {
            listener.onWritable();
        }
    }

    @Override
    public void onCancel(Status status) {
        onClose(status);
        if (listener != null) {
            listener.onCancel(status);
        }
    }

    @Override
    public Status statusOf(Throwable failure, Status fallback) {
        return Errors.status(failure, fallback);
    }

    @Override
    protected void onClose(Status status) {
        closed = true;
        pendingMessage = null;
    }
}
