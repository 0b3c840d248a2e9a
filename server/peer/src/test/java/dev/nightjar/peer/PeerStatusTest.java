/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.wire.testing.LogCapture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

class PeerStatusTest {
    private static final MemberId PEER = new MemberId(5);

    @RegisterExtension
    final LogCapture log = LogCapture.of(PeerStatus.class);

    private final PeerStatus status = new PeerStatus(PEER, PeerChannel.CONTROL, new PeerObserver.Traffic() {});

    @Test
    void flapping_connection_does_not_flood_the_log() {
        status.logState();
        status.deactivate("refused");
        for (int i = 0; i < 1000; i++) {
            status.activate();
            status.deactivate("broken");
            status.logState();
        }
        assertThat(log.messages())
                .containsExactly(
                        "prober detected unhealthy status",
                        "peer became active",
                        "established TCP streaming connection with remote peer",
                        "peer became inactive (message send to peer failed)",
                        "peer became active",
                        "established TCP streaming connection with remote peer");
    }

    @Test
    void clock_drift_is_logged_only_above_one_second() {
        status.checkClockDrift(System.currentTimeMillis());
        assertThat(log.messages()).isEmpty();
        status.checkClockDrift(System.currentTimeMillis() - 60_000);
        assertThat(log.messages()).containsExactly("prober found high clock drift");
    }
}
