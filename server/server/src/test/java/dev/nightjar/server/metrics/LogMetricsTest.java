/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.testing.LogCapture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

final class LogMetricsTest {
    @RegisterExtension
    final LogCapture lines = LogCapture.of(LogMetrics.class);

    @Test
    void slow_fsync_is_logged() {
        LogMetrics metrics = new LogMetrics(new Metrics());

        metrics.onSync(TimeUnit.SECONDS.toNanos(1));
        assertThat(lines.messages()).isEmpty();

        metrics.onSync(TimeUnit.SECONDS.toNanos(1) + 1);
        assertThat(lines.messages()).containsExactly("slow fdatasync");
    }
}
