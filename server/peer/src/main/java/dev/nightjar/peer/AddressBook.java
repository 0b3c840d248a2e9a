/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The membership information that the peer network needs. Implementations are thread-safe and do not block; callers do
 * not cache the results.
 */
public interface AddressBook {

    /** Returns the peer URLs of each cluster member, possibly including the local one. */
    Map<MemberId, List<ServerUrl>> members();

    /**
     * Returns the URLs at which to dial a member, in order of preference: the registered ones and those it has
     * advertised.
     */
    List<ServerUrl> urls(MemberId member);

    /** Returns the peer URLs that the local member advertises. */
    List<ServerUrl> localUrls();

    /** Records the URLs that a peer advertised when it connected. The registered ones may be missing or stale. */
    void recordAdvertisedUrls(MemberId member, List<ServerUrl> urls);

    /** Returns whether a member has been removed from the cluster. Removal is permanent. */
    boolean isRemoved(MemberId member);

    /** Returns the handshake for new connections, or null while this member is starting and must not have any. */
    @Nullable
    Handshake handshake();
}
