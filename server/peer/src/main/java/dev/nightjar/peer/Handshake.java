/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * The mutual check that both ends of a peer connection perform before the first request. Called on event loops; must
 * not block.
 */
public interface Handshake {

    /** Returns the payload to send to the peer; a few kilobytes at most. */
    ByteBuffer hello();

    /**
     * Verifies the peer.
     *
     * @param hello the peer's payload; empty if it sent none
     * @param confirmed whether the peer was reached at its own address and has accepted this member's hello
     * @return completes when the connection may be used
     * @throws PeerException if the connection must not be used
     */
    CompletableFuture<Void> verify(MemberId peer, PeerChannel channel, ByteBuffer hello, boolean confirmed)
            throws PeerException;

    /**
     * Called when a peer has rejected a stream that this member opened.
     *
     * @param hello the payload that came with the rejection; empty if there was none
     * @param removed whether the peer claims that this member was removed from the cluster
     * @return whether this member must consider itself removed
     */
    default boolean onRejected(MemberId peer, ByteBuffer hello, boolean removed) {
        return removed;
    }

    /** Called when this member has rejected a caller, with the peer URLs that the caller advertises. */
    default void onCallerRejected(MemberId peer, ByteBuffer hello, List<ServerUrl> urls) {}

    /** Returns whether a verified peer may use a channel now. Called for each request. */
    default boolean admits(MemberId peer, PeerChannel channel) {
        return true;
    }
}
