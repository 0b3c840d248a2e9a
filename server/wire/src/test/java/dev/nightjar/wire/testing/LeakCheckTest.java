/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.testing;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.buffer.ByteBufAllocator;
import org.junit.jupiter.api.Test;

/** Verifies that {@link LeakCheck} can fail, and that it watches a class that does not ask for it. */
class LeakCheckTest {
    private static final int ATTEMPTS = 100;

    @Test
    void leaked_buffer_is_reported() {
        assertThatThrownBy(() -> {
                    for (int i = 0; i < ATTEMPTS; i++) {
                        var _ = ByteBufAllocator.DEFAULT.directBuffer(1000);
                        LeakCheck.assertNoLeaks();
                    }
                })
                .hasMessageContaining("leaked_buffer_is_reported");
    }
}
