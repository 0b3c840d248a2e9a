/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.verify.driver.ServerUnderTest;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The live heap of one process after each of many equal loads: it may not grow with their number. For one thread. */
final class HeapLevel {
    private static final Logger LOG = LoggerFactory.getLogger(HeapLevel.class);

    /** Fewer tell nothing, as recent changes are kept up to a limit that is reached only after some loads. */
    private static final int FEWEST = 4;

    /** What may differ between two loads. */
    private static final long PLAY_BYTES = 4 << 20;

    private final List<Long> heaps = new ArrayList<>();

    /** Measures after a load, when the server has nothing to do. */
    void measure(ServerUnderTest server) {
        server.settleMemory();
        server.liveHeapBytes().ifPresent(this::add);
        LOG.info(
                "live heap {} KiB, {}", heaps.stream().map(bytes -> bytes >> 10).toList(), ServerMemory.of(server));
    }

    void add(long bytes) {
        heaps.add(bytes);
    }

    /** Fails if all measures of the second half are above all of the first. */
    void assertLevel() {
        if (heaps.size() >= FEWEST) {
            int half = heaps.size() / 2;
            assertThat(Collections.min(heaps.subList(half, heaps.size())))
                    .as("live heap after each load: %s", heaps)
                    .isLessThan(Collections.max(heaps.subList(0, half)) + PLAY_BYTES);
        }
    }
}
