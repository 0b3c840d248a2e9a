/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.peer;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.config.ServerUrl;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** What the network has to know of members, and asks anew each time. Any thread; does not block. */
public interface AddressBook {

    /** Where each member of the cluster is reached; this member may be among them. */
    Map<MemberId, List<ServerUrl>> members();

    /** Where one is reached, in the order in which to try: the same, and what it has said itself. */
    List<ServerUrl> urls(MemberId member);

    /** Where this member is reached, as it knows itself. */
    List<ServerUrl> own();

    /** A member that calls says where it is reached: the book may not know it yet, or know it wrong. */
    void heard(MemberId member, List<ServerUrl> urls);

    /** Whether a member was removed from the cluster, which is for good. */
    boolean isRemoved(MemberId member);

    /** The check for new connections, or null while this member is starting and must not have any. */
    default @Nullable Handshake handshake() {
        return Handshake.NONE;
    }
}
