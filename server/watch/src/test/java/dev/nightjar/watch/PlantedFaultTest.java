/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.nightjar.watch.model.EventBatch;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Shows that {@link WatchModelTest} can fail: injects typical watch bugs and expects the checker to name each one. */
class PlantedFaultTest {
    private static final Logger LOG = LoggerFactory.getLogger(PlantedFaultTest.class);
    private static final int MAX_SEEDS = 1000;

    /** Claims to be always writable and drops the events that do not fit. */
    private static final class DroppingSink extends CheckedSink {
        private boolean inFragments;
        private boolean drops;

        DroppingSink(MemoryStore store) {
            super(store);
        }

        @Override
        public boolean isWritable() {
            return true;
        }

        @Override
        public void events(long watchId, long headerRevision, EventBatch batch, boolean fragment) {
            drops = inFragments ? drops : !super.isWritable();
            inFragments = fragment;
            if (!drops) {
                super.events(watchId, headerRevision, batch, fragment);
            }
        }

        @Override
        public void progress(long watchId, long revision) {
            if (super.isWritable()) {
                super.progress(watchId, revision);
            }
        }
    }

    /** Repeats a watcher's last response after backpressure. */
    private static final class RepeatingSink extends CheckedSink {
        private @Nullable CheckedWatch lastWatch;
        private @Nullable EventBatch last;
        private boolean wasFull;

        RepeatingSink(MemoryStore store) {
            super(store);
        }

        @Override
        public boolean isWritable() {
            boolean writable = super.isWritable();
            wasFull |= !writable;
            return writable;
        }

        @Override
        public void events(long watchId, long headerRevision, EventBatch batch, boolean fragment) {
            CheckedWatch watch = watches().get(watchId);
            if (wasFull && last != null && watch == lastWatch) {
                super.events(watchId, headerRevision, last, false);
            }
            super.events(watchId, headerRevision, batch, fragment);
            wasFull = false;
            last = fragment ? null : batch;
            lastWatch = watch;
        }
    }

    /** Splits a revision across two responses. */
    private static final class SplittingSink extends CheckedSink {
        SplittingSink(MemoryStore store) {
            super(store);
        }

        @Override
        public void events(long watchId, long headerRevision, EventBatch batch, boolean fragment) {
            int size = batch.size();
            if (!fragment && size > 1 && batch.change(size - 2).revision() == batch.lastRevision()) {
                super.events(watchId, headerRevision, batch.slice(0, size - 1), false);
                super.events(watchId, headerRevision, batch.slice(size - 1, size), false);
            } else {
                super.events(watchId, headerRevision, batch, fragment);
            }
        }
    }

    /** Reports progress at the published revision instead of the delivered one. */
    private static final class PrematureProgressSink extends CheckedSink {
        private final MemoryStore store;

        PrematureProgressSink(MemoryStore store) {
            super(store);
            this.store = store;
        }

        @Override
        public void progress(long watchId, long revision) {
            super.progress(watchId, store.publishedRevision());
        }
    }

    /** Drops a delete at the compacted revision. */
    private static final class DeleteDroppingStore extends MemoryStore {
        @Override
        public long scan(long fromRevision, long toRevision, Visitor visitor) {
            return super.scan(
                    fromRevision,
                    toRevision,
                    change -> (change.isDelete() && change.revision() == compactedRevision()) || visitor.visit(change));
        }
    }

    @Test
    void detects_events_dropped_under_backpressure() {
        assertFound("is missing (PUT|DELETE)", new ModelRun.Collaborators(MemoryStore::new, DroppingSink::new));
    }

    @Test
    void detects_events_duplicated_after_backpressure() {
        assertFound("gets no duplicate", new ModelRun.Collaborators(MemoryStore::new, RepeatingSink::new));
    }

    @Test
    void detects_a_revision_split_across_responses() {
        assertFound("revision \\d+ of .* is split", new ModelRun.Collaborators(MemoryStore::new, SplittingSink::new));
    }

    @Test
    void detects_premature_progress() {
        assertFound(
                "progress \\d+, but .* is missing|is behind the compaction",
                new ModelRun.Collaborators(MemoryStore::new, PrematureProgressSink::new));
    }

    @Test
    @Tag("fuzz")
    void detects_a_lost_delete_at_the_compacted_revision() {
        assertFound(
                "(is missing|is split before) DELETE",
                new ModelRun.Collaborators(DeleteDroppingStore::new, CheckedSink::new));
    }

    private static void assertFound(String expectedMessage, ModelRun.Collaborators faulty) {
        for (int seed = 0; seed < MAX_SEEDS; seed++) {
            ModelRun run = new ModelRun(seed, faulty);
            AssertionError found = catchThrowableOfType(AssertionError.class, run::run);
            if (found != null) {
                LOG.info("found by {} seeds: {}", seed + 1, found.getMessage());
                assertThat(found).message().containsPattern(expectedMessage);
                assertThat(new ModelRun(seed, ModelRun.Collaborators.CORRECT)
                                .run()
                                .events())
                        .isPositive();
                return;
            }
        }
        throw new AssertionError("not found by " + MAX_SEEDS + " seeds: " + expectedMessage);
    }
}
