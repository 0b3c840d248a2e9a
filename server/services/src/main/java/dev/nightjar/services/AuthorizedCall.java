/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.base.Supervisor;
import dev.nightjar.mvcc.Retention;
import dev.nightjar.node.admission.RetentionLimiter;
import dev.nightjar.node.admission.RetentionLimiter.Registration;
import dev.nightjar.services.AccessPolicy.Freshness;
import dev.nightjar.services.Authenticator.CallCredentials;
import dev.nightjar.services.Authenticator.Wait;
import dev.nightjar.services.Authorization.Handler;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.auth.AuthView;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import dev.nightjar.wire.memory.ConnectionAccount;
import dev.nightjar.wire.memory.RequestReservation;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.memory.StreamReservation.Admission;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.util.NetUtil;
import java.net.InetSocketAddress;
import java.util.Set;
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
 *
 * <p>An authorized message may also wait for its connection or stream to be admitted to the server's memory.
 */
final class AuthorizedCall extends ForwardingCall implements RawCall.Listener, Authorization {
    private static final Logger LOG = LoggerFactory.getLogger(AuthorizedCall.class);

    /** With the methods for root and for anyone, these keep leases alive and let an operator repair a full member. */
    private static final Set<String> ESSENTIAL_METHODS = Set.of(
            "Authenticate",
            "LeaseKeepAlive",
            "LeaseRevoke",
            "LeaseLeases",
            "LeaseTimeToLive",
            "Unlock",
            "Resign",
            "Range",
            "RangeStream",
            "DeleteRange",
            "Compact",
            "Status",
            "MemberList",
            "Alarm");

    /**
     * A method and its calls.
     *
     * @param longLived whether a call may last until its client ends it
     * @param essential whether it is served even if its connection cannot be admitted
     */
    record Method(String name, AccessPolicy policy, boolean bidirectional, boolean longLived, boolean essential) {
        static Method of(MethodDescriptor<?, ?> method, AccessPolicy policy) {
            boolean streaming =
                    !method.getType().serverSendsOneMessage() && !"RangeStream".equals(method.getBareMethodName());
            return new Method(
                    method.getFullMethodName(),
                    policy,
                    !method.getType().clientSendsOneMessage(),
                    streaming || policy == AccessPolicy.LOCK_WITH_LEASE,
                    !policy.isForUsers() || ESSENTIAL_METHODS.contains(method.getBareMethodName()));
        }
    }

    private final RawCall transport;
    private final ConnectionAccount connection;
    private final Method method;
    private final Authenticator authenticator;
    private final RetentionLimiter readers;
    private final CallCredentials credentials;
    private final AccessPolicy policy;
    private final boolean bidirectional;
    private final Handler handler;
    private final @Nullable AuditedCall audited;
    private @Nullable Listener listener;
    private Caller caller = Caller.ANONYMOUS;
    private Barrier barrier = Barrier.NOT_STARTED;
    private @Nullable ApiError barrierError;

    /** Whether the current message fails if its barrier does. */
    private boolean needsQuorum;

    /** The message that waits for the barrier; a heap copy, so that it pins no network buffer. */
    private byte @Nullable [] pendingMessage;

    private boolean admitted;
    private boolean awaitingMemory;
    private boolean paused;
    private boolean delivering;
    private boolean resuming;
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
            Method method,
            Authenticator authenticator,
            RetentionLimiter readers,
            Handler handler) {
        super(call);
        this.transport = call;
        this.connection = call.memory().connection();
        this.method = method;
        this.authenticator = authenticator;
        this.readers = readers;
        this.policy = method.policy;
        this.credentials = authenticator.credentials(call, headers, policy);
        this.bidirectional = method.bidirectional;
        this.handler = handler;
        this.audited = call instanceof AuditedCall auditedCall ? auditedCall : null;
    }

    /**
     * Wraps the handler of a method. That of a bidirectional stream starts at once and must {@link #check} each message; any
     * other starts once its request is authorized.
     */
    static RawHandler wrap(Method method, Authenticator authenticator, RetentionLimiter readers, Handler handler) {
        return (call, headers) -> {
            AuthorizedCall authorized = new AuthorizedCall(call, headers, method, authenticator, readers, handler);
            if (method.bidirectional) {
                AuthView view = authenticator.view();
                authorized.markConnection(view, authorized.credentials.caller(view));
                var _ = authorized.listener();
            } else {
                authorized.checkHeaders();
            }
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
        if (audited != null) {
            audited.onAuthenticated(current);
        }
        if (!connection.isAuthenticatedAs(current.user())) {
            markConnection(view, current);
        }
        if (!view.enabled()) {
            return null;
        }
        ApiError error = policy.check(view, current);
        return error == null ? check.apply(authenticator.permissions(view, current)) : error;
    }

    @Override
    public Registration limitRetention(Supplier<Retention> retention, Runnable onEvicted) {
        return readers.register(eventLoop(), this::client, retention, onEvicted);
    }

    private RetentionLimiter.Client client() {
        String address = remoteAddress() instanceof InetSocketAddress inet
                ? NetUtil.toSocketAddressString(inet)
                : remoteAddress().toString();
        return new RetentionLimiter.Client(address, caller.user(), method.name);
    }

    /** Charges the connection to the caller if that is a valid user or auth is disabled. */
    private void markConnection(AuthView view, @Nullable Caller current) {
        if (current != null && view.checkUser(current) == null && view.checkNotRevoked(current) == null) {
            connection.markAuthenticated(current.user());
        }
    }

    @Override
    public Caller caller() {
        return caller;
    }

    @Override
    public Caller writer() {
        return caller.user().isEmpty() ? caller.withOrigin(authenticator.origin(transport)) : caller;
    }

    @Override
    public boolean retryAfterBarrier(boolean needsQuorum) {
        if (!delivering || barrier != Barrier.NOT_STARTED) {
            return false;
        }
        this.needsQuorum = needsQuorum;
        redeliver = true;
        if (audited != null) {
            audited.onRetry();
        }
        return true;
    }

    @Override
    public void onDenied(ApiError error) {
        if (audited != null) {
            audited.onDenied(error);
        }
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
            await(credentials.isAhead(authenticator.view()) ? Wait.FULL : Wait.BRIEF, null);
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
                await(ahead || needsQuorum ? Wait.FULL : Wait.BRIEF, message);
                return;
            }
        }
        if (error != null) {
            reject(status(error));
        } else if (needsQuorum && barrierError != null) {
            reject(status(barrierError));
        } else if (tryAdmitCall(message)) {
            deliver(message);
        }
    }

    /** Returns false if the call was rejected, or the message waits. */
    private boolean tryAdmitCall(ByteBuf message) {
        if (admitted || !connection.isAuthenticated() || (connection.isAdmitted() && !method.longLived)) {
            return true;
        }
        Admission admission = admitMemory(0, !method.essential);
        admitted = admission == Admission.GRANTED;
        if (admitted || method.essential) {
            return true;
        }
        if (admission == Admission.WAITING) {
            pause(message);
        } else {
            reject(Statuses.status(
                    method.longLived ? ApiError.NO_MEMORY_FOR_STREAM : ApiError.NO_MEMORY_FOR_CONNECTION));
        }
        return false;
    }

    @Override
    public Admission admitWatcher(long bytes) {
        return admitMemory(bytes, true);
    }

    private Admission admitMemory(long bytes, boolean wait) {
        memory().stream().onEvicted(() -> reject(Statuses.status(ApiError.NO_MEMORY_FOR_STREAM)));
        Admission admission = memory().stream().admit(method.longLived, bytes, wait ? this::onMemory : null);
        awaitingMemory = admission == Admission.WAITING;
        return admission;
    }

    private void onMemory() {
        awaitingMemory = false;
        resumeGuarded();
    }

    private void deliver(ByteBuf message) {
        int start = message.readerIndex();
        RequestReservation request = memory().request();
        if (bidirectional) {
            var _ = request.tryRetain(0); // stream handlers do not keep their messages; shrinking cannot fail
        }
        if (audited != null) {
            audited.onRequest(message);
        }
        delivering = true;
        try {
            listener().onMessage(message);
        } finally {
            delivering = false;
        }
        if (!redeliver && !awaitingMemory) {
            return;
        }
        if (!request.tryDeliver(message.readerIndex(start).readableBytes())) {
            reject(ResourcePool.TOO_MANY_BYTES);
        } else if (awaitingMemory) {
            pause(message);
        } else {
            redeliver = false;
            await(needsQuorum ? Wait.FULL : Wait.BRIEF, message);
        }
    }

    private void pause(@Nullable ByteBuf message) {
        pendingMessage = message == null ? null : ByteBufUtil.getBytes(message);
        paused = true;
        transport.setAutoRead(false);
    }

    /**
     * Waits for a barrier and then checks again.
     *
     * @param message null if only the headers have arrived
     */
    private void await(Wait wait, @Nullable ByteBuf message) {
        barrier = Barrier.PENDING;
        memory().request().addTasks(1);
        authenticator.awaitBarrier(eventLoop(), wait, this::onBarrier);
        if (barrier == Barrier.PENDING) {
            pause(message);
        } else if (message == null) {
            checkHeaders();
        } else {
            admit(message);
        }
    }

    private void onBarrier(@Nullable ApiError error) {
        barrier = Barrier.DONE;
        barrierError = error;
        memory().request().addTasks(-1);
        resumeGuarded();
    }

    private void resumeGuarded() {
        if (paused) {
            try {
                resume();
            } catch (RuntimeException | Error e) {
                Supervisor.reportIfFatal(e);
                // The transport handles failures only for messages that it delivers itself.
                LOG.atError().setCause(e).log("call failed");
                reject(statusOf(e, Statuses.INTERNAL_ERROR));
            }
        }
    }

    /** Continues after a wait, once the handler accepts messages. */
    private void resume() {
        if (closed || barrier == Barrier.PENDING || awaitingMemory || delivering || resuming || !handlerReads) {
            return;
        }
        byte[] message = pendingMessage;
        pendingMessage = null;
        resuming = true;
        try {
            if (message == null) {
                checkHeaders();
            } else {
                admit(Unpooled.wrappedBuffer(message));
            }
        } finally {
            resuming = false;
        }
        if (barrier == Barrier.PENDING || awaitingMemory) {
            return; // the message waits again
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
            transport.finish(status);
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
        if (audited != null) {
            audited.onCancel(status);
        }
        onClose(status);
        if (listener != null) {
            listener.onCancel(status);
        }
    }

    @Override
    public Status statusOf(Throwable failure, Status fallback) {
        return Statuses.status(failure, fallback);
    }

    @Override
    protected void onClose(Status status) {
        closed = true;
        pendingMessage = null;
    }
}
