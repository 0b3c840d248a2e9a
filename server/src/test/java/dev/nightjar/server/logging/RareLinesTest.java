/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.logging;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RareLinesTest {
    private long now = -5;
    private final RareLines lines = new RareLines(() -> now);

    @Test
    void the_same_is_told_once_a_minute() {
        assertThat(lines.mayTell("a")).isTrue();
        now += RareLines.PAUSE_NANOS - 1;
        assertThat(lines.mayTell("a")).isFalse();
        assertThat(lines.mayTell("b")).isTrue();
        now += 1;
        assertThat(lines.mayTell("a")).isTrue();
        assertThat(lines.mayTell("b")).isFalse();
    }

    @Test
    void who_always_says_something_else_is_not_heard_for_ever() {
        for (int i = 0; i < RareLines.MOST; i++) {
            assertThat(lines.mayTell("stranger " + i)).isTrue();
        }
        assertThat(lines.mayTell("one more")).isFalse();
        now += RareLines.PAUSE_NANOS;
        assertThat(lines.mayTell("one more")).isTrue();
    }
}
