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
    final LogLines lines = LogLines.of(ProcessLimits.class);

    @Test
    void enough_is_no_news() {
        ProcessLimits.lookAt(1024, 128 << 20);

        assertThat(lines.messages()).isEmpty();
    }

    @Test
    void too_little_is_told_at_the_start() {
        ProcessLimits.lookAt(1023, (128 << 20) - 1);

        assertThat(lines.messages()).containsExactly("the limit of file descriptors is low", "there is little memory");
    }

    @Test
    void four_fifths_of_the_descriptors_are_told_once_each_time() {
        ProcessLimits limits = new ProcessLimits();
        for (int used : List.of(799, 800, 900, 799, 850)) {
            limits.watch(used, 1000);
        }

        assertThat(lines.messages())
                .containsExactly("80% of file descriptors are used", "80% of file descriptors are used");
    }
}
