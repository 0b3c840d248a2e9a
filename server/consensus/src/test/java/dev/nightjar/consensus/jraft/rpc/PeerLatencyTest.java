/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.nightjar.consensus.MemberId;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

class PeerLatencyTest {
    private long nowNanos;
    private final PeerLatency latency = new PeerLatency(() -> nowNanos, Duration.ofSeconds(1));

    private void heartbeats(int count, long latencyMillis) {
        for (int i = 0; i < count; i++) {
            nowNanos += TimeUnit.MILLISECONDS.toNanos(latencyMillis);
            latency.onHeartbeat(new MemberId(2), TimeUnit.MILLISECONDS.toNanos(latencyMillis));
        }
    }

    @Test
    void allowance_is_limited_and_runs_out() {
        heartbeats(1, 30_000);
        assertThat(Duration.ofNanos(latency.heartbeatAllowanceNanos())).hasSeconds(8);
        nowNanos += TimeUnit.SECONDS.toNanos(9);
        assertThat(latency.heartbeatAllowanceNanos()).isZero();
    }

    @Test
    void lasting_latency_is_logged_once_with_the_flag_to_raise() {
        Logger logger = (Logger) LoggerFactory.getLogger(PeerLatency.class);
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        lines.start();
        logger.setLevel(Level.WARN);
        logger.addAppender(lines);
        try {
            heartbeats(1, 10_000);
            heartbeats(20, 450);
            assertThat(lines.list).isEmpty();
            heartbeats(20, 550);
            assertThat(lines.list).singleElement().asString().contains("raise --election-timeout");
        } finally {
            logger.detachAppender(lines);
            logger.setLevel(null);
        }
    }
}
