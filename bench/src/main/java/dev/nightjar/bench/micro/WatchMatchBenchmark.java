/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.micro;

import static com.google.common.base.Verify.verify;

import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.range.KeyRangeSet;
import dev.nightjar.watch.match.RangeIndex;
import dev.nightjar.watch.match.WatchedRange;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.Warmup;

/**
 * Finds the watchers of a changed key in a {@link RangeIndex}, as a watch shard does for every change. Each watcher has
 * a range of its own, because watchers of equal ranges share one index entry. No event is built or sent.
 */
@State(Scope.Thread)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.NANOSECONDS)
@Warmup(iterations = 3, time = 1)
@Measurement(iterations = 5, time = 1)
@Fork(2)
public class WatchMatchBenchmark {
    @Param({"10", "1000", "100000", "1000000"})
    public int watchers;

    /** Open-ended ranges are left out, because they cannot be disjoint. */
    @Param({"SINGLE", "PREFIX", "INTERVAL"})
    public KeyRange.Kind kind;

    /** The seed is a multiplier in the hash function, so it must be a random 64-bit number, as it is in the server. */
    private final RangeIndex<Watcher> index = new RangeIndex<>(new Random(1).nextLong());

    private final Consumer<WatchedRange<Watcher>> visitor = this::visit;
    private Cycle<byte[]> watchedKeys;
    private Cycle<byte[]> unwatchedKeys;
    private int matched;

    private static final class Watcher extends WatchedRange.Member<Watcher> {
        Watcher(KeyRange range) {
            super(KeyRangeSet.of(range));
        }
    }

    /** Watches the even namespaces, so that the unwatched keys are spread between the watched ones. */
    @Setup
    public void addWatchers() {
        Keys.shuffled(watchers, 1).forEach(i -> index.add(new Watcher(rangeIn(2 * i))));
        watchedKeys = new Cycle<>(Keys.shuffled(watchers, 2).mapToObj(i -> Keys.key(2 * i, 0)));
        unwatchedKeys = new Cycle<>(Keys.shuffled(watchers, 3).mapToObj(i -> Keys.key(2 * i + 1, 0)));

        for (int i = 0; i < watchers; i++) {
            verify(hit() == 1, "a watched key does not match exactly one watcher");
            verify(miss() == 0, "an unwatched key matches a watcher");
        }
    }

    private KeyRange rangeIn(int namespace) {
        KeyRange range = switch (kind) {
            case SINGLE -> KeyRange.of(Keys.key(namespace, 0), new byte[0]);
            case PREFIX -> KeyRange.of(Keys.prefix(namespace), Keys.prefixEnd(namespace));
            case INTERVAL -> KeyRange.of(Keys.key(namespace, 0), Keys.key(namespace, 50));
            case OPEN -> throw new IllegalArgumentException("kind must be SINGLE, PREFIX or INTERVAL");
        };
        verify(Objects.requireNonNull(range).kind() == kind, "the range is not of kind %s", kind);
        return range;
    }

    /** Matches a key that has one watcher. */
    @Benchmark
    public int hit() {
        return countWatchers(watchedKeys.next());
    }

    /** Matches a key that has no watcher. */
    @Benchmark
    public int miss() {
        return countWatchers(unwatchedKeys.next());
    }

    private int countWatchers(byte[] key) {
        matched = 0;
        index.match(key, visitor);
        return matched;
    }

    private void visit(WatchedRange<Watcher> range) {
        for (Watcher watcher = range.first(); watcher != null; watcher = watcher.next()) {
            matched++;
        }
    }
}
