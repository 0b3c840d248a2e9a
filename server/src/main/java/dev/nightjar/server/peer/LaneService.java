/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.peer;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.logging.RareLines;
import dev.nightjar.server.peer.Caller.RefusedException;
import dev.nightjar.server.peer.PeerNetwork.PeerHandler;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.handler.codec.http2.Http2Headers;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets other members in on one lane, and hands their requests to whoever answers them. Called on the loops.
 *
 * <p>A member that comes again has given up its former stream, of which some requests may still wait here. That one is
 * ended first, so that nothing old comes after something new.
 */
final class LaneService implements RawHandler {
    private static final Logger LOG = LoggerFactory.getLogger(LaneService.class);

    /** What a member is told that was removed. */
    static final String REMOVED = "the member has been permanently removed from the cluster";

    static final String STARTING = "this member is still starting";

    private final long clusterId;
    private final MemberId self;
    private final AddressBook book;
    private final PeerObserver observer;
    private final RareLines strangers = new RareLines(System::nanoTime);
    private final RareLines failures = new RareLines(System::nanoTime);
    private final Map<MemberId, LaneRequests> current = new ConcurrentHashMap<>();
    private volatile PeerHandler handler = refusing("this member does not answer yet");

    LaneService(long clusterId, MemberId self, AddressBook book, PeerObserver observer) {
        this.observer = observer;
        this.clusterId = clusterId;
        this.self = self;
        this.book = book;
    }

    private static PeerHandler refusing(String reason) {
        return (from, request) -> CompletableFuture.failedFuture(new RefusedException(reason));
    }

    void use(PeerHandler chosen) {
        handler = chosen;
    }

    void close() {
        handler = refusing("this member stops");
    }

    @Override
    public RawCall.Listener start(RawCall call, Http2Headers headers) {
        try {
            Caller caller = Caller.read(headers, self);
            checkCluster(caller);
            checkMember(caller.member());
            Handshake handshake = book.handshake();
            if (handshake == null) {
                throw new RefusedException(STARTING);
            }
            CompletableFuture<Void> verified = verify(handshake, call, caller.member(), Caller.hello(headers));
            call.markAuthenticated();
            book.heard(caller.member(), Caller.urls(headers));
            var requests = new LaneRequests(call, caller.member(), this, observer.with(caller.member()));
            LaneRequests former = current.put(caller.member(), requests);
            requests.welcomeAfter(
                    former == null ? CompletableFuture.completedFuture(null) : former.end(),
                    verified,
                    handshake.hello());
            return requests;
        } catch (RefusedException e) {
            refuse(call, e);
            return RawCall.Listener.DEAF;
        }
    }

    private static CompletableFuture<Void> verify(Handshake handshake, RawCall call, MemberId peer, ByteBuffer hello)
            throws RefusedException {
        try {
            return handshake.verify(peer, hello, false);
        } catch (PeerException e) {
            // The caller may be the one that lost its data. It finds that out from this member's hello.
            call.send(PeerFrames.welcome(PeerFrames.REFUSED, System.currentTimeMillis(), handshake.hello()));
            throw new RefusedException(String.valueOf(e.getMessage()));
        }
    }

    private void checkCluster(Caller caller) throws RefusedException {
        if (caller.clusterId() != clusterId) {
            if (strangers.mayTell(caller.toString())) {
                LOG.atWarn()
                        .addKeyValue("local-member-id", self.toString())
                        .addKeyValue("local-member-cluster-id", Long.toHexString(clusterId))
                        .addKeyValue("remote-peer-server-name", caller.member().toString())
                        .addKeyValue("remote-peer-cluster-id", Long.toHexString(caller.clusterId()))
                        .log("request cluster ID mismatch");
            }
            throw new RefusedException("cluster ID mismatch");
        }
    }

    /** A member that is not known may be newer than what this one has heard; one that was removed stays out. */
    void checkMember(MemberId from) throws RefusedException {
        if (book.isRemoved(from)) {
            throw new RefusedException(REMOVED);
        }
    }

    /** Tells members that were removed so, as they may have nothing to ask. */
    void expelRemoved() {
        current.forEach((member, requests) -> {
            if (book.isRemoved(member)) {
                requests.expel();
            }
        });
    }

    /** The IP address that a member's current stream comes from. */
    Optional<InetAddress> addressOf(MemberId member) {
        return Optional.ofNullable(current.get(member)).map(LaneRequests::address);
    }

    /** A member's stream is over. */
    void left(MemberId member, LaneRequests requests) {
        current.remove(member, requests);
    }

    static void refuse(RawCall call, RefusedException reason) {
        call.finish(Status.FAILED_PRECONDITION.withDescription(reason.getMessage()), new Metadata());
    }

    CompletableFuture<ByteBuffer> answer(MemberId from, ByteBuffer request) {
        try {
            return handler.handle(from, request);
        } catch (RuntimeException e) {
            if (failures.mayTell(from + e.getClass().getName())) { // anybody on the port of members may cause some
                LOG.error("a request of member {} failed", from, e);
            }
            return CompletableFuture.failedFuture(e);
        }
    }
}
