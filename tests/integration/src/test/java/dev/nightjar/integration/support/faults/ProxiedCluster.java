/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import dev.nightjar.integration.support.driver.PeerLinks;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.ClusterSettings.MemberPorts;
import dev.nightjar.testkit.LocalCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;

/** A cluster in this JVM whose peer connections pass through {@link PeerLinks}. Not thread-safe. */
public final class ProxiedCluster implements AutoCloseable {
    private final PeerLinks links = new PeerLinks();
    private final LocalCluster local;

    /** Creates the members without starting them. */
    public ProxiedCluster(ClusterSettings settings) throws IOException, StartupException {
        List<MemberPorts> ports = IntStream.range(0, settings.ports().size())
                .mapToObj(member -> behindProxy(member, settings.ports().get(member)))
                .toList();
        local = LocalCluster.create(
                new ClusterSettings(ports, null, settings.flags()), Files.createTempDirectory("nightjar-cluster"));
    }

    private MemberPorts behindProxy(int member, MemberPorts ports) {
        return new MemberPorts(ports.clientPort(), ports.peerPort(), links.openProxy(member, ports.peerPort()));
    }

    /** Returns the ports for the next member that joins. */
    public MemberPorts nextPorts() {
        return behindProxy(local.members().size(), MemberPorts.free());
    }

    public LocalCluster local() {
        return local;
    }

    public PeerLinks links() {
        return links;
    }

    /** Limits each direction between any two members. */
    public void throttleAll(long bitsPerSecond) {
        forEachDirection((from, to) -> links.throttle(from, to, bitsPerSecond));
    }

    public void delayAll(Duration roundTrip) {
        forEachDirection((from, to) -> links.delay(from, to, roundTrip.dividedBy(2)));
    }

    public void isolate(int member) {
        forEachDirection((from, to) -> {
            if (from == member || to == member) {
                links.cut(from, to);
            }
        });
    }

    private void forEachDirection(BiConsumer<Integer, Integer> action) {
        for (int from = PeerLinks.UNKNOWN_SENDER; from < local.members().size(); from++) {
            for (int to = PeerLinks.UNKNOWN_SENDER; to < local.members().size(); to++) {
                action.accept(from, to);
            }
        }
    }

    @Override
    public void close() {
        try (links) {
            local.close();
        }
    }
}
