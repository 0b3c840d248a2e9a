/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.core.watch.model.KeyRange;
import dev.nightjar.core.watch.model.KeyRangeSet;
import java.util.Objects;
import org.junit.jupiter.api.Test;

class WatcherMemoryTest {
    @Test
    void watchers_with_tiny_keys_exhaust_the_budget_before_the_heap() {
        WatcherMemory budget = new WatcherMemory(1 << 20);
        KeyRangeSet key = KeyRangeSet.of(Objects.requireNonNull(KeyRange.of(new byte[] {'k'}, new byte[0])));
        long watchersThatFillTheHeap = (1 << 20) / 130;
        long admitted = 0;
        while (admitted < watchersThatFillTheHeap && budget.hasCapacityFor(key)) {
            budget.acquire(key);
            admitted++;
        }
        assertThat(admitted).isLessThan(watchersThatFillTheHeap);
        budget.release(key);
        assertThat(budget.hasCapacityFor(key)).isTrue();
    }
}
