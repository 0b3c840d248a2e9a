/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.testing;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBufAllocator;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Verifies that {@link LeakCheck} can fail. */
class LeakCheckTest {

    private static final int ATTEMPTS = 100;

    @Test
    void leaked_buffer_is_reported() {
        var check = new LeakCheck();
        check.start();
        List<String> leaks = List.of();
        for (int i = 0; i < ATTEMPTS && leaks.isEmpty(); i++) {
            ByteBufAllocator.DEFAULT.directBuffer(1000);
            leaks = check.leaks();
        }
        check.stop();
        assertThat(leaks).isNotEmpty();
    }
}
