/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The links to one member, one for each channel. {@link #tickControl} and {@link #tickReplication} run on the
 * event loops that they are named after; the other methods are thread-safe.
 *
 * <p>A firewall can drop the packets to one member's port while the connections that this member opens keep working. A
 * keepalive timeout would detect that too late for short leases. Both control connections therefore carry a signal per
 * tick. If all connections that one side has dialed stay silent while those of the other side do not, they are closed.
 * Latency and pauses affect both sides alike, so they do not trigger this.
 */
final class RemotePeer {
    static final long TICK_MILLIS = 200;

    /** How long one side's connections, or its attempts to dial, may be silent until the other side's are used. */
    static final int TICKS_TO_FALL_BACK = 5;

    static final int TICKS_PER_SECOND = 5;

    private final Map<PeerChannel, PeerLink> links = new EnumMap<>(PeerChannel.class);
    private volatile boolean connected;
    private int dialedSilentTicks;
    private int acceptedSilentTicks;

    RemotePeer(Function<PeerChannel, PeerLink> linkFactory) {
        for (PeerChannel channel : PeerChannel.values()) {
            links.put(channel, linkFactory.apply(channel));
        }
    }

    PeerLink link(PeerChannel channel) {
        return Objects.requireNonNull(links.get(channel));
    }

    @SuppressWarnings("EnumOrdinal") // part of the wire protocol
    void tickControl() {
        tickLinks(false);
        detectOneWayFailure(pollActivity(true), pollActivity(false));
        PeerStream control = readyControl(readyControl(true) != null);
        connected = control != null;
        links.forEach((channel, link) -> {
            if (control != null && link.needsPeerToDial()) {
                control.signal(PeerProtocol.signal(PeerProtocol.DIAL + channel.ordinal()));
            }
        });
    }

    void tickReplication() {
        tickLinks(true);
    }

    private void tickLinks(boolean replication) {
        links.forEach((channel, link) -> {
            if (channel.isReplication() == replication) {
                link.tick(connected);
            }
        });
    }

    /** Returns whether any stream that one side has dialed has received something. */
    private boolean pollActivity(boolean ownDial) {
        boolean active = false;
        for (PeerLink link : links.values()) {
            active |= link.pollActivity(ownDial);
        }
        return active;
    }

    private void detectOneWayFailure(boolean dialedActive, boolean acceptedActive) {
        boolean comparable = readyControl(true) != null && readyControl(false) != null;
        dialedSilentTicks = !comparable || dialedActive ? 0 : dialedSilentTicks + (acceptedActive ? 1 : 0);
        acceptedSilentTicks = !comparable || acceptedActive ? 0 : acceptedSilentTicks + (dialedActive ? 1 : 0);
        if (dialedSilentTicks >= TICKS_TO_FALL_BACK || acceptedSilentTicks >= TICKS_TO_FALL_BACK) {
            boolean ownDial = dialedSilentTicks >= TICKS_TO_FALL_BACK;
            links.values().forEach(link -> link.execute(() -> link.abandon(ownDial)));
        }
    }

    private @Nullable PeerStream readyControl(boolean ownDial) {
        PeerStream stream = link(PeerChannel.CONTROL).stream(ownDial);
        return stream != null && stream.isReady() ? stream : null;
    }

    void close() {
        links.values().forEach(link -> link.execute(link::close));
    }
}
