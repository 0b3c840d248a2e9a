/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static dev.nightjar.mvcc.StoreTestUtil.all;
import static dev.nightjar.mvcc.StoreTestUtil.options;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.mvcc.storage.StoreFailedException;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Installs a leader's snapshots on a follower whose disk can fail at any operation. The follower must end up in either
 * its old state or the snapshot's, and reads in progress must complete on the old state.
 */
@Tag("full")
@AlsoWithWindowsRules
class StoreInstallTest {

    private static final int ROUNDS = Integer.getInteger("nightjar.rounds", 20);
    private static final int SNAPSHOTS = 5;
    private static final int MAX_BATCHES = 30;

    private final long seed = Long.getLong("nightjar.seed", 1);
    private int installed;
    private int recoveredOld;
    private int recoveredNew;

    @Test
    void install_is_atomic() throws IOException {
        for (int round = 0; round < ROUNDS; round++) {
            long roundSeed = seed + round;
            try {
                new Round(new Random(roundSeed)).run();
            } catch (IOException | RuntimeException | AssertionError e) {
                throw new AssertionError("replay with -Dnightjar.rounds=1 -Dnightjar.seed=" + roundSeed, e);
            }
        }
        assertThat(installed).isGreaterThan(ROUNDS);
        assertThat(recoveredOld).as("crashes that left the old state").isGreaterThan(ROUNDS / 10);
        assertThat(recoveredNew).as("crashes that left the new state").isGreaterThan(ROUNDS / 10);
    }

    /** One disk that holds both stores. */
    private final class Round {
        private final Random random;
        private final Batches batches;
        private final Batches.State written = new Batches.State();
        private FaultyFileSystem disk = new FaultyFileSystem();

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
                    assertRejected(follower, last);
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
            store.state().rows.setRewriteThresholds(500, 100);
            return store;
        }

        private void check(MvccStore store, int applied) throws IOException {
            assertThat(store.appliedIndex()).isEqualTo(applied);
            new ExpectedStore(batches, applied, random).check(store);
        }

        /** Writes more batches to the leader and takes a snapshot. */
        private Path lead(Path snapshot) throws IOException {
            try (MvccStore leader = open("/leader")) {
                for (int i = random.nextInt(MAX_BATCHES); i >= 0; i--) {
                    batches.next(written);
                    batches.apply(leader, batches.size());
                    runMaintenance(leader);
                }
                disk.createDirectoriesDurably(snapshot);
                leader.rollSegment();
                leader.checkpoint(snapshot);
            }
            return snapshot;
        }

        /** Applies some of the leader's batches to the follower. */
        private void follow(MvccStore follower) throws IOException {
            int applied = (int) follower.appliedIndex();
            int end = applied + random.nextInt(batches.size() - applied + 1);
            while (applied < end) {
                batches.apply(follower, ++applied);
                runMaintenance(follower);
            }
            check(follower, applied);
        }

        private void runMaintenance(MvccStore store) throws IOException {
            switch (random.nextInt(6)) {
                case 0 -> store.compaction().compactIndexStep(Long.MAX_VALUE);
                case 1, 2 -> store.compaction().mergeStep(false);
                case 3 -> store.compaction().indexSnapshotStep();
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
                before.checkResult(follower.range(all().atRevision(at)), at);
                follower.publish();
                installed++;
                check(follower, batches.size());
                for (int i = 0; i < 20; i++) {
                    runMaintenance(follower);
                }
                before.checkResult(view.range(all().atRevision(at)), at);
                assertThat(view.blocksCompaction()).isTrue();
            }
            check(follower, batches.size());
        }

        private void assertRejected(MvccStore follower, Path older) throws IOException {
            int applied = (int) follower.appliedIndex();
            assertThatThrownBy(() -> follower.install(older))
                    .isInstanceOf(IOException.class)
                    .hasMessageContaining("is not newer than the store");
            check(follower, applied);
        }

        /** Injects a disk failure or power loss into an install, then reopens the follower. */
        private MvccStore crash(MvccStore follower, Path snapshot) throws IOException {
            long before = follower.appliedIndex();
            boolean completed = false;
            if (random.nextInt(4) == 0) {
                disk.failSyncs(1);
            } else {
                disk.stopAfter(random.nextInt(80));
            }
            try {
                follower.install(snapshot);
                completed = true;
            } catch (IOException | StoreFailedException e) {
                assertThat(e).hasMessageContaining("Input/output error");
            }
            disk = random.nextBoolean() ? disk.copy() : disk.crash(random);
            MvccStore recovered = open("/follower");
            int applied = (int) recovered.appliedIndex();
            if (applied == batches.size()) {
                recoveredNew++;
            } else {
                assertThat(completed).isFalse();
                assertThat(applied).isLessThanOrEqualTo((int) before);
                recoveredOld++;
            }
            check(recovered, applied);
            return recovered;
        }
    }
}
