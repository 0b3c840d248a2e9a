/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.backup.Progress.Position;
import org.junit.jupiter.api.Test;

class ProgressTest {
    @Test
    void restorable_revision_does_not_fall_while_deltas_catch_up_with_a_base() {
        Progress progress = new Progress(1);
        progress.advance(new Position(1, 10, 10, 10, 0));
        assertThat(progress.onListed(new Upload(1, 1, true, 30, 30, 30, 1, 0, 0), 10, 2))
                .isTrue();

        progress.advance(new Position(1, 20, 20, 20, 0));

        assertThat(progress.status(3).getRevision()).isEqualTo(30);
    }

    @Test
    void changes_that_another_thread_has_skipped_meanwhile_cause_no_lag() {
        Progress progress = new Progress(1);
        Position gap = new Position(1, 10, 10, 10, 0);
        progress.advance(gap);
        progress.skip(new Position(1, 30, 30, 30, 0), 2);

        progress.markPending(gap, 3);

        assertThat(progress.onListed(new Upload(1, 1, true, 30, 30, 30, 1, 0, 0), 30, 4))
                .isTrue();
        assertThat(progress.status(5).getLagMs()).isZero();
    }
}
