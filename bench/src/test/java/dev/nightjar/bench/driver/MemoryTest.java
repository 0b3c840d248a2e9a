/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.driver;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class MemoryTest {
    @Test
    void shared_memory_counts_as_anonymous() {
        String status = "VmRSS:\t     70 kB\nRssAnon:\t      40 kB\nRssFile:\t      20 kB\nRssShmem:\t      10 kB\n";

        assertThat(Memory.parse(status)).contains(new Memory(50 * 1024, 20 * 1024));
    }

    @Test
    void ended_process_has_no_memory() {
        assertThat(Memory.parse("State:\tZ (zombie)\n")).isEmpty();
    }
}
