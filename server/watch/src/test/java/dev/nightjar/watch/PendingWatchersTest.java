/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.range.RangeSets;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatchOptions;
import java.util.Comparator;
import java.util.PriorityQueue;
import java.util.Random;
import org.junit.jupiter.api.Test;

class PendingWatchersTest {
    private static final WatchOptions OPTIONS = new WatchOptions(false, false, false, false, false);

    private final StreamState stream = new StreamState(
            1,
            new Transcript("a", _ -> {}),
            WatchLimits.DEFAULT.stream(),
            WatcherMemory.UNMETERED,
            0,
            new ProgressNotifier.State(new ProgressSchedule.Period(1, 0)));

    @Test
    void watchers_leave_by_revision_and_then_in_the_order_of_their_arrival() {
        Random random = new Random(Long.getLong("nightjar.seed", 1));
        PendingWatchers pending = new PendingWatchers();
        PriorityQueue<Watcher> expected = new PriorityQueue<>(
                Comparator.comparingLong(Watcher::nextRevision).thenComparingLong(watcher -> watcher.id));
        long id = 0;
        for (int round = 0; round < 200; round++) {
            int revisions = 1 + random.nextInt(4 * PendingWatchers.MAX_RETAINED_QUEUES);
            int additions = 1 + random.nextInt(50);
            while (additions > 0 || !expected.isEmpty()) {
                if (expected.isEmpty() || (additions > 0 && random.nextInt(4) > 0)) {
                    Watcher watcher =
                            new Watcher(stream, id++, RangeSets.selector("k"), OPTIONS, random.nextInt(revisions));
                    pending.add(watcher, watcher.nextRevision());
                    expected.add(watcher);
                    additions--;
                } else {
                    assertThat(pending.remove()).isSameAs(expected.remove());
                }
                assertThat(pending.isEmpty()).isEqualTo(expected.isEmpty());
            }
        }
    }
}
