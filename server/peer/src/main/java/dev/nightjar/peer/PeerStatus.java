/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import dev.nightjar.base.LogRateLimiter;
import dev.nightjar.consensus.MemberId;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Tracks and logs the connection state of one {@link PeerLink}, like etcd's {@code peerStatus}. Updated on the link's
 * event loop; readable from any thread.
 *
 * <p>Logging is rate-limited so that a flapping connection cannot flood the log. A transition that was logged within
 * the last minute is deferred, and dropped if the state changes back in the meantime.
 */
final class PeerStatus {
    private static final Logger LOG = LoggerFactory.getLogger(PeerStatus.class);

    /** The state while connected. Any other state is an error text. */
    private static final String ACTIVE = "active";

    /** Beyond this drift, members may disagree about the validity of certificates and tokens. */
    private static final Duration MAX_CLOCK_DRIFT = Duration.ofSeconds(1);

    private final MemberId peer;
    private final PeerObserver.Traffic traffic;
    private final LogRateLimiter rateLimiter = new LogRateLimiter(System::nanoTime);

    /** Channels usually fail together, so only the control channel logs above debug level. */
    private final boolean isControlChannel;

    private String state = "";
    private String loggedState = "";
    private volatile long activeSinceNanos;

    PeerStatus(MemberId peer, PeerChannel channel, PeerObserver.Traffic traffic) {
        this.peer = peer;
        this.traffic = traffic;
        isControlChannel = channel == PeerChannel.CONTROL;
    }

    long activeSinceNanos() {
        return activeSinceNanos;
    }

    void activate() {
        if (activeSinceNanos == 0) {
            activeSinceNanos = System.nanoTime() | 1; // never 0, which means disconnected
        }
        state = ACTIVE;
        logState();
    }

    /** Records that the connection broke or could not be established. */
    void deactivate(String error) {
        if (activeSinceNanos != 0 && isControlChannel) {
            traffic.onDisconnect();
        }
        activeSinceNanos = 0;
        state = error;
        logState();
    }

    /**
     * Logs the current state if it differs from the last one logged. Called periodically to flush deferred transitions.
     */
    void logState() {
        if (state.equals(loggedState) || !rateLimiter.tryAcquire(loggedState + " > " + state)) {
            return;
        }
        boolean wasActive = loggedState.equals(ACTIVE);
        loggedState = state;
        if (state.equals(ACTIVE)) {
            LOG.atLevel(isControlChannel ? Level.INFO : Level.DEBUG)
                    .addKeyValue("peer-id", peer.toString())
                    .log("peer became active");
            // Bitnami's entry point takes this line as proof that the cluster still accepts this member.
            LOG.atLevel(isControlChannel ? Level.INFO : Level.DEBUG)
                    .addKeyValue("remote-peer-id", peer.toString())
                    .log("established TCP streaming connection with remote peer");
        } else {
            LOG.atLevel(isControlChannel ? Level.WARN : Level.DEBUG)
                    .addKeyValue(wasActive ? "peer-id" : "remote-peer-id", peer.toString())
                    .addKeyValue("error", state)
                    .log(
                            wasActive
                                    ? "peer became inactive (message send to peer failed)"
                                    : "prober detected unhealthy status");
        }
    }

    /** Warns if the peer's wall clock, as just received in the handshake, differs too much from the local one. */
    void checkClockDrift(long remoteMillis) {
        Duration drift = Duration.ofMillis(remoteMillis - System.currentTimeMillis());
        if (isControlChannel && drift.abs().compareTo(MAX_CLOCK_DRIFT) > 0 && rateLimiter.tryAcquire("clock")) {
            LOG.atWarn()
                    .addKeyValue("remote-peer-id", peer.toString())
                    .addKeyValue("clock-drift", drift)
                    .log("prober found high clock drift");
        }
    }

    /** Logs that the peer is reachable only through the connections that it opens. */
    void logFallback(String error) {
        if (isControlChannel && rateLimiter.tryAcquire("fallback")) {
            LOG.atWarn()
                    .addKeyValue("remote-peer-id", peer.toString())
                    .addKeyValue("error", error)
                    .log("cannot connect to the peer URL of a running member; using the connections that it has opened"
                            + " to this member instead");
        }
    }

    /** Logs that a request was dropped because too many are pending. Thread-safe. */
    void logOverload() {
        if (rateLimiter.tryAcquire("overloaded")) {
            LOG.atWarn()
                    .addKeyValue("remote-peer-id", peer.toString())
                    .log("dropped a message since the sending buffer is full (overloaded network)");
        }
    }
}
