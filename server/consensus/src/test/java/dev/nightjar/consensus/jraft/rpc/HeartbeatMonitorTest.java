/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.jraft.rpc.RequestSender.HeartbeatMonitor;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class HeartbeatMonitorTest {
    private static final MemberId ONE = new MemberId(1);

    private final List<Long> late = new ArrayList<>();
    private long now;
    private final HeartbeatMonitor heartbeats = new HeartbeatMonitor(100, () -> now, new LogObserver() {
        @Override
        public void onWrite(long bytes, long nanos) {}

        @Override
        public void onSync(long nanos) {}

        @Override
        public void onLateHeartbeat(MemberId follower, long nanos) {
            late.add(nanos);
        }
    });

    private void sendAt(long time, long term) {
        now = time;
        heartbeats.onSend(ONE, term);
    }

    @Test
    void heartbeat_is_late_after_twice_the_interval() {
        sendAt(0, 1);
        sendAt(200, 1);
        assertThat(late).isEmpty();
        sendAt(401, 1);
        assertThat(late).containsExactly(101L);
    }

    @Test
    void slow_response_or_term_change_does_not_count_as_late() {
        sendAt(0, 1);
        now = 900;
        heartbeats.onResponse(ONE);
        sendAt(1000, 1);
        sendAt(5000, 3);
        assertThat(late).isEmpty();
    }
}
