/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.node.peer;

import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The links to one member, one for each channel. {@link #link} is thread-safe; everything else is confined to the peer
 * event loop.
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

    /** The keepalive interval of the channels other than the control channel. */
    private static final int TICKS_PER_KEEPALIVE = 5;

    private final Map<PeerChannel, PeerLink> links = new EnumMap<>(PeerChannel.class);
    private long ticks;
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
    void tick() {
        ticks++;
        detectOneWayFailure(tickStreams(true), tickStreams(false));
        PeerStream control = readyControl(readyControl(true) != null);
        links.forEach((channel, link) -> {
            link.tick(control != null);
            if (control != null && link.needsPeerToDial()) {
                control.signal(PeerProtocol.DIAL + channel.ordinal());
            }
        });
    }

    /** Ticks the streams that one side has dialed, and returns whether any of them has received something. */
    private boolean tickStreams(boolean ownDial) {
        boolean active = false;
        for (PeerChannel channel : links.keySet()) {
            PeerStream stream = link(channel).stream(ownDial);
            if (stream != null) {
                active |= stream.pollActivity();
                stream.tick(channel == PeerChannel.CONTROL || ticks % TICKS_PER_KEEPALIVE == 0);
            }
        }
        return active;
    }

    private void detectOneWayFailure(boolean dialedActive, boolean acceptedActive) {
        boolean comparable = readyControl(true) != null && readyControl(false) != null;
        dialedSilentTicks = !comparable || dialedActive ? 0 : dialedSilentTicks + (acceptedActive ? 1 : 0);
        acceptedSilentTicks = !comparable || acceptedActive ? 0 : acceptedSilentTicks + (dialedActive ? 1 : 0);
        if (dialedSilentTicks >= TICKS_TO_FALL_BACK) {
            links.values().forEach(PeerLink::fallBack);
            disconnect(true);
        } else if (acceptedSilentTicks >= TICKS_TO_FALL_BACK) {
            disconnect(false);
        }
    }

    private void disconnect(boolean ownDial) {
        for (PeerLink link : links.values()) {
            PeerStream stream = link.stream(ownDial);
            if (stream != null) {
                stream.disconnect("keepalive timeout");
            }
        }
    }

    private @Nullable PeerStream readyControl(boolean ownDial) {
        PeerStream stream = link(PeerChannel.CONTROL).stream(ownDial);
        return stream != null && stream.isReady() ? stream : null;
    }

    void close() {
        links.values().forEach(PeerLink::close);
    }
}
