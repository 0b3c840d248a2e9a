/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Parser;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.memory.CallAccount;
import dev.nightjar.wire.memory.ConnectionAccount;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.DefaultEventLoop;
import io.netty.channel.EventLoop;
import io.netty.channel.local.LocalAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A call that records what is sent. Like a real one, it drops messages after it has finished. */
public class FakeCall implements RawCall, CallAccount.Owner {
    public final List<byte[]> messages = new ArrayList<>();
    public final List<ByteBuf> buffers = new ArrayList<>();

    public @Nullable Status finalStatus;

    public final List<byte[]> parts = new ArrayList<>();

    public boolean failOnSend;

    /** Whether {@link #buffer} succeeds. */
    public boolean canAllocate = true;

    public boolean writable = true;
    public boolean autoRead = true;
    public Runnable onMemoryAvailable = () -> {};
    public ResourcePool pool = new ResourcePool(1L << 30, 1L << 30, 256 << 20, System::nanoTime);
    private @Nullable CallAccount memory;
    private final @Nullable EventLoop loop;

    public FakeCall() {
        this(null);
    }

    public FakeCall(@Nullable EventLoop loop) {
        this.loop = loop;
    }

    /** Returns a unary call on top of this one, whose requests pass no checks and whose handler does nothing. */
    public UnaryCall newUnaryCall() {
        return newUnaryCall((_, _) -> Request.of(() -> {}));
    }

    UnaryCall newUnaryCall(UnaryCall.Handler handler) {
        return new UnaryCall(
                this,
                NoAuth.INSTANCE,
                new CallLog("test", Long.MAX_VALUE, false),
                handler,
                (_, request) -> request.action.run());
    }

    /** Returns the message that was sent in chunks, and verifies its prefix. */
    public byte[] joinedParts() {
        ByteBuf all = Unpooled.wrappedBuffer(parts.toArray(byte[][]::new));
        List<byte[]> bodies = unframe(all);
        assertThat(bodies).hasSize(1);
        return bodies.getFirst();
    }

    /** Splits framed messages, and verifies their prefixes. */
    public static List<byte[]> unframe(ByteBuf framed) {
        List<byte[]> bodies = new ArrayList<>();
        while (framed.isReadable()) {
            assertThat(framed.readByte()).isZero();
            byte[] body = new byte[framed.readInt()];
            framed.readBytes(body);
            bodies.add(body);
        }
        return bodies;
    }

    /** Parses the only message in a buffer, and releases the buffer. */
    public static <M> M parseOnly(ByteBuf framed, Parser<M> parser) throws InvalidProtocolBufferException {
        List<byte[]> bodies = unframe(framed);
        framed.release();
        assertThat(bodies).hasSize(1);
        return parser.parseFrom(bodies.getFirst());
    }

    /** Returns the final status; fails if the call is still open. */
    public Status status() {
        return Objects.requireNonNull(finalStatus, "the call has not ended");
    }

    @Override
    public EventLoop eventLoop() {
        return Objects.requireNonNull(loop, "this call has no event loop");
    }

    @Override
    public SocketAddress remoteAddress() {
        return InetSocketAddress.createUnresolved("client", 1);
    }

    @Override
    public ByteBuf buffer(int initialCapacity) {
        if (!canAllocate) {
            throw new OutOfMemoryError("simulated allocation failure");
        }
        ByteBuf buffer = Unpooled.buffer(initialCapacity);
        buffers.add(buffer);
        return buffer;
    }

    @Override
    public boolean isWritable() {
        return writable;
    }

    @Override
    public void reserveResponse(long expectedBytes, Runnable task) {
        task.run();
    }

    @Override
    public long queuedBytes() {
        return 0;
    }

    @Override
    public void send(ByteBuf framedMessages, int count) {
        if (failOnSend) {
            framedMessages.release();
            throw new IllegalStateException("cannot send");
        }
        if (finalStatus == null) {
            List<byte[]> unframed = unframe(framedMessages);
            assertThat(unframed).hasSize(count);
            messages.addAll(unframed);
        }
        framedMessages.release();
    }

    @Override
    public void sendPart(ByteBuf part, boolean first) {
        assertThat(first).isEqualTo(parts.isEmpty());
        if (finalStatus == null) {
            byte[] bytes = new byte[part.readableBytes()];
            part.readBytes(bytes);
            parts.add(bytes);
        }
        part.release();
    }

    @Override
    public boolean isCompressionEnabled() {
        return false;
    }

    @Override
    public ByteBuf compress(ByteBuf framedMessages) {
        return framedMessages;
    }

    @Override
    public void finish(Status status) {
        if (finalStatus == null) {
            finalStatus = status;
        }
    }

    @Override
    public void setAutoRead(boolean enabled) {
        autoRead = enabled;
    }

    @Override
    public CallAccount memory() {
        if (memory == null) {
            memory = open(pool, this);
        }
        return memory;
    }

    /** Opens an account of the client that in-process calls belong to. */
    private CallAccount open(ResourcePool target, CallAccount.Owner owner) {
        ConnectionAccount connection = target.open(new LocalAddress("test"));
        connection.start(loop == null ? new DefaultEventLoop() : loop, () -> {});
        connection.markAuthenticated("");
        return connection.newCall(0, owner);
    }

    /** Like an in-process call. */
    @Override
    public Resource buffers() {
        return Resource.HEAP;
    }

    @Override
    public void onMemoryAvailable() {
        onMemoryAvailable.run();
    }

    @Override
    public void evict() {
        finish(ResourcePool.UNREAD_RESPONSES);
    }

    /** Lets other calls of this client reserve all that they get in steps of a size, and returns the action that ends them. */
    public Runnable exhaust(ResourcePool target, long stepBytes) {
        List<CallAccount> others = new ArrayList<>();
        do {
            others.add(open(target, new FakeCall()));
        } while (others.getLast().tryReserve(stepBytes, stepBytes) > 0);
        return () -> others.forEach(CallAccount::close);
    }
}
