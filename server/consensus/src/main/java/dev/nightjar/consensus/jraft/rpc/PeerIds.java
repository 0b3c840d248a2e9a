/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import dev.nightjar.consensus.MemberId;
import org.jspecify.annotations.Nullable;

/** Maps member IDs to JRaft peer IDs, which must be a host and port: host {@code m<member ID>}, port 1. */
public final class PeerIds {
    private static final String PREFIX = "m";
    private static final int PORT = 1;

    private PeerIds() {}

    public static PeerId peerOf(MemberId member) {
        return new PeerId(PREFIX + member, PORT);
    }

    public static MemberId memberOf(PeerId peer) {
        return memberOf(peer.getEndpoint());
    }

    static MemberId memberOf(Endpoint endpoint) {
        return MemberId.parse(endpoint.getIp().substring(PREFIX.length()));
    }

    /** Returns the member ID, or null for a null or empty peer. */
    public static @Nullable MemberId memberOrNull(@Nullable PeerId peer) {
        return peer == null || peer.isEmpty() ? null : memberOf(peer);
    }
}
