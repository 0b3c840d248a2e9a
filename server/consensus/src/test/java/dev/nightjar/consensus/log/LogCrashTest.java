/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.FaultyFileSystem;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Injects power loss at every step of random operation sequences. Completed operations must survive; the interrupted
 * one may be applied fully, partly or not at all.
 */
@AlsoWithWindowsRules
class LogCrashTest {
    private static final int HISTORIES = 15;
    private static final int OPERATIONS = 30;

    /** The expected log content. */
    private static final class Model {
        private final TreeMap<Long, Long> terms = new TreeMap<>();
        private long first = 1;
        private long term = 1;

        long last() {
            return terms.isEmpty() ? first - 1 : terms.lastKey();
        }
    }

    @Test
    @Tag("full")
    void acknowledged_operations_survive_power_loss_at_any_step() throws Exception {
        long seed = Long.getLong("nightjar.seed", 1);
        try {
            for (int i = 0; i < HISTORIES; i++) {
                crashAtEveryStep(seed + i);
            }
        } catch (AssertionError | IOException e) {
            throw new AssertionError("replay with -Dnightjar.seed=" + seed, e);
        }
    }

    private static void crashAtEveryStep(long seed) throws IOException {
        FaultyFileSystem faultFree = new FaultyFileSystem();
        run(faultFree, new Random(seed), new Model());
        int steps = faultFree.steps();
        assertThat(steps).isGreaterThan(OPERATIONS);
        for (int step = 0; step < steps; step++) {
            FaultyFileSystem files = new FaultyFileSystem();
            files.failAfter(step, FaultyFileSystem.Fault.CRASH);
            Model model = new Model();
            Operation inFlight = run(files, new Random(seed), model);
            FaultyFileSystem after = files.crash(new Random(seed * 31 + step));
            checkTwice(after, model, inFlight, seed * 17 + step);
        }
    }

    /** Injects a second power loss during recovery, then recovers again. */
    private static void checkTwice(FaultyFileSystem after, Model model, Operation inFlight, long seed)
            throws IOException {
        FaultyFileSystem again = after.copy();
        again.failAfter(Math.floorMod(seed, 4L), FaultyFileSystem.Fault.CRASH);
        try (RaftLog log = TestLogs.open(again)) {
            check(log, model, inFlight);
        } catch (IOException powerCut) {
            assertThat(powerCut).hasMessageContaining("power");
        }
        again = again.crash(new Random(seed));
        try (RaftLog log = TestLogs.open(again)) {
            check(log, model, inFlight);
            long next = log.lastIndex() + 1;
            log.append(TestLogs.group(next, 3, model.term + 1));
        }
    }

    private static void check(RaftLog log, Model model, Operation inFlight) throws IOException {
        List<Long> firsts = new ArrayList<>(List.of(model.first));
        long lowestLast = model.last();
        long highestLast = model.last();
        boolean canBeEmpty = false;
        switch (inFlight) {
            case Operation.None() -> {}
            case Operation.Append(int count) -> highestLast += count;
            case Operation.TruncateSuffix(long index) -> lowestLast = index;
            case Operation.TruncatePrefix(long index) -> {
                firsts.add(index);
                canBeEmpty = index > model.last() + 1;
            }
            case Operation.Reset(long index) -> {
                firsts.add(index);
                canBeEmpty = true;
            }
        }
        assertThat(log.firstIndex()).isIn(firsts);
        if (canBeEmpty && log.firstIndex() == firsts.getLast() && log.lastIndex() == log.firstIndex() - 1) {
            return;
        }
        assertThat(log.lastIndex()).isBetween(lowestLast, highestLast);
        for (long index = log.firstIndex(); index <= log.lastIndex(); index++) {
            LogRecord entry = log.read(index);
            assertThat(entry).isNotNull();
            if (entry != null) {
                assertThat(entry.term()).isEqualTo(model.terms.getOrDefault(index, model.term));
                assertThat(TestLogs.text(entry)).isEqualTo(TestLogs.payload(index, entry.term()));
            }
        }
    }

    /** Runs random operations and returns the one that power loss interrupted. */
    private static Operation run(FaultyFileSystem files, Random random, Model model) {
        Operation inFlight = new Operation.None();
        try (RaftLog log = TestLogs.open(files)) {
            for (int i = 0; i < OPERATIONS; i++) {
                inFlight = choose(random, model);
                apply(log, model, inFlight);
                inFlight = new Operation.None();
            }
        } catch (IOException powerCut) {
            assertThat(powerCut).hasMessageContaining("power");
        }
        return inFlight;
    }

    private static Operation choose(Random random, Model model) {
        int length = (int) (model.last() - model.first + 1);
        int choice = random.nextInt(20);
        if (choice == 0) {
            return new Operation.TruncateSuffix(model.first - 1 + random.nextInt(length + 1));
        } else if (choice == 1) {
            return new Operation.TruncatePrefix(model.first + random.nextInt(length + 4));
        } else if (choice == 2 && random.nextInt(3) == 0) {
            return new Operation.Reset(model.first + random.nextInt(length + 10));
        } else {
            return new Operation.Append(1 + random.nextInt(12));
        }
    }

    private static void apply(RaftLog log, Model model, Operation operation) throws IOException {
        switch (operation) {
            case Operation.None() -> {}
            case Operation.Append(int count) -> {
                long next = model.last() + 1;
                log.append(TestLogs.group(next, count, model.term));
                for (long index = next; index < next + count; index++) {
                    model.terms.put(index, model.term);
                }
            }
            case Operation.TruncateSuffix(long index) -> {
                log.truncateSuffix(index);
                model.terms.tailMap(index, false).clear();
                model.term++;
            }
            case Operation.TruncatePrefix(long index) -> {
                log.truncatePrefix(index);
                model.terms.headMap(index, false).clear();
                model.first = index;
            }
            case Operation.Reset(long index) -> {
                log.reset(index);
                model.terms.clear();
                model.first = index;
                model.term++;
            }
        }
    }

    private sealed interface Operation {
        record None() implements Operation {}

        record Append(int count) implements Operation {}

        record TruncateSuffix(long index) implements Operation {}

        record TruncatePrefix(long index) implements Operation {}

        record Reset(long index) implements Operation {}
    }
}
