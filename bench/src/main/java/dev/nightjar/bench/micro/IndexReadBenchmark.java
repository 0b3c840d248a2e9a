/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.micro;

import static com.google.common.base.Verify.verify;

import dev.nightjar.mvcc.index.ChangeWord;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.index.KeyScan;
import java.util.concurrent.TimeUnit;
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

/** Reads random keys and ranges of a {@link KeyIndex} under its uncontended lock. No record is read. */
@State(Scope.Thread)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.NANOSECONDS)
@Warmup(iterations = 3, time = 1)
@Measurement(iterations = 5, time = 1)
@Fork(2)
public class IndexReadBenchmark {
    private static final long REVISION = 2;

    /** The number of keys in the index; a multiple of 100. */
    @Param({"10000", "100000", "1000000"})
    public int keys;

    private final KeyIndex index = new KeyIndex();
    private final byte[] firstKey = Keys.key(0);
    private Cycle<byte[]> probes;
    private Cycle<Bounds> namespaces;

    private record Bounds(byte[] from, byte[] end) {}

    @Setup
    public void load() {
        Keys.shuffled(keys, 1).forEach(i -> index.put(Keys.key(i), ChangeWord.put(REVISION, false), addressOf(i)));
        probes = new Cycle<>(Keys.shuffled(keys, 2).mapToObj(Keys::key));
        namespaces = new Cycle<>(Keys.shuffled(keys / Keys.PODS_PER_NAMESPACE, 3)
                .mapToObj(namespace -> new Bounds(Keys.prefix(namespace), Keys.prefixEnd(namespace))));

        Keys.shuffled(keys, 2).forEach(i -> verify(get() == addressOf(i), "wrong address of key %s", i));
        Keys.shuffled(keys, 2).forEach(i -> verify(count() == i, "wrong count below key %s", i));
        verify(range().size() == Keys.PODS_PER_NAMESPACE, "a range misses keys");
    }

    private static long addressOf(int position) {
        return position + 1L;
    }

    @TearDown
    public void close() {
        index.close();
    }

    /** Finds the record address of a key. */
    @Benchmark
    public long get() {
        long stamp = index.lock().readLock();
        try {
            return index.find(probes.next(), REVISION);
        } finally {
            index.lock().unlockRead(stamp);
        }
    }

    /** Counts the keys below a key: half of the index, on average. */
    @Benchmark
    public int count() {
        long stamp = index.lock().readLock();
        try {
            return index.count(firstKey, probes.next());
        } finally {
            index.lock().unlockRead(stamp);
        }
    }

    /** Collects the record addresses of the 100 keys with a prefix. */
    @Benchmark
    public KeyScan range() {
        Bounds bounds = namespaces.next();
        KeyScan scan = new KeyScan(index, bounds.from(), bounds.end(), REVISION, Long.MAX_VALUE);
        while (!scan.isDone()) {
            scan.lockAndReadChunk();
        }
        return scan;
    }
}
