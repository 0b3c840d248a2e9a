/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import dev.nightjar.peer.PeerProtocol;

/** The response headers of {@code /members} on the peer port. */
public final class MembersHeaders {
    public static final String CLUSTER_ID = "X-Etcd-Cluster-ID";

    /** Identifies a Nightjar cluster to a joining member, as the peer protocol is not compatible with etcd's. */
    public static final String NIGHTJAR_VERSION = "X-Nightjar-Version";

    /** Lets a joining member compare {@link PeerProtocol#VERSION} before it creates any file. */
    public static final String PEER_PROTOCOL = "X-Nightjar-Peer-Protocol";

    /** The comma-separated hexadecimal IDs of the members that are read replicas. */
    public static final String READ_REPLICAS = "X-Nightjar-Read-Replicas";

    private MembersHeaders() {}
}
