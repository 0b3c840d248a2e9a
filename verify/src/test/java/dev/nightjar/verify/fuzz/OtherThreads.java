/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fuzz;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.sun.management.ThreadMXBean;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/** Observes all threads of this process except the caller. Linux only. */
final class OtherThreads {
    private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    private static final long POLL_NANOS = 50_000;

    private OtherThreads() {}

    static long allocatedHeapBytes() {
        return THREADS.getTotalThreadAllocatedBytes() - THREADS.getCurrentThreadAllocatedBytes();
    }

    /** CPU time of the live Java threads; the compiler and the garbage collector are not among them. */
    static long cpuNanos() {
        long self = Thread.currentThread().threadId();
        long[] others =
                Arrays.stream(THREADS.getAllThreadIds()).filter(id -> id != self).toArray();
        return Arrays.stream(THREADS.getThreadCpuTime(others))
                .filter(nanos -> nanos > 0)
                .sum();
    }

    /**
     * Waits until all threads sleep at the same time. A malformed request may never get a response, so this is the only
     * sign that the server is done with it. The kernel is asked, because {@link Thread#getState} shows an idle event
     * loop as runnable, and a thread that waits for a CPU after a wake-up as waiting.
     */
    static void awaitIdle() throws IOException {
        long before;
        do {
            LockSupport.parkNanos(POLL_NANOS);
            before = cpuNanos();
        } while (anyRunnable() || cpuNanos() != before);
    }

    private static boolean anyRunnable() throws IOException {
        Path self = Files.readSymbolicLink(Path.of("/proc/thread-self")).getFileName();
        try (Stream<Path> tasks = Files.list(Path.of("/proc/self/task"))) {
            return tasks.filter(task -> !task.endsWith(self)).anyMatch(OtherThreads::isRunnable);
        }
    }

    private static boolean isRunnable(Path task) {
        String stat;
        try {
            stat = Files.readString(task.resolve("stat"), ISO_8859_1);
        } catch (IOException e) {
            return true; // the thread is exiting, and the next pass will not list it
        }
        char state = stat.charAt(stat.lastIndexOf(')') + 2);
        return (state == 'R' || state == 'D') && !stat.contains("CompilerThre");
    }
}
