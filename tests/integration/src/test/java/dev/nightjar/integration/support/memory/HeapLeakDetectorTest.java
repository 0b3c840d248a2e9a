/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.memory;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;

class HeapLeakDetectorTest {
    private final HeapLeakDetector detector = new HeapLeakDetector();

    private void addSamples(int... mebibytes) {
        for (int size : mebibytes) {
            detector.addSample((long) size << 20);
        }
    }

    @Test
    void heap_that_plateaus_is_accepted() {
        addSamples(20, 45, 46, 44, 47, 45);
        detector.assertNoLeak();
    }

    @Test
    void too_few_samples_are_reported() {
        addSamples(20, 20, 20);
        assertThatThrownBy(detector::assertNoLeak).hasMessageContaining("samples of the live heap");
    }

    @Test
    void heap_that_keeps_growing_is_reported() {
        addSamples(20, 25, 30, 35, 40, 45);
        assertThatThrownBy(detector::assertNoLeak).hasMessageContaining("live heap after each workload");
    }
}
