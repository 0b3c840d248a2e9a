/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

class ProcessLimitsTest {
    @RegisterExtension
    final LogCapture lines = LogCapture.of(ProcessLimits.class);

    @Test
    void sufficient_limits_log_nothing() {
        ProcessLimits.checkDescriptorLimit(1024);
        ProcessLimits.checkMemory(176 << 20, 53 << 20, 1536 << 10);

        assertThat(lines.messages()).isEmpty();
    }

    @Test
    void low_limits_are_logged() {
        ProcessLimits.checkDescriptorLimit(1023);
        ProcessLimits.checkMemory(256 << 20, 80 << 20, 10 << 20);
        ProcessLimits.checkMemory(256 << 20, 200 << 20, 1536 << 10);

        assertThat(lines.messages())
                .containsExactly(
                        "file descriptor limit is low",
                        "maximum heap size is too low for requests of the maximum size",
                        "maximum heap size is too large for the memory limit");
    }

    @Test
    void high_descriptor_usage_is_logged_once_per_crossing() {
        ProcessLimits limits = new ProcessLimits();
        for (int used : List.of(799, 800, 900, 799, 850)) {
            limits.checkDescriptorUsage(used, 1000);
        }

        assertThat(lines.messages())
                .containsExactly("80% of file descriptors are used", "80% of file descriptors are used");
    }
}
