/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.nightjar.core.watch.model.EventBatch;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Can {@link WatchModelTest} fail? Faults that watch engines have had are planted around this one, and each has to be
 * found as what it is; the same run without the fault is faultless.
 */
class PlantedFaultTest {
    private static final Logger LOG = LoggerFactory.getLogger(PlantedFaultTest.class);
    private static final int MOST_SEEDS = 1000;

    /** Says that it always takes events, and drops those for which there is no room. */
    private static final class DroppingSink extends CheckedSink {
        private boolean inParts;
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
            drops = inParts ? drops : !super.isWritable();
            inParts = fragment;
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

    /** Once a stream was full, its next watch that goes on gets its last response again. */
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

    /** Makes two responses of one where a revision has more than one change. */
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

    /** Tells what is published instead of what was delivered. */
    private static final class HastySink extends CheckedSink {
        private final MemoryStore store;

        HastySink(MemoryStore store) {
            super(store);
            this.store = store;
        }

        @Override
        public void progress(long watchId, long revision) {
            super.progress(watchId, store.publishedRevision());
        }
    }

    /** Takes a deletion at the compacted revision for garbage. */
    private static final class GreedyStore extends MemoryStore {
        @Override
        public long scan(long fromRevision, long toRevision, Visitor visitor) {
            return super.scan(
                    fromRevision,
                    toRevision,
                    change -> (change.delete() && change.revision() == compactedRevision()) || visitor.visit(change));
        }
    }

    @Test
    void events_skipped_for_a_full_stream_are_found() {
        assertFound("is owed (PUT|DELETE)", new ModelRun.Parts(MemoryStore::new, DroppingSink::new));
    }

    @Test
    void events_that_come_again_after_a_stream_was_full_are_found() {
        assertFound("does not get the same again", new ModelRun.Parts(MemoryStore::new, RepeatingSink::new));
    }

    @Test
    void a_revision_in_two_responses_is_found() {
        assertFound("revision \\d+ of .* is split", new ModelRun.Parts(MemoryStore::new, SplittingSink::new));
    }

    @Test
    void progress_that_is_told_too_early_is_found() {
        assertFound(
                "progress \\d+, but .* is owed|is really overtaken",
                new ModelRun.Parts(MemoryStore::new, HastySink::new));
    }

    @Test
    void a_lost_deletion_at_the_compacted_revision_is_found() {
        assertFound("(is owed|is split before) DELETE", new ModelRun.Parts(GreedyStore::new, CheckedSink::new));
    }

    private static void assertFound(String complaint, ModelRun.Parts faulty) {
        for (int seed = 0; seed < MOST_SEEDS; seed++) {
            ModelRun run = new ModelRun(seed, faulty);
            AssertionError found = catchThrowableOfType(AssertionError.class, run::run);
            if (found != null) {
                LOG.info("found by {} seeds: {}", seed + 1, found.getMessage());
                assertThat(found).message().containsPattern(complaint);
                assertThat(new ModelRun(seed, ModelRun.Parts.SOUND).run().events())
                        .isPositive();
                return;
            }
        }
        throw new AssertionError("not found by " + MOST_SEEDS + " seeds: " + complaint);
    }
}
