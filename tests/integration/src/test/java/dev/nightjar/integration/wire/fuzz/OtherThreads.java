/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.sun.management.ThreadMXBean;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/** Measures all threads of this process except the caller, which must always be the same thread. Linux only. */
final class OtherThreads {
    private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    private static final long MIN_POLL_NANOS = 50_000;
    private static final long MAX_POLL_NANOS = 2_000_000;

    /** Covers the ID, name and state at the start of a thread's stat file. */
    private static final int STAT_BYTES = 40;

    private static final List<FileChannel> STAT_FILES = new ArrayList<>();
    private static long startedThreads;

    private OtherThreads() {}

    static long allocatedHeapBytes() {
        return THREADS.getTotalThreadAllocatedBytes() - THREADS.getCurrentThreadAllocatedBytes();
    }

    /** Returns the CPU time of the live Java threads, which excludes the JIT compiler and the garbage collector. */
    static long cpuNanos() {
        long self = Thread.currentThread().threadId();
        long[] others = Arrays.stream(THREADS.getAllThreadIds())
                .filter(id -> id != self)
                .toArray();
        return Arrays.stream(THREADS.getThreadCpuTime(others))
                .filter(nanos -> nanos > 0)
                .sum();
    }

    /**
     * Waits until all threads are asleep at the same time. A malformed request may never get a response, so this is the
     * only indication that the server has processed it. Thread states are read from procfs, because
     * {@link Thread#getState} reports an idle event loop as runnable, and a woken thread that is not yet scheduled as
     * waiting.
     *
     * <p>Returns too early for about one request in a hundred: a thread also appears asleep while it waits for a lock
     * inside the JVM or for the kernel. No assertion may rely on a single call.
     */
    static void awaitIdle() throws IOException {
        long nanos = cpuNanos();
        long before;
        do {
            before = nanos;
            for (FileChannel stat : statFiles()) {
                for (long delay = MIN_POLL_NANOS; isRunnable(stat); delay = Math.min(2 * delay, MAX_POLL_NANOS)) {
                    LockSupport.parkNanos(delay);
                }
            }
            nanos = cpuNanos();
        } while (nanos != before);
    }

    /**
     * Returns the threads' stat files. They are cached, because opening them for each poll would cost more than most
     * inputs.
     */
    private static List<FileChannel> statFiles() throws IOException {
        long started = THREADS.getTotalStartedThreadCount();
        if (started != startedThreads) {
            startedThreads = started;
            for (FileChannel stat : STAT_FILES) {
                stat.close();
            }
            STAT_FILES.clear();
            Path self = Files.readSymbolicLink(Path.of("/proc/thread-self")).getFileName();
            try (Stream<Path> tasks = Files.list(Path.of("/proc/self/task"))) {
                tasks.filter(task -> !task.endsWith(self)).forEach(OtherThreads::openStatFile);
            }
        }
        return STAT_FILES;
    }

    private static void openStatFile(Path task) {
        try {
            if (!Files.readString(task.resolve("comm"), ISO_8859_1).contains("Compiler")) {
                STAT_FILES.add(FileChannel.open(task.resolve("stat")));
            }
        } catch (IOException e) {
            startedThreads = 0; // the thread has exited; force a rescan
        }
    }

    private static boolean isRunnable(FileChannel stat) {
        ByteBuffer start = ByteBuffer.allocate(STAT_BYTES);
        try {
            stat.read(start, 0);
        } catch (IOException e) {
            startedThreads = 0; // the thread has exited; force a rescan
            return false;
        }
        String text = new String(start.array(), ISO_8859_1);
        char state = text.charAt(text.lastIndexOf(')') + 2);
        return state == 'R' || state == 'D';
    }
}
