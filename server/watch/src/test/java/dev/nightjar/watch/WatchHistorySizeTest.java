/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.watch.source.EventHistory;
import org.junit.jupiter.api.Test;

/** The in-memory history grows beyond its trimmed size only while a watcher needs it. */
class WatchHistorySizeTest {
    /** More changes than this cannot fit in a trimmed history. */
    private static final int TRIMMED_CHANGES = (int) (EventHistory.TRIMMED_BYTES / Change.OVERHEAD_BYTES);

    private static final int PUTS = 2 * TRIMMED_CHANGES;

    private final WatchScript script = new WatchScript();

    @Test
    void history_is_trimmed_without_watchers() {
        script.puts(PUTS, _ -> "k");

        assertTrimmed();
    }

    @Test
    void history_is_trimmed_behind_synced_watchers() {
        watch();

        putAndDispatch();

        assertTrimmed();
        assertThat(script.store().scans()).isZero();
    }

    @Test
    void history_is_kept_until_it_has_been_dispatched() {
        watch();

        script.puts(PUTS, _ -> "k");

        assertThat(revisionsInMemory()).isEqualTo(PUTS);
    }

    @Test
    void history_is_kept_for_a_victim_until_it_has_caught_up() {
        watch();
        script.check("> s allow 0\n");
        putAndDispatch();
        assertThat(revisionsInMemory()).isEqualTo(PUTS);

        script.check("> hold\n> s allow all\n");
        script.run();
        script.puts(1, _ -> "k");

        assertTrimmed();
        assertThat(script.store().scans()).isZero();
    }

    private void watch() {
        script.check("""
                > s create k
                s 0 created @1
                """);
    }

    private void putAndDispatch() {
        for (int i = 0; i < PUTS; i++) {
            script.puts(1, _ -> "k");
            script.run();
        }
    }

    private void assertTrimmed() {
        assertThat(revisionsInMemory()).isBetween(TRIMMED_CHANGES / 4L, (long) TRIMMED_CHANGES);
    }

    private long revisionsInMemory() {
        return script.store().publishedRevision() + 1 - script.history().oldestRevision();
    }
}
