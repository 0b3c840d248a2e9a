/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.peer;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.logging.LogRateLimiter;
import dev.nightjar.server.peer.PeerNetwork.PeerHandler;
import dev.nightjar.server.peer.PeerProtocol.RejectedException;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.handler.codec.http2.Http2Headers;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The receiving side of one channel: accepts streams from peers and passes their requests to the channel's handler.
 * Thread-safe.
 *
 * <p>A peer has at most one stream. When it reconnects, requests of its abandoned stream may still be buffered here, so
 * that stream is closed before the new one is accepted. This keeps requests in order across reconnects.
 */
final class ChannelService implements RawHandler {
    private static final Logger LOG = LoggerFactory.getLogger(ChannelService.class);

    /** Reading pauses while a stream's requests in progress exceed this. The sender may have a larger heap. */
    private static final long MAX_PENDING_BYTES =
            Math.min(64L << 20, Runtime.getRuntime().maxMemory() / 16);

    /** The flow-control window, which limits the bytes per round trip. */
    private static final int WINDOW_BYTES = (int) Math.min(16L << 20, MAX_PENDING_BYTES / 2);

    private static final Status REPLACED = Status.ABORTED.withDescription("replaced by a newer stream");

    private final long clusterId;
    private final MemberId self;
    private final AddressBook addressBook;
    private final PeerObserver observer;
    private final LogRateLimiter mismatchLog = new LogRateLimiter(System::nanoTime);
    private final LogRateLimiter failureLog = new LogRateLimiter(System::nanoTime);
    private final Map<MemberId, InboundStream> streams = new ConcurrentHashMap<>();
    private volatile PeerHandler handler = rejectingHandler("this member is not serving requests yet");

    ChannelService(long clusterId, MemberId self, AddressBook addressBook, PeerObserver observer) {
        this.clusterId = clusterId;
        this.self = self;
        this.addressBook = addressBook;
        this.observer = observer;
    }

    private static PeerHandler rejectingHandler(String reason) {
        return (_, _) -> CompletableFuture.failedFuture(new RejectedException(reason));
    }

    void setHandler(PeerHandler handler) {
        this.handler = handler;
    }

    void close() {
        handler = rejectingHandler("this member is stopping");
    }

    @Override
    public RawCall.Listener start(RawCall call, Http2Headers headers) {
        try {
            PeerProtocol.Sender sender = PeerProtocol.readSender(headers, self);
            MemberId peer = sender.member();
            checkClusterId(sender);
            checkNotRemoved(peer);
            Handshake handshake = addressBook.handshake();
            if (handshake == null) {
                throw new RejectedException(PeerProtocol.MEMBER_STARTING);
            }
            CompletableFuture<Void> verified = verify(handshake, call, peer, PeerProtocol.readHello(headers));
            call.markAuthenticated();
            addressBook.recordAdvertisedUrls(peer, PeerProtocol.readUrls(headers));
            var stream = new InboundStream(call, peer);
            InboundStream previous = streams.put(peer, stream);
            stream.acceptAfter(
                    previous == null ? CompletableFuture.completedFuture(null) : previous.closeReplaced(),
                    verified,
                    handshake.hello());
            return stream;
        } catch (RejectedException e) {
            reject(call, e.getMessage());
            return RawCall.Listener.NOOP;
        }
    }

    private static CompletableFuture<Void> verify(Handshake handshake, RawCall call, MemberId peer, ByteBuffer hello)
            throws RejectedException {
        try {
            return handshake.verify(peer, hello, false);
        } catch (PeerException e) {
            // The peer may be the one that lost its data, which it detects from this member's hello.
            call.send(PeerProtocol.handshakeResponse(
                    PeerProtocol.REJECTED, System.currentTimeMillis(), handshake.hello()));
            throw new RejectedException(String.valueOf(e.getMessage()));
        }
    }

    private void checkClusterId(PeerProtocol.Sender sender) throws RejectedException {
        if (sender.clusterId() != clusterId) {
            if (mismatchLog.tryAcquire(sender.toString())) {
                LOG.atWarn()
                        .addKeyValue("local-member-id", self.toString())
                        .addKeyValue("local-member-cluster-id", Long.toHexString(clusterId))
                        .addKeyValue("remote-peer-server-name", sender.member().toString())
                        .addKeyValue("remote-peer-cluster-id", Long.toHexString(sender.clusterId()))
                        .log("request cluster ID mismatch");
            }
            throw new RejectedException("cluster ID mismatch");
        }
    }

    /** Rejects removed members. Unknown members are accepted, because the local membership may be out of date. */
    private void checkNotRemoved(MemberId peer) throws RejectedException {
        if (addressBook.isRemoved(peer)) {
            throw new RejectedException(PeerProtocol.MEMBER_REMOVED);
        }
    }

    private static void reject(RawCall call, @Nullable String reason) {
        call.finish(Status.FAILED_PRECONDITION.withDescription(reason), new Metadata());
    }

    /** Closes the streams of removed members, so that idle ones also learn of their removal. */
    void rejectRemovedMembers() {
        streams.forEach((peer, stream) -> {
            if (addressBook.isRemoved(peer)) {
                stream.call.eventLoop().execute(() -> stream.abort(PeerProtocol.MEMBER_REMOVED));
            }
        });
    }

    /** Returns the source IP address of a peer's current stream. */
    Optional<InetAddress> addressOf(MemberId peer) {
        return Optional.ofNullable(streams.get(peer)).map(stream -> stream.remoteAddress);
    }

    private CompletableFuture<ByteBuffer> handle(MemberId peer, ByteBuffer request) {
        try {
            return handler.handle(peer, request);
        } catch (RuntimeException e) {
            if (failureLog.tryAcquire(peer + e.getClass().getName())) { // any client of the peer port can trigger this
                LOG.error("failed to handle a request from member {}", peer, e);
            }
            return CompletableFuture.failedFuture(e);
        }
    }

    private static String describe(@Nullable Throwable failure) {
        Throwable cause =
                failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        return cause == null ? "no response" : String.valueOf(cause.getMessage());
    }

    /**
     * The stream of one peer. Reading pauses while too many requests are in progress or the peer does not read the
     * responses. Confined to the call's event loop.
     */
    private final class InboundStream implements RawCall.Listener {
        private final RawCall call;
        private final MemberId peer;
        private final PeerObserver.Traffic traffic;

        /** Null for a Unix socket. */
        private final @Nullable InetAddress remoteAddress;

        private CompletableFuture<Void> predecessorsClosed = CompletableFuture.completedFuture(null);
        private int pendingRequests;
        private long pendingBytes;
        private boolean closed;

        InboundStream(RawCall call, MemberId peer) {
            this.call = call;
            this.peer = peer;
            this.traffic = observer.forPeer(peer);
            this.remoteAddress = call.remoteAddress() instanceof InetSocketAddress inet ? inet.getAddress() : null;
        }

        /** Accepts the stream once the peer's previous stream is closed and the handshake is complete. */
        void acceptAfter(CompletableFuture<Void> previousClosed, CompletableFuture<Void> verified, ByteBuffer hello) {
            predecessorsClosed = previousClosed;
            var _ = previousClosed.runAfterBoth(verified, () -> call.eventLoop().execute(() -> accept(hello)));
        }

        private void accept(ByteBuffer hello) {
            if (!closed) {
                call.expandWindow(WINDOW_BYTES);
                call.send(PeerProtocol.handshakeResponse(PeerProtocol.OK, System.currentTimeMillis(), hello));
            }
        }

        /**
         * Closes this stream in favor of a newer one. The future completes when neither it nor an earlier one can
         * deliver another request. Thread-safe.
         */
        CompletableFuture<Void> closeReplaced() {
            Runnable close = () -> {
                if (!closed) {
                    markClosed();
                    call.finish(REPLACED, new Metadata());
                }
            };
            return CompletableFuture.runAsync(close, call.eventLoop()).thenCompose(_ -> predecessorsClosed);
        }

        void abort(@Nullable String reason) {
            if (!closed) {
                traffic.onReceiveFailure();
                markClosed();
                reject(call, reason);
            }
        }

        private void markClosed() {
            closed = true;
            streams.remove(peer, this);
        }

        @Override
        public void onMessage(ByteBuf message) {
            traffic.onReceived(message.readableBytes());
            if (addressBook.isRemoved(peer)) {
                abort(PeerProtocol.MEMBER_REMOVED);
                return;
            }
            if (message.readableBytes() < Long.BYTES) {
                abort("malformed request of " + message.readableBytes() + " bytes");
                return;
            }
            long id = message.readLong();
            byte[] request = ByteBufUtil.getBytes(message);
            pendingRequests++;
            pendingBytes += request.length;
            updateBackpressure();
            var _ = handle(peer, ByteBuffer.wrap(request))
                    .whenComplete((response, failure) ->
                            call.eventLoop().execute(() -> respond(id, request.length, response, failure)));
        }

        private void respond(long id, int requestBytes, @Nullable ByteBuffer response, @Nullable Throwable failure) {
            pendingRequests--;
            pendingBytes -= requestBytes;
            if (closed) {
                return;
            }
            ByteBuf frame = response == null
                    ? PeerProtocol.rejection(id, describe(failure))
                    : PeerProtocol.response(id, PeerProtocol.OK, response);
            traffic.onSent(frame.readableBytes());
            call.send(frame);
            updateBackpressure();
        }

        private void updateBackpressure() {
            if (!closed) {
                call.setAutoRead(pendingRequests < PeerLink.MAX_REQUESTS
                        && pendingBytes < MAX_PENDING_BYTES
                        && call.isWritable());
            }
        }

        @Override
        public void onWritable() {
            updateBackpressure();
        }

        @Override
        public void onHalfClose() {
            markClosed();
            call.finish(Status.OK, new Metadata());
        }

        @Override
        public void onCancel(Status status) {
            markClosed();
            if (status.getCode() != Status.Code.CANCELLED) { // CANCELLED is an ordinary disconnect
                traffic.onReceiveFailure();
            }
        }
    }
}
