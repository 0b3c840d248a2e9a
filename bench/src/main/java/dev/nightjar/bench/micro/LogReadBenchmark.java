/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.micro;

import dev.nightjar.consensus.log.LogRecord;
import java.io.IOException;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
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
import org.openjdk.jmh.annotations.TearDown;
import org.openjdk.jmh.annotations.Warmup;

/** Reads 256-byte entries of the Raft log from the page cache, including the verification of their checksums. */
@State(Scope.Thread)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.NANOSECONDS)
@Warmup(iterations = 3, time = 1)
@Measurement(iterations = 5, time = 1)
@Fork(2)
public class LogReadBenchmark {
    /** The default makes the log much larger than its read-ahead cache. */
    @Param("200000")
    public int entries;

    /** Whether entries are read in log order, as at startup and for a lagging follower, or at random. */
    @Param({"true", "false"})
    public boolean sequential;

    private TemporaryLog fixture;
    private Cycle<Long> indexes;

    @Setup
    public void fill() throws IOException {
        fixture = new TemporaryLog(false);
        for (int i = 0; i < entries; i++) {
            fixture.append(1);
        }
        int[] order = (sequential ? IntStream.range(0, entries) : Keys.shuffled(entries, 1)).toArray();
        indexes = new Cycle<>(Arrays.stream(order).mapToObj(i -> i + 1L));
        for (int i : order) {
            fixture.verifyEntry(read(), i + 1L);
        }
    }

    @TearDown
    public void close() throws IOException {
        fixture.close();
    }

    @Benchmark
    public @Nullable LogRecord read() throws IOException {
        return fixture.log().read(indexes.next());
    }
}
