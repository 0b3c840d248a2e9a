/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.base.Supervisor;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.replication.admission.RetentionLimiter;
import dev.nightjar.replication.admission.RetentionLimiter.Registration;
import dev.nightjar.services.AccessPolicy.Freshness;
import dev.nightjar.services.Authenticator.CallCredentials;
import dev.nightjar.services.Authenticator.Wait;
import dev.nightjar.services.Authorization.Handler;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.auth.AuthView;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.memory.StreamReservation.Admission;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.util.NetUtil;
import java.net.InetSocketAddress;
import java.util.Arrays;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Authorizes a call and its messages. Confined to the call's event loop.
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
 * <p>Calls with a single request are checked when their headers arrive, which rejects unauthenticated callers before
 * their message is assembled. The message of a unary call then waits in the {@link RequestPipeline}. The message of a
 * stream waits here while reading is paused, so a call holds at most one message. Bidirectional streams are never
 * rejected here: their handlers report errors per message, as etcd does.
 */
final class AuthorizedCall extends ForwardingCall implements RawCall.Listener, Authorization {
    private static final Logger LOG = LoggerFactory.getLogger(AuthorizedCall.class);

    record Method(String name, MethodType type, AccessPolicy policy, CallAdmission admission) {}

    private enum State {
        READING,
        /** The transport is delivering a message. */
        DELIVERING,
        /** The headers or a message wait for a barrier or for admission. Reading is paused here and in the next two states. */
        WAITING,
        /** The wait is over, but the handler accepts no messages. */
        READY,
        REDELIVERING,
        CLOSED
    }

    private final RawCall transport;
    private final Method method;
    private final Authenticator authenticator;
    private final RetentionLimiter readers;
    private final CallCredentials credentials;
    private final AccessPolicy policy;
    private final boolean bidirectional;
    private final Handler handler;
    private final @Nullable AuditedCall audited;

    private State state = State.READING;
    private @Nullable Listener listener;
    private Caller caller = Caller.ANONYMOUS;

    /** The auth state in which {@link #caller} was authenticated. */
    private @Nullable AuthView callerView;

    /** The barrier of the current message or of the headers; null until one has ended. */
    private @Nullable Barrier barrier;

    /** A heap copy, so that it pins no network buffer. */
    private byte @Nullable [] pendingMessage;

    private boolean handlerReads = true;
    private boolean halfClosePending;

    /** @param error why the barrier has failed; a message that needs a quorum then fails with it */
    private record Barrier(@Nullable ApiError error) {}

    private AuthorizedCall(
            RawCall call,
            Http2Headers headers,
            Method method,
            Authenticator authenticator,
            RetentionLimiter readers,
            Handler handler) {
        super(call);
        this.transport = call;
        this.method = method;
        this.authenticator = authenticator;
        this.readers = readers;
        this.policy = method.policy;
        this.credentials = authenticator.credentials(call, headers, policy);
        this.bidirectional = !method.type.clientSendsOneMessage();
        this.handler = handler;
        this.audited = call instanceof AuditedCall auditedCall ? auditedCall : null;
    }

    /**
     * Wraps the handler of a method. The handler of a bidirectional stream starts immediately and must {@link #check}
     * each message. Any other handler starts when its request arrives.
     */
    static RawHandler wrap(Method method, Authenticator authenticator, RetentionLimiter readers, Handler handler) {
        return (call, headers) -> {
            AuthorizedCall authorized = new AuthorizedCall(call, headers, method, authenticator, readers, handler);
            if (authorized.bidirectional) {
                AuthView view = authenticator.view();
                Authenticator.markConnection(call, view, authorized.credentials.caller(view));
                var _ = authorized.listener();
            } else if (authorized.check(Check.NONE) != null) {
                authorized.process(null);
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
        ApiError error = checkCaller(view);
        return error == null ? checkPermission(view, check) : error;
    }

    private @Nullable ApiError checkCaller(AuthView view) {
        Caller current = credentials.caller(view);
        if (current == null) {
            if (barrier != null || !credentials.isAhead(view)) {
                credentials.logInvalidToken();
            }
            return ApiError.INVALID_AUTH_TOKEN;
        }
        caller = current;
        callerView = view;
        if (audited != null) {
            audited.onAuthenticated(current);
        }
        Authenticator.markConnection(transport, view, current);
        return view.enabled() ? policy.check(view, current) : null;
    }

    private @Nullable ApiError checkPermission(AuthView view, Check check) {
        return view.enabled() ? check.apply(authenticator.permissions(view, caller)) : null;
    }

    @Override
    public Verdict authorize(Check check, boolean isWrite, Runnable retry) {
        AuthView view = authenticator.view();
        ApiError invalidCaller = checkCaller(view);
        ApiError error = invalidCaller == null ? checkPermission(view, check) : invalidCaller;
        // Clusters that never had a root user skip the barrier.
        boolean needsFreshState =
                policy.freshness() != Freshness.LOCAL && (policy.ignoresCredentials() || view.hasRootUser());
        boolean linearizable = needsFreshState && policy.freshness() == Freshness.LINEARIZABLE;
        boolean needsQuorum = invalidCaller == null && (linearizable || (isWrite && error != null));
        if (barrier == null && (error != null || needsFreshState || credentials.isAhead(view))) {
            return awaitBarrier(needsQuorum, retry);
        } else if (barrier != null && barrier.error != null && needsQuorum) {
            error = barrier.error;
        }
        return error == null ? Verdict.PASS : new Verdict.Reject(status(error));
    }

    private Verdict awaitBarrier(boolean needsQuorum, Runnable retry) {
        Wait wait = needsQuorum || credentials.isAhead(authenticator.view()) ? Wait.FULL : Wait.BRIEF;
        authenticator.awaitBarrier(transport, wait, error -> {
            barrier = new Barrier(error);
            retry.run();
        });
        return Verdict.WAIT;
    }

    @Override
    public Permit permit(Check check, Runnable onAuthChange) {
        CallerPermit permit = new CallerPermit(check, onAuthChange, Objects.requireNonNull(callerView));
        authenticator.monitor(eventLoop()).add(permit);
        return permit;
    }

    private final class CallerPermit implements Permit, Runnable {
        private final Check check;
        private final Runnable onAuthChange;

        /** Empty until authentication is enabled. */
        private String user = caller.user();

        private byte @Nullable [] passwordHash;
        private @Nullable AuthView allowedBy;

        CallerPermit(Check check, Runnable onAuthChange, AuthView admittedBy) {
            this.check = check;
            this.onAuthChange = onAuthChange;
            passwordHash = admittedBy.passwordHash(user);
            allowedBy = admittedBy;
        }

        @Override
        public @Nullable ApiError check() {
            AuthView view = authenticator.view();
            if (view == allowedBy) {
                return null;
            }
            ApiError denied = view.enabled() ? evaluate(view) : null;
            allowedBy = denied == null ? view : null;
            return denied;
        }

        private @Nullable ApiError evaluate(AuthView view) {
            if (user.isEmpty() && checkCaller(view) == null) { // for example by a client certificate
                user = caller.user();
                passwordHash = view.passwordHash(user);
            }
            byte[] currentHash = view.passwordHash(user);
            if (currentHash == null) {
                return ApiError.PERMISSION_DENIED;
            }
            // Hashes are salted, so this also detects a user that was deleted and created again.
            if (credentials.hasToken() && !Arrays.equals(currentHash, passwordHash)) {
                return ApiError.INVALID_AUTH_TOKEN;
            }
            Caller current = view.caller(user);
            ApiError denied = policy.check(view, current);
            return denied == null ? check.apply(authenticator.permissions(view, current)) : denied;
        }

        @Override
        public void onExtended() {
            allowedBy = allowedBy == callerView ? allowedBy : null;
        }

        @Override
        public void run() {
            runTask(onAuthChange);
        }

        @Override
        public void close() {
            authenticator.monitor(eventLoop()).remove(this);
        }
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

    @Override
    public Caller caller() {
        return caller;
    }

    @Override
    public Caller writer() {
        return caller.user().isEmpty() ? caller.withOrigin(authenticator.origin(transport)) : caller;
    }

    @Override
    public boolean retryAfterBarrier() {
        if ((state != State.DELIVERING && state != State.REDELIVERING) || barrier != null) {
            return false;
        }
        state = State.WAITING;
        var _ = awaitBarrier(false, this::wake);
        return true;
    }

    @Override
    public Admission admitWatcher(long bytes) {
        Admission admission = method.admission.admit(transport, bytes, this::wake, this::reject);
        if (admission == Admission.WAITING) {
            state = State.WAITING;
        }
        return admission;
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

    @Override
    public void onMessage(ByteBuf message) {
        if (state == State.WAITING) {
            pause(message); // the gateway may have parsed it before it started the call
        } else if (state != State.CLOSED && listener != null && !bidirectional) {
            listener.onMessage(message); // an extra message, which the handler rejects
        } else if (state != State.CLOSED) {
            barrier = null;
            if (method.type == MethodType.UNARY) {
                deliver(message);
            } else {
                state = State.DELIVERING;
                process(message);
            }
        }
    }

    /** @param message null if only the headers have arrived */
    private void process(@Nullable ByteBuf message) {
        Verdict verdict = Verdict.PASS;
        if (!bidirectional) {
            verdict = authorize(Check.NONE, false, this::wake);
        } else if (barrier == null && credentials.isAhead(authenticator.view())) {
            verdict = awaitBarrier(false, this::wake);
        }
        if (verdict instanceof Verdict.Pass && message != null && method.type != MethodType.UNARY) {
            verdict = method.admission.admit(transport, this::wake, this::reject);
        }
        switch (verdict) {
            case Verdict.Pass _ -> {
                if (message != null) {
                    deliver(message);
                }
            }
            case Verdict.Wait _ -> state = State.WAITING;
            case Verdict.Reject(Status status) -> reject(status);
        }
        if (state == State.WAITING) {
            pause(message);
        } else if (state != State.CLOSED) {
            state = State.READING;
        }
    }

    private void deliver(ByteBuf message) {
        if (bidirectional) {
            CallTasks.releaseMessage(transport); // stream handlers do not keep their messages
        }
        if (audited != null) {
            audited.onRequest(message);
        }
        int start = message.readerIndex();
        listener().onMessage(message);
        if (state == State.WAITING) {
            message.readerIndex(start); // for the redelivery
        }
    }

    private void pause(@Nullable ByteBuf message) {
        if (message != null && !transport.memory().request().tryDeliver(message.readableBytes())) {
            reject(ResourcePool.TOO_MANY_BYTES);
            return;
        }
        pendingMessage = message == null ? null : ByteBufUtil.getBytes(message);
        transport.setAutoRead(false);
    }

    /** Continues in a new task, because a barrier may end before the call has paused. */
    private void wake() {
        eventLoop()
                .execute(() -> runTask(() -> {
                    state = state == State.WAITING ? State.READY : state;
                    resume();
                }));
    }

    /** The transport handles failures only for messages that it delivers itself. */
    private void runTask(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) {
            Supervisor.reportIfFatal(e);
            LOG.atError().setCause(e).log("call failed");
            reject(statusOf(e, Statuses.INTERNAL_ERROR));
        }
    }

    private void resume() {
        if (state != State.READY || !handlerReads) {
            return;
        }
        byte[] message = pendingMessage;
        pendingMessage = null;
        state = State.REDELIVERING;
        process(message == null ? null : Unpooled.wrappedBuffer(message));
        if (state == State.READING) {
            if (halfClosePending) {
                halfClosePending = false;
                onHalfClose();
            }
            transport.setAutoRead(handlerReads);
        }
    }

    private boolean isPaused() {
        return state == State.WAITING || state == State.READY || state == State.REDELIVERING;
    }

    @Override
    public void setAutoRead(boolean enabled) {
        handlerReads = enabled;
        if (isPaused()) {
            resume();
        } else {
            transport.setAutoRead(enabled);
        }
    }

    private void reject(Status status) {
        if (state != State.CLOSED) {
            transport.finish(status);
            onCancel(status);
        }
    }

    @Override
    public void onHalfClose() {
        if (isPaused()) {
            halfClosePending = true;
        } else if (state != State.CLOSED) {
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
        state = State.CLOSED;
        pendingMessage = null;
    }
}
