/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import dev.nightjar.wire.EventLoops;
import io.netty.buffer.ByteBufAllocator;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.slf4j.LoggerFactory;

/** A decoder with a planted fault that its seed does not trigger. Like the real decoders, it runs on another thread. */
final class PlantedTarget implements FuzzTarget {
    private static final int LARGE_BYTES = 16 << 20;
    private static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(600);

    enum Fault {
        HEAP,
        DIRECT_MEMORY,
        CPU,
        EXCEPTION
    }

    private final Fault fault;
    private final ExecutorService decoder = Executors.newSingleThreadExecutor();

    PlantedTarget(Fault fault) {
        this.fault = fault;
    }

    @Override
    public List<byte[]> seeds() {
        return List.of(new byte[] {1});
    }

    @Override
    public void checkValidRequest() {}

    @Override
    public void prepare(boolean reset) {
        ErrorRecorder.clear();
    }

    @Override
    public Traffic run(byte[] input) throws IOException {
        decoder.execute(() -> decode(input));
        OtherThreads.awaitIdle();
        ErrorRecorder.failOn(_ -> true);
        return new Traffic(input.length, 1);
    }

    private void decode(byte[] input) {
        if (input.length == 0 || input[0] >= 0) {
            return;
        }
        switch (fault) {
            case HEAP -> ByteBufAllocator.DEFAULT.heapBuffer(LARGE_BYTES).release();
            case DIRECT_MEMORY ->
                ByteBufAllocator.DEFAULT.directBuffer(LARGE_BYTES).release();
            case CPU -> {
                var threads = ManagementFactory.getThreadMXBean();
                long end = threads.getCurrentThreadCpuTime() + SLOW_NANOS;
                while (threads.getCurrentThreadCpuTime() < end) {
                    Thread.onSpinWait();
                }
            }
            case EXCEPTION ->
                LoggerFactory.getLogger(EventLoops.class).debug("connection broke", new IndexOutOfBoundsException());
        }
    }

    @Override
    public void close() {
        decoder.close();
    }
}
