/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import dev.nightjar.base.TaskRunner;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.peer.AddressBook;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the members that run at other addresses than the membership has. If all hosts are renamed, they could otherwise
 * never elect the leader that updates those addresses. A response only tells where to dial; the peer handshake still
 * verifies the member. Thread-safe.
 */
public final class MovedPeers {
    private static final Logger LOG = LoggerFactory.getLogger(MovedPeers.class);

    private static final long PROBE_DELAY_MILLIS = 1000;

    private final Identity self;
    private final JoinClient client;

    public MovedPeers(Identity self, JoinClient client) {
        this.self = self;
        this.client = client;
    }

    /** Keeps a copy of a data directory from voting beside its original. Call it before this member listens. */
    public void requireNotRunningAt(List<ServerUrl> formerUrls) throws BootstrapException {
        try {
            for (Map.Entry<ServerUrl, Identity> found :
                    client.identify(formerUrls).entrySet()) {
                if (found.getValue().equals(self)) {
                    throw new BootstrapException("member " + self.memberId() + " is still running at " + found.getKey()
                            + ", so this data directory is a copy. To move the member, stop it there, and then move"
                            + " its directory");
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new BootstrapException("interrupted while probing " + formerUrls, e);
        }
    }

    /** Probes those of the listed URLs that no member has, for as long as the tasks run. */
    public void search(List<ServerUrl> listed, AddressBook addresses, TaskRunner tasks) {
        tasks.execute(() -> {
            if (tasks.isClosed()) {
                return;
            }
            List<ServerUrl> known =
                    addresses.members().values().stream().flatMap(List::stream).toList();
            try {
                client.identify(listed.stream()
                                .filter(url -> !known.contains(url))
                                .toList())
                        .forEach((url, peer) -> {
                            if (peer.clusterId() == self.clusterId()) {
                                addresses.recordAdvertisedUrls(peer.memberId(), List.of(url));
                            }
                        });
            } catch (BootstrapException e) {
                LOG.atWarn().addKeyValue("error", e.getMessage()).log("cannot probe the other members");
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
                return;
            }
            tasks.executeAfter(PROBE_DELAY_MILLIS, () -> search(listed, addresses, tasks));
        });
    }
}
