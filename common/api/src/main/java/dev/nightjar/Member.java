/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.net.URI;
import java.util.List;

/**
 * A member of the cluster.
 *
 * @param id hexadecimal, as in logs and the output of {@code etcdctl}
 * @param name empty until the member has started for the first time
 * @param peerUrls the advertised peer URLs
 * @param clientUrls the advertised client URLs; empty until the member has started, or if it has no client port
 * @param learner whether the member is a non-voting learner
 */
public record Member(String id, String name, List<URI> peerUrls, List<URI> clientUrls, boolean learner) {
    /** Copies the lists. */
    public Member {
        peerUrls = List.copyOf(peerUrls);
        clientUrls = List.copyOf(clientUrls);
    }
}
