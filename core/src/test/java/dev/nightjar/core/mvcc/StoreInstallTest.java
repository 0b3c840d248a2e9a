/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import static dev.nightjar.core.mvcc.StoreSteps.all;
import static dev.nightjar.core.mvcc.StoreSteps.options;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.core.storage.HostileFileSystem;
import dev.nightjar.core.storage.StoreFailedException;
import dev.nightjar.core.storage.log.SegmentLog;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A store that writes, and one that is behind and gets its snapshots, on a disk that may fail at any operation:
 * whatever happens, the second is as it was or as the snapshot, and who has begun to read ends with what there was.
 */
@Tag("full")
class StoreInstallTest {

    private static final int ROUNDS = Integer.getInteger("nightjar.rounds", 60);
    private static final int SNAPSHOTS = 5;
    private static final int MOST_BATCHES = 30;

    private final long seed = Long.getLong("nightjar.seed", System.nanoTime());
    private int installed;
    private int leftBefore;
    private int leftBehind;

    @Test
    void a_store_is_replaced_as_a_whole_or_not_at_all() throws IOException {
        for (int round = 0; round < ROUNDS; round++) {
            long roundSeed = seed + round;
            try {
                new Round(new Random(roundSeed)).run();
            } catch (IOException | RuntimeException | AssertionError e) {
                throw new AssertionError("replay with -Dnightjar.rounds=1 -Dnightjar.seed=" + roundSeed, e);
            }
        }
        assertThat(installed).isGreaterThan(ROUNDS);
        assertThat(leftBefore).as("crashes that left the old state").isGreaterThan(ROUNDS / 10);
        assertThat(leftBehind).as("crashes that left the new state").isGreaterThan(ROUNDS / 10);
    }

    /** One disk with both stores. */
    private final class Round {
        private final Random random;
        private final Batches batches;
        private final Batches.State written = new Batches.State();
        private HostileFileSystem disk = new HostileFileSystem();

        Round(Random random) {
            this.random = random;
            this.batches = new Batches(random);
        }

        void run() throws IOException {
            MvccStore follower = open("/follower");
            Path last = null;
            for (int i = 0; i < SNAPSHOTS; i++) {
                follow(follower);
                Path snapshot = lead(Path.of("/snapshot" + i));
                if (random.nextInt(3) == 0) {
                    follower = crash(follower, snapshot);
                }
                if (follower.appliedIndex() < batches.size()) {
                    install(follower, snapshot);
                }
                if (last != null) {
                    assertRefused(follower, last);
                }
                last = snapshot;
            }
            follow(follower);
            int applied = (int) follower.appliedIndex();
            follower.close();
            try (MvccStore again = open("/follower")) {
                check(again, applied);
            }
        }

        private MvccStore open(String directory) throws IOException {
            MvccStore store = MvccStore.open(SegmentLog.open(options(disk, directory)));
            store.state().rows().limits(500, 100);
            return store;
        }

        private void check(MvccStore store, int applied) throws IOException {
            assertThat(store.appliedIndex()).isEqualTo(applied);
            new ExpectedStore(batches, applied, random).check(store);
        }

        /** The first store goes on, and leaves a snapshot of where it has come to. */
        private Path lead(Path snapshot) throws IOException {
            try (MvccStore leader = open("/leader")) {
                for (int i = random.nextInt(MOST_BATCHES); i >= 0; i--) {
                    batches.next(written);
                    batches.apply(leader, batches.size());
                    upkeep(leader);
                }
                disk.createDirectories(snapshot);
                leader.cut();
                leader.checkpoint(snapshot);
            }
            return snapshot;
        }

        /** The second one is given some of what the first has. */
        private void follow(MvccStore follower) throws IOException {
            int applied = (int) follower.appliedIndex();
            int end = applied + random.nextInt(batches.size() - applied + 1);
            while (applied < end) {
                batches.apply(follower, ++applied);
                upkeep(follower);
            }
            check(follower, applied);
        }

        private void upkeep(MvccStore store) throws IOException {
            switch (random.nextInt(6)) {
                case 0 -> store.compaction().forgetStep(Long.MAX_VALUE);
                case 1, 2 -> store.compaction().packStep(false);
                case 3 -> store.compaction().imageStep();
                default -> {}
            }
        }

        private void install(MvccStore follower, Path snapshot) throws IOException {
            ExpectedStore before = new ExpectedStore(batches, (int) follower.appliedIndex(), random);
            long first = Math.max(before.model().compacted, 1);
            long at = first + random.nextInt((int) (before.model().revision - first) + 1);
            try (ReadView view = follower.view(at)) {
                follower.install(snapshot);
                assertThat(follower.publishedRevision()).isEqualTo(before.model().revision);
                before.checkAnswer(follower.range(all().atRevision(at)), at);
                follower.publish();
                installed++;
                check(follower, batches.size());
                for (int i = 0; i < 20; i++) {
                    upkeep(follower);
                }
                before.checkAnswer(view.range(all().atRevision(at)), at);
                assertThat(view.holdsCompaction()).isTrue();
            }
            check(follower, batches.size());
        }

        private void assertRefused(MvccStore follower, Path older) throws IOException {
            int applied = (int) follower.appliedIndex();
            assertThatThrownBy(() -> follower.install(older))
                    .isInstanceOf(IOException.class)
                    .hasMessageContaining("is not of a later state");
            check(follower, applied);
        }

        /** The disk fails while a snapshot is taken over, or the machine does; what is left is opened again. */
        private MvccStore crash(MvccStore follower, Path snapshot) throws IOException {
            long before = follower.appliedIndex();
            boolean whole = false;
            if (random.nextInt(4) == 0) {
                disk.failSyncs(1);
            } else {
                disk.stopAfter(random.nextInt(80));
            }
            try {
                follower.install(snapshot);
                whole = true;
            } catch (IOException | StoreFailedException e) {
                assertThat(e).hasMessageContaining("Input/output error");
            }
            disk = random.nextBoolean() ? disk.copy() : disk.crash(random);
            MvccStore left = open("/follower");
            int applied = (int) left.appliedIndex();
            if (applied == batches.size()) {
                leftBehind++;
            } else {
                assertThat(whole).isFalse();
                assertThat(applied).isLessThanOrEqualTo((int) before);
                leftBefore++;
            }
            check(left, applied);
            return left;
        }
    }
}
