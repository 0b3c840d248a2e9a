/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static dev.nightjar.mvcc.StoreTestUtil.options;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.mvcc.storage.StoreFailedException;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs random writes, maintenance and checkpoints on a disk that can fail at any operation. The store must recover to
 * the state after some batch, lose no durable batch, and match the model.
 */
@AlsoWithWindowsRules
class StoreFaultTest {

    private static final int ROUNDS = Integer.getInteger("nightjar.rounds", 60);
    private static final int RESTARTS = 5;
    private static final int STEPS = 60;

    private final long seed = Long.getLong("nightjar.seed", 1);
    private final Map<Fault, Integer> seen = new HashMap<>();
    private int snapshots;
    private int merges;

    private enum Fault {
        CLEAN_CLOSE,
        KILL,
        POWER_LOSS,
        FULL_DISK,
        FAILING_SYNC,
        DEAD_DISK_THEN_KILL,
        DEAD_DISK_THEN_POWER_LOSS,
        RESTORE
    }

    @Test
    @Tag("full")
    void store_survives_every_fault_at_any_step() throws IOException {
        for (int round = 0; round < ROUNDS; round++) {
            long roundSeed = seed + round;
            try {
                new Round(new Random(roundSeed)).run();
            } catch (IOException | RuntimeException | AssertionError e) {
                throw new AssertionError("replay with -Dnightjar.seed=" + roundSeed, e);
            }
        }
        assertThat(seen).containsOnlyKeys(Fault.values());
        assertThat(snapshots).isGreaterThan(ROUNDS / 2);
        assertThat(merges).isGreaterThan(ROUNDS / 2);
    }

    /** One disk, on which the store is restarted several times. */
    private final class Round {
        private final Random random;
        private final Batches batches;
        private FaultyFileSystem disk = new FaultyFileSystem();
        private Batches.State state = new Batches.State();
        private long durable;
        private boolean snapshotting;
        private int checkpoints;
        /** The completed checkpoints and the number of batches in each. */
        private final Map<Path, Integer> complete = new TreeMap<>();

        Round(Random random) {
            this.random = random;
            this.batches = new Batches(random);
        }

        void run() throws IOException {
            if (random.nextBoolean()) {
                disk.writeShort(new Random(random.nextLong()));
            }
            for (int restart = 0; restart < RESTARTS; restart++) {
                MvccStore store = MvccStore.open(SegmentLog.open(options(disk, "/store")));
                store.state().rows.setRewriteThresholds(500, 100);
                snapshotting = false;
                check(store);
                runUntilFault(store);
            }
            try (MvccStore store = MvccStore.open(SegmentLog.open(options(disk, "/store")))) {
                check(store);
            }
        }

        private void runUntilFault(MvccStore store) throws IOException {
            List<Fault> faults = List.of(Fault.values());
            Fault fault = faults.get(random.nextInt(faults.size()));
            seen.merge(fault, 1, Integer::sum);
            int steps = random.nextInt(STEPS);
            int faultAt = random.nextInt(steps + 1);
            try {
                for (int i = 0; i < steps; i++) {
                    if (i == faultAt) {
                        inject(fault);
                    }
                    step(store);
                    ExpectedStore.checkUsage(store);
                }
            } catch (StoreFailedException e) {
                assertThat(fault)
                        .isIn(
                                Fault.FULL_DISK,
                                Fault.FAILING_SYNC,
                                Fault.DEAD_DISK_THEN_KILL,
                                Fault.DEAD_DISK_THEN_POWER_LOSS);
            }
            end(fault, store);
        }

        private void inject(Fault fault) {
            switch (fault) {
                case FULL_DISK -> disk.setFreeBytes(random.nextInt(6000));
                case FAILING_SYNC -> disk.failSyncs(1);
                case DEAD_DISK_THEN_KILL, DEAD_DISK_THEN_POWER_LOSS -> disk.stopAfter(random.nextInt(100));
                case CLEAN_CLOSE, KILL, POWER_LOSS, RESTORE -> {}
            }
        }

        private void end(Fault fault, MvccStore store) throws IOException {
            switch (fault) {
                case CLEAN_CLOSE -> {
                    store.close();
                    durable = batches.size();
                }
                case RESTORE -> {
                    store.close();
                    durable = batches.size();
                    if (!complete.isEmpty()) {
                        Path checkpoint = List.copyOf(complete.keySet()).get(random.nextInt(complete.size()));
                        SegmentLog.restore(options(disk, "/store"), checkpoint);
                        durable = 0;
                    }
                }
                case KILL, FULL_DISK, DEAD_DISK_THEN_KILL -> disk = disk.copy();
                case POWER_LOSS, FAILING_SYNC, DEAD_DISK_THEN_POWER_LOSS -> {
                    disk = disk.crash(random);
                }
            }
        }

        private void step(MvccStore store) throws IOException {
            switch (random.nextInt(8)) {
                case 0, 1, 2 -> {
                    batches.next(state);
                    batches.apply(store, batches.size());
                }
                case 3 -> store.compaction().compactIndexStep(Long.MAX_VALUE);
                case 4 -> merge(store);
                case 5 -> snapshot(store);
                case 6 -> {
                    if (random.nextInt(3) == 0) {
                        sync(store);
                    }
                }
                default -> {
                    if (random.nextInt(6) == 0) {
                        checkpoint(store);
                    }
                }
            }
        }

        private void sync(MvccStore store) {
            try {
                durable = store.sync();
            } catch (IOException e) {
                throw new StoreFailedException("sync", e);
            }
        }

        /** A maintenance step may fail with an I/O error and be retried. */
        private void merge(MvccStore store) {
            try {
                merges += store.compaction().mergeStep(false) ? 1 : 0;
            } catch (IOException e) {
                assertThat(e).hasMessageMatching(".*(No space left on device|Input/output error).*");
            }
        }

        private void snapshot(MvccStore store) {
            try {
                boolean before = snapshotting;
                snapshotting = store.compaction().indexSnapshotStep();
                snapshots += before && !snapshotting ? 1 : 0;
            } catch (IOException e) {
                snapshotting = false;
                assertThat(e).hasMessageMatching(".*(No space left on device|Input/output error).*");
            }
        }

        private void checkpoint(MvccStore store) {
            Path target = Path.of("/checkpoint" + checkpoints++);
            store.rollSegment();
            try {
                disk.createDirectoriesDurably(target);
                store.checkpoint(target);
                complete.put(target, batches.size());
            } catch (IOException e) {
                assertThat(e)
                        .hasMessageMatching(".*(No space left on device|not enough free space|Input/output error).*");
            }
        }

        // ---- assertions

        private void check(MvccStore store) throws IOException {
            assertThat(store.appliedIndex()).isBetween(durable, (long) batches.size());
            batches.truncate((int) store.appliedIndex());
            // Lost batches are not replayed, so checkpoints that contain them belong to a diverged history.
            complete.values().removeIf(size -> size > batches.size());
            state = batches.state(batches.size());
            new ExpectedStore(batches, batches.size(), random).check(store);
        }
    }
}
