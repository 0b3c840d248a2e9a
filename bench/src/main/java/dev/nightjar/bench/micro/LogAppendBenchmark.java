/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.micro;

import dev.nightjar.consensus.log.RaftLog;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Level;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;
import org.openjdk.jmh.annotations.Warmup;

/** Appends groups of 256-byte entries to the Raft log. The score is per group and includes segment rolls. */
@State(Scope.Thread)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.MICROSECONDS)
@Warmup(iterations = 3, time = 1)
@Measurement(iterations = 5, time = 1)
@Fork(2)
public class LogAppendBenchmark {
    @Param({"true", "false"})
    public boolean fsync;

    @Param({"1", "64"})
    public int entriesPerGroup;

    private TemporaryLog fixture;

    @Setup
    public void open() throws IOException {
        fixture = new TemporaryLog(fsync);
    }

    /** Bounds the disk space. As in a server after a snapshot, old segments are deleted while appends continue. */
    @TearDown(Level.Iteration)
    public void verifyAndTruncate() throws IOException {
        RaftLog log = fixture.log();
        fixture.verifyEntry(log.read(log.lastIndex()), log.lastIndex());
        log.truncatePrefix(log.lastIndex());
    }

    @TearDown
    public void close() throws IOException {
        fixture.close();
    }

    @Benchmark
    public void append() throws IOException {
        fixture.append(entriesPerGroup);
    }
}
