/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import dev.nightjar.base.LogRateLimiter;
import dev.nightjar.base.Supervisor;
import dev.nightjar.config.Version;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerNetwork.PeerHandler;
import dev.nightjar.peer.PeerProtocol.RejectedException;
import dev.nightjar.wire.UpgradeHandler;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpRequest;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The receiving side of one channel: accepts streams from peers and passes their requests to the channel's handler.
 * Thread-safe; each stream is confined to the channel's event loop.
 *
 * <p>A peer has at most one stream. When it reconnects, requests of its abandoned stream may still be buffered here, so
 * that stream is closed before the new one is accepted. This keeps requests in order across reconnects.
 */
final class ChannelService implements UpgradeHandler {
    private static final Logger LOG = LoggerFactory.getLogger(ChannelService.class);

    private final long clusterId;

    /** The memory that is left for incomplete messages, which all channels share. */
    private final AtomicLong freeChunkBytes;

    private final MemberId self;
    private final PeerChannel channel;
    private final AddressBook addressBook;
    private final Function<MemberId, PeerLink> links;
    private final LogRateLimiter mismatchLog = new LogRateLimiter(System::nanoTime);
    private final LogRateLimiter failureLog = new LogRateLimiter(System::nanoTime);
    private final Map<MemberId, InboundStream> streams = new ConcurrentHashMap<>();
    private volatile PeerHandler handler = rejectingHandler("this member is not serving requests yet");

    /** @param links returns the link to a member on this channel, which may use the member's stream */
    ChannelService(
            long clusterId,
            MemberId self,
            PeerChannel channel,
            AddressBook addressBook,
            Function<MemberId, PeerLink> links,
            AtomicLong freeChunkBytes) {
        this.freeChunkBytes = freeChunkBytes;
        this.links = links;
        this.clusterId = clusterId;
        this.self = self;
        this.channel = channel;
        this.addressBook = addressBook;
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
    public Decision onUpgrade(HttpRequest request, SocketAddress client) {
        HttpHeaders headers = request.headers();
        try {
            checkVersion(client, PeerProtocol.readVersion(headers));
            PeerProtocol.Sender sender = PeerProtocol.readSender(headers);
            checkClusterId(sender);
            checkRecipient(sender, headers);
            Handshake handshake = addressBook.handshake();
            if (handshake == null) {
                throw new RejectedException(PeerProtocol.MEMBER_STARTING);
            }
            return verify(handshake, sender.member(), headers, client);
        } catch (RejectedException e) {
            return reject(e, Map.of());
        }
    }

    private Decision verify(Handshake handshake, MemberId peer, HttpHeaders headers, SocketAddress client)
            throws RejectedException {
        ByteBuffer hello = PeerProtocol.readHello(headers);
        CompletableFuture<Void> verified;
        try {
            checkNotRemoved(peer);
            verified = handshake.verify(peer, channel, hello.duplicate(), false);
        } catch (PeerException | RejectedException e) {
            handshake.onCallerRejected(peer, hello, PeerProtocol.readUrls(headers));
            // The hello lets the peer decide which of the two members is stale.
            return reject(e, PeerProtocol.helloHeader(handshake.hello()));
        }
        addressBook.recordAdvertisedUrls(peer, PeerProtocol.readUrls(headers));
        PeerLink link = links.apply(peer);
        if (channel.isReplication() && link.isBlocked()) { // nothing would close the connections that the peer abandons
            return new Reject(PeerProtocol.HTTP_UNAVAILABLE, "replication is blocked on this member", Map.of());
        }
        ByteBuffer ownHello = handshake.hello();
        var stream = new InboundStream(link, client, verified.thenApply(_ -> ownHello));
        return new Accept(link.context().eventLoop(), stream.connection);
    }

    /**
     * Runs first, because the other headers may differ between versions. Neither side exits: the sender is unverified,
     * and either member may be part of a quorum.
     */
    private void checkVersion(SocketAddress client, int version) throws RejectedException {
        if (version == PeerProtocol.VERSION) {
            return;
        }
        String reason = "incompatible peer protocol: member " + self + " (Nightjar " + Version.NIGHTJAR
                + ") has version " + PeerProtocol.VERSION + ", and the connecting member has version " + version
                + "; run the same release on all members";
        String host = client instanceof InetSocketAddress inet ? inet.getHostString() : "";
        if (mismatchLog.tryAcquire(host)) {
            LOG.atWarn()
                    .addKeyValue("remote-addr", host)
                    .addKeyValue("error", reason)
                    .log("rejected an incompatible peer");
        }
        throw new RejectedException(reason);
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

    /** Runs after {@link #checkClusterId}, because scripts read this warning as "my cluster has replaced me". */
    private void checkRecipient(PeerProtocol.Sender sender, HttpHeaders headers) throws RejectedException {
        if (!PeerProtocol.isAddressedTo(self, headers)) {
            // A member dials itself while its membership still lists a predecessor with the same URL.
            boolean stale = sender.member().equals(self) || addressBook.isRemoved(sender.member());
            if (!stale && mismatchLog.tryAcquire(sender.toString())) {
                LOG.atWarn()
                        .addKeyValue("local-member-id", self.toString())
                        .addKeyValue("remote-peer-id-from", sender.member().toString())
                        .log("ignored streaming request; ID mismatch");
            }
            throw new RejectedException("member ID mismatch: this is " + self);
        }
    }

    private void checkNotRemoved(MemberId peer) throws RejectedException {
        if (addressBook.isRemoved(peer)) {
            throw new RejectedException(PeerProtocol.MEMBER_REMOVED);
        }
    }

    private static Decision reject(Exception reason, Map<String, String> headers) {
        return new Reject(PeerProtocol.HTTP_REJECTED, String.valueOf(reason.getMessage()), headers);
    }

    /** Closes the streams of removed members, which then dial again and learn of their removal. */
    void disconnectRemovedMembers() {
        streams.forEach((peer, stream) -> {
            if (addressBook.isRemoved(peer)) {
                stream.link.execute(() -> stream.disconnect(PeerProtocol.MEMBER_REMOVED));
            }
        });
    }

    /** Returns the source IP address of a peer's current stream. */
    Optional<InetAddress> addressOf(MemberId peer) {
        return Optional.ofNullable(streams.get(peer)).map(stream -> stream.remoteAddress);
    }

    boolean hasStream(MemberId peer) {
        return streams.containsKey(peer);
    }

    /** Handles a request, which may also have arrived on a connection that this member has dialed. */
    CompletableFuture<ByteBuffer> handle(MemberId peer, ByteBuffer request) {
        if (addressBook.isRemoved(peer)) {
            return CompletableFuture.failedFuture(new RejectedException(PeerProtocol.MEMBER_REMOVED));
        }
        Handshake handshake = addressBook.handshake();
        if (handshake == null || !handshake.admits(peer, channel)) {
            return CompletableFuture.failedFuture(new RejectedException(peer + " is not a known member"));
        }
        try {
            return handler.handle(peer, request);
        } catch (RuntimeException e) {
            if (failureLog.tryAcquire(peer + e.getClass().getName())) { // any client of the peer port can trigger this
                LOG.error("failed to handle a request from member {}", peer, e);
            }
            return CompletableFuture.failedFuture(e);
        }
    }

    /** A stream that a peer has dialed. */
    private final class InboundStream extends PeerStream {
        private final PeerLink link;

        /** Null for a Unix socket. */
        private final @Nullable InetAddress remoteAddress;

        /** Completes with this member's hello once the peer is verified. */
        private final CompletableFuture<ByteBuffer> verified;

        private long retainedBytes;
        private boolean open;

        InboundStream(PeerLink link, SocketAddress client, CompletableFuture<ByteBuffer> verified) {
            super(link.context(), false, link);
            this.link = link;
            this.remoteAddress = client instanceof InetSocketAddress inet ? inet.getAddress() : null;
            this.verified = verified;
        }

        @Override
        public void onConnected() {
            InboundStream previous = streams.put(link.context().peer(), this);
            if (previous != null) {
                previous.disconnect("replaced by a newer stream");
            }
            Supervisor.observe(verified.thenAcceptAsync(this::accept, link::execute));
        }

        private void accept(ByteBuffer hello) {
            if (!isClosed()) {
                open = true;
                signal(PeerProtocol.accept(System.currentTimeMillis(), hello));
                sendKeepalive();
                link.onAccepted(this);
            }
        }

        @Override
        boolean isOpen() {
            return open;
        }

        @Override
        boolean tryRetain(long bytes) {
            if (bytes == retainedBytes) {
                return true;
            }
            long freeBytes = freeChunkBytes.addAndGet(retainedBytes - bytes);
            retainedBytes = bytes;
            return bytes == 0 || freeBytes >= 0;
        }

        @Override
        void onClosed(PeerException reason) {
            var _ = tryRetain(0);
            streams.remove(link.context().peer(), this);
            link.onAcceptedClosed(this);
        }
    }
}
