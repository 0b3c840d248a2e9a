/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.grpc;

import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import io.grpc.Attributes;
import io.grpc.Context;
import io.grpc.Drainable;
import io.grpc.Grpc;
import io.grpc.KnownLength;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.SecurityLevel;
import io.grpc.ServerCall;
import io.grpc.ServerMethodDefinition;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufInputStream;
import io.netty.buffer.ByteBufOutputStream;
import io.netty.handler.codec.http2.Http2Headers;
import java.io.IOException;
import java.io.InputStream;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adapts a {@link GrpcCall} to grpc-java's {@link ServerCall}, so that generated services and interceptors can be used.
 *
 * <p>The service's callbacks run on the call's event loop. The service may use the call from any thread; its operations
 * are forwarded to the event loop in order. Fields that are not volatile or atomic are confined to the event loop.
 */
public final class ServerCallAdapter<Q, R> extends ServerCall<Q, R> implements RawCall.Listener {
    private static final Logger LOG = LoggerFactory.getLogger(ServerCallAdapter.class);
    private static final int INITIAL_BUFFER_BYTES = 256;

    private final GrpcCall call;
    private final ServerMethodDefinition<Q, R> method;
    private final @Nullable String authority;
    private final Context.CancellableContext context;
    private final Attributes attributes;

    /** Messages that the service has sent but the event loop has not processed yet. */
    private final AtomicLong pendingBytes = new AtomicLong();

    private ServerCall.@Nullable Listener<Q> listener;
    private int requested;
    private boolean closed;
    private volatile boolean writable = true;
    private volatile boolean cancelled;

    /** Whether {@link #isReady} may have returned false, so that the service expects {@code onReady}. */
    private volatile boolean awaitingReady;

    private ServerCallAdapter(GrpcCall call, ServerMethodDefinition<Q, R> method, @Nullable CharSequence authority) {
        this.call = call;
        this.method = method;
        this.authority = authority == null ? null : authority.toString();
        context = call.timeoutNanos() == GrpcCall.NO_TIMEOUT
                ? Context.ROOT.withCancellation()
                : Context.ROOT.withDeadlineAfter(call.timeoutNanos(), TimeUnit.NANOSECONDS, call.eventLoop());
        var builder = Attributes.newBuilder().set(Grpc.TRANSPORT_ATTR_REMOTE_ADDR, call.remoteAddress());
        SSLSession session = call.tlsSession();
        if (session != null) {
            builder.set(Grpc.TRANSPORT_ATTR_SSL_SESSION, session);
        }
        attributes = builder.build();
    }

    /** Returns a handler for one method of a service. It serves only calls from a {@link GrpcRouter}. */
    public static RawHandler newHandler(ServerMethodDefinition<?, ?> method) {
        return (call, headers) -> new ServerCallAdapter<>((GrpcCall) call, method, headers.authority()).start(headers);
    }

    /** Like {@link #newHandler}, but creates the method on its first call. */
    public static RawHandler newLazyHandler(Supplier<ServerMethodDefinition<?, ?>> method) {
        return new RawHandler() {
            private @Nullable RawHandler delegate;

            @Override
            public RawCall.Listener start(RawCall call, Http2Headers headers) {
                return delegate().start(call, headers);
            }

            private synchronized RawHandler delegate() {
                if (delegate == null) {
                    delegate = newHandler(method.get());
                }
                return delegate;
            }
        };
    }

    private RawCall.Listener start(Http2Headers headers) {
        Metadata metadata;
        try {
            metadata = GrpcHeaders.readMetadata(headers);
        } catch (IllegalArgumentException e) {
            abort(Status.INTERNAL.withDescription(e.getMessage()));
            return RawCall.Listener.NOOP;
        }
        call.setAutoRead(false); // until the service requests messages
        runInContext(() -> {
            listener = method.getServerCallHandler().startCall(this, metadata);
            listener.onReady();
        });
        return this;
    }

    // ---- RawCall.Listener, on the event loop

    @Override
    public void onMessage(ByteBuf message) {
        Q request;
        try {
            request = method.getMethodDescriptor().parseRequest(new MessageInputStream(message));
        } catch (StatusRuntimeException e) {
            abort(e.getStatus());
            return;
        }
        var _ = call.memory().request().tryRetain(0); // shrinking cannot fail
        requested--;
        if (requested == 0) {
            call.setAutoRead(false);
        }
        notifyListener(target -> target.onMessage(request));
    }

    @Override
    public void onHalfClose() {
        notifyListener(ServerCall.Listener::onHalfClose);
    }

    @Override
    public void onCancel(Status status) {
        if (!closed) {
            closed = true;
            cancelled = true;
            writable = false;
            notifyListener(ServerCall.Listener::onCancel);
            context.cancel(status.asRuntimeException());
        }
    }

    @Override
    public void onWritable() {
        writable = true;
        awaitingReady = false;
        notifyListener(ServerCall.Listener::onReady);
    }

    /** Has no effect before {@code startCall} has returned the listener. */
    private void notifyListener(Consumer<ServerCall.Listener<Q>> event) {
        ServerCall.Listener<Q> target = listener;
        if (target != null) {
            runInContext(() -> event.accept(target));
        }
    }

    /** Runs service code in the call's context, and ends the call if it throws. */
    private void runInContext(Runnable callback) {
        try {
            context.run(callback);
        } catch (StatusRuntimeException e) {
            Metadata trailers = e.getTrailers();
            close(e.getStatus(), trailers == null ? new Metadata() : trailers);
        } catch (RuntimeException e) {
            LOG.error("{} failed", method.getMethodDescriptor().getFullMethodName(), e);
            abort(Status.UNKNOWN.withDescription("Application error processing RPC"));
        }
    }

    /** Fails the call, which the service sees as a cancellation. */
    private void abort(Status status) {
        if (call.isOpen()) {
            call.finish(status, new Metadata());
            onCancel(status);
        }
    }

    // ---- ServerCall, on any thread

    @Override
    public void request(int messages) {
        runOnEventLoop(() -> {
            requested = (int) Math.min(Integer.MAX_VALUE, (long) requested + messages);
            if (requested > 0) {
                call.setAutoRead(true);
            }
        });
    }

    @Override
    public void sendHeaders(Metadata headers) {
        runOnEventLoop(() -> call.sendHeaders(headers));
    }

    @Override
    public void sendMessage(R message) {
        ByteBuf framed = encode(message);
        int bytes = framed.readableBytes();
        pendingBytes.addAndGet(bytes);
        try {
            runOnEventLoop(() -> {
                pendingBytes.addAndGet(-bytes);
                call.send(framed);
                writable = call.isWritable();
                if (awaitingReady && hasCapacity()) {
                    onWritable();
                }
            });
        } catch (RejectedExecutionException e) {
            framed.release();
            throw e;
        }
    }

    private ByteBuf encode(R message) {
        boolean success = false;
        ByteBuf framed = null;
        try (InputStream in = method.getMethodDescriptor().streamResponse(message)) {
            int expectedBytes = in instanceof KnownLength ? in.available() : INITIAL_BUFFER_BYTES;
            framed = call.buffer(MessageDeframer.PREFIX_BYTES + expectedBytes);
            framed.writeByte(0).writeInt(0);
            try (var out = new ByteBufOutputStream(framed)) {
                if (in instanceof Drainable drainable) {
                    drainable.drainTo(out);
                } else {
                    in.transferTo(out);
                }
            }
            framed.setInt(framed.readerIndex() + 1, framed.readableBytes() - MessageDeframer.PREFIX_BYTES);
            success = true;
            return framed;
        } catch (IOException e) {
            throw Status.INTERNAL
                    .withDescription("failed to encode the response")
                    .withCause(e)
                    .asRuntimeException();
        } finally {
            if (!success && framed != null) {
                framed.release();
            }
        }
    }

    @Override
    public boolean isReady() {
        if (call.eventLoop().inEventLoop()) {
            writable = call.isWritable(); // other calls may have used up the connection's capacity
        }
        awaitingReady = true; // set before the check, so that a concurrent change still triggers onReady
        boolean ready = hasCapacity();
        if (ready) {
            awaitingReady = false;
        }
        return ready;
    }

    private boolean hasCapacity() {
        return writable
                && pendingBytes.get() < call.connection().config().limits().streamQueueBytes();
    }

    @Override
    public void close(Status status, Metadata trailers) {
        runOnEventLoop(() -> {
            if (!closed) {
                closed = true;
                writable = false;
                call.finish(status, trailers);
                notifyListener(ServerCall.Listener::onComplete);
                context.cancel(null);
            }
        });
    }

    private void runOnEventLoop(Runnable action) {
        if (call.eventLoop().inEventLoop()) {
            action.run();
        } else {
            call.eventLoop().execute(action);
        }
    }

    @Override
    public boolean isCancelled() {
        return cancelled;
    }

    @Override
    public Attributes getAttributes() {
        return attributes;
    }

    @Override
    public @Nullable String getAuthority() {
        return authority;
    }

    @Override
    public SecurityLevel getSecurityLevel() {
        return call.tlsSession() == null ? SecurityLevel.NONE : SecurityLevel.PRIVACY_AND_INTEGRITY;
    }

    @Override
    public MethodDescriptor<Q, R> getMethodDescriptor() {
        return method.getMethodDescriptor();
    }

    /** Marshallers parse faster if the length is known. */
    private static final class MessageInputStream extends ByteBufInputStream implements KnownLength {
        MessageInputStream(ByteBuf message) {
            super(message);
        }
    }
}
