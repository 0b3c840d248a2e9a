/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.peer;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.logging.RareLines;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Whether a member is connected on a lane, and since when. Changed by the loop of the lane, read by any thread.
 *
 * <p>The log follows, but not each turn of a connection that comes and goes: a change that it was told within the last
 * minute it is told again only after that, if it is still so.
 */
final class PeerStatus {
    private static final Logger LOG = LoggerFactory.getLogger(PeerStatus.class);

    /** What the log has instead of an error while there is a connection. */
    private static final String ACTIVE = "active";

    /** Certificates and tokens of one machine begin to be of no use on another one. */
    private static final Duration CLOCK_TOLERANCE = Duration.ofSeconds(1);

    private final MemberId peer;
    private final PeerObserver.Traffic traffic;
    private final RareLines lines = new RareLines(System::nanoTime);

    /** What happens to one lane mostly happens to all, and is told once. */
    private final boolean aloud;

    private String now = "";
    private String told = "";
    private volatile long sinceNanos;

    PeerStatus(MemberId peer, PeerLane lane, PeerObserver.Traffic traffic) {
        this.peer = peer;
        this.traffic = traffic;
        aloud = lane == PeerLane.CONTROL;
    }

    long sinceNanos() {
        return sinceNanos;
    }

    void activate() {
        sinceNanos = System.nanoTime() | 1; // never 0, which stands for no connection
        now = ACTIVE;
        tell();
    }

    /** The connection broke, or there is still none. */
    void deactivate(String error) {
        if (sinceNanos != 0 && aloud) {
            traffic.disconnected();
        }
        sinceNanos = 0;
        now = error;
        tell();
    }

    /** Tells the log how things are, unless it knows; to be called again and again. */
    void tell() {
        if (now.equals(told) || !lines.mayTell(told + " > " + now)) {
            return;
        }
        boolean wasActive = told.equals(ACTIVE);
        told = now;
        if (now.equals(ACTIVE)) {
            LOG.atLevel(aloud ? Level.INFO : Level.DEBUG)
                    .addKeyValue("peer-id", peer.toString())
                    .log("peer became active");
        } else {
            LOG.atLevel(aloud ? Level.WARN : Level.DEBUG)
                    .addKeyValue(wasActive ? "peer-id" : "remote-peer-id", peer.toString())
                    .addKeyValue("error", now)
                    .log(
                            wasActive
                                    ? "peer became inactive (message send to peer failed)"
                                    : "prober detected unhealthy status");
        }
    }

    /** The member has said, a moment ago, what time it has. */
    void compareClocks(long remoteMillis) {
        Duration drift = Duration.ofMillis(remoteMillis - System.currentTimeMillis());
        if (aloud && drift.abs().compareTo(CLOCK_TOLERANCE) > 0 && lines.mayTell("clock")) {
            LOG.atWarn()
                    .addKeyValue("remote-peer-id", peer.toString())
                    .addKeyValue("clock-drift", drift)
                    .log("prober found high clock drift");
        }
    }

    /** A request is given up because too many wait for the member. Any thread. */
    void overloaded() {
        if (lines.mayTell("overloaded")) {
            LOG.atWarn()
                    .addKeyValue("remote-peer-id", peer.toString())
                    .log("dropped a message since the sending buffer is full (overloaded network)");
        }
    }
}
