/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.micro;

import static com.google.common.base.Preconditions.checkArgument;
import static com.google.common.base.Verify.verify;

import dev.nightjar.mvcc.index.ChangeWord;
import dev.nightjar.mvcc.index.KeyIndex;
import java.util.concurrent.TimeUnit;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Level;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OperationsPerInvocation;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;
import org.openjdk.jmh.annotations.Warmup;

/**
 * Puts random keys into a {@link KeyIndex} under its uncontended lock. Every put grows the index, so an iteration is a
 * fixed number of puts into a newly loaded index instead of a fixed time. The score is per put.
 */
@State(Scope.Thread)
@BenchmarkMode(Mode.SingleShotTime)
@OperationsPerInvocation(IndexWriteBenchmark.PUTS)
@OutputTimeUnit(TimeUnit.NANOSECONDS)
@Warmup(iterations = 20)
@Measurement(iterations = 20)
@Fork(2)
public class IndexWriteBenchmark {
    static final int PUTS = 10_000;

    /** The number of keys in the index before the puts; at least {@value #PUTS}. */
    @Param({"10000", "100000", "1000000"})
    public int keys;

    /** Whether the puts replace existing keys or insert new keys between them. */
    @Param({"true", "false"})
    public boolean overwrite;

    private byte[][] initialKeys;
    private byte[][] writtenKeys;
    private KeyIndex index;
    private long revision;

    @Setup
    public void createKeys() {
        checkArgument(keys >= PUTS, "keys must be at least %s", PUTS);
        initialKeys = Keys.shuffled(keys, 1).mapToObj(i -> Keys.key(2 * i)).toArray(byte[][]::new);
        writtenKeys = Keys.shuffled(keys, 2)
                .limit(PUTS)
                .mapToObj(i -> Keys.key(overwrite ? 2 * i : 2 * i + 1))
                .toArray(byte[][]::new);
    }

    @Setup(Level.Iteration)
    public void load() {
        index = new KeyIndex();
        revision = 1;
        putAll(initialKeys);
    }

    @TearDown(Level.Iteration)
    public void verifyAndClose() {
        verify(index.count() == (overwrite ? keys : keys + PUTS), "wrong number of keys: %s", index.count());
        verify(index.version() == (overwrite ? 2 : 1), "wrong version of the last put: %s", index.version());
        index.close();
    }

    @Benchmark
    public void put() {
        putAll(writtenKeys);
    }

    private void putAll(byte[][] batch) {
        for (byte[] key : batch) {
            revision++;
            long stamp = index.lock().writeLock();
            try {
                index.put(key, ChangeWord.put(revision, false), /* address= */ revision);
            } finally {
                index.lock().unlockWrite(stamp);
            }
        }
    }
}
