/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks Linux to let the threads of this process take short turns. A put passes five of them, and where processors are
 * few each may else wait until another thread has used up its slice of some milliseconds: most often one of Java's
 * compilers, which therefore also get a smaller share. So may clients on the same machine. For one's own threads this
 * takes no permission. Before Linux 6.12 only the share has an effect, and where it is refused nothing is lost but
 * this. Threads that are started later are like those that start them.
 *
 * <p>A filter of system calls may also end a process that makes this one, and systemd's do so by default. So a service
 * of systemd that has a filter leaves its threads alone; {@code -Dnightjar.scheduler-slices=false} does so anywhere.
 *
 * <pre>
 *   struct sched_attr    0  size (4)    4  policy (4)    8  flags (8)    16  nice (4)    20  priority (4)
 *                       24  slice, ns (8)               32  of no meaning here (24)
 * </pre>
 */
final class SchedulerSlices {
    private static final Logger LOG = LoggerFactory.getLogger(SchedulerSlices.class);

    /** The shortest slice there is. */
    static final long SLICE_NANOS = 100_000;

    /** Two fifths of the share of others, as long as there are others. */
    static final int COMPILER_NICE = 4;

    /** How their names begin. */
    private static final List<String> COMPILERS = List.of("C1 Compiler", "C2 Compiler");

    /** Linux keeps no more of a name. Without a limit Java would take 8 KiB for each, as such files tell no size. */
    private static final int NAME_BYTES = 16;

    private static final int ATTR_BYTES = 56;
    private static final int NICE = 16;
    private static final int SLICE = 24;

    private final long getCall;
    private final long setCall;
    private final MethodHandle syscall;

    @SuppressWarnings("restricted") // calling the system is the purpose
    private SchedulerSlices(long getCall, long setCall) {
        this.getCall = getCall;
        this.setCall = setCall;
        Linker linker = Linker.nativeLinker();
        this.syscall = linker.downcallHandle(
                linker.defaultLookup().findOrThrow("syscall"),
                FunctionDescriptor.of(
                        ValueLayout.JAVA_LONG,
                        ValueLayout.JAVA_LONG,
                        ValueLayout.JAVA_LONG,
                        ValueLayout.ADDRESS,
                        ValueLayout.JAVA_LONG,
                        ValueLayout.JAVA_LONG),
                Linker.Option.firstVariadicArg(1));
    }

    /** Arranges the threads of this process if it may; after the server has started. */
    static void arrangeIfAllowed() {
        try {
            SchedulerSlices slices = isAllowed() ? ofSystem() : null;
            if (slices != null) {
                slices.arrange();
            }
        } catch (IOException | RuntimeException | LinkageError e) {
            LOG.debug("threads keep the scheduler's slices", e);
        }
    }

    private static boolean isAllowed() throws IOException {
        return !System.getProperty("nightjar.scheduler-slices", "true").equals("false")
                && System.getProperty("os.name").equals("Linux")
                && !mayBeKilled(Files.readString(Path.of("/proc/self/status")), System.getenv());
    }

    /** Whether a call that is not allowed may end the process. */
    static boolean mayBeKilled(String status, Map<String, String> environment) {
        return status.contains("\nSeccomp:\t2\n") && environment.containsKey("INVOCATION_ID");
    }

    /** How to ask this system; null if it is none of those that are known. Linux only. */
    static @Nullable SchedulerSlices ofSystem() {
        return switch (System.getProperty("os.arch")) {
            case "amd64" -> new SchedulerSlices(315, 314);
            case "aarch64" -> new SchedulerSlices(275, 274);
            default -> null;
        };
    }

    /** Arranges the threads that run now; any thread. */
    void arrange() throws IOException {
        int arranged = 0;
        int refused = 0;
        try (DirectoryStream<Path> threads = Files.newDirectoryStream(Path.of("/proc/self/task"));
                Arena arena = Arena.ofConfined()) {
            MemorySegment attr = arena.allocate(ATTR_BYTES, Long.BYTES);
            for (Path thread : threads) {
                String name = nameOf(thread);
                boolean compiler = COMPILERS.stream().anyMatch(name::startsWith);
                if (change(Long.parseLong(thread.getFileName().toString()), attr, compiler)) {
                    arranged++;
                } else {
                    refused++;
                }
            }
        }
        LOG.atDebug()
                .addKeyValue("threads", arranged)
                .addKeyValue("refused", refused)
                .log("set scheduler slices");
    }

    private static String nameOf(Path thread) {
        try (InputStream name = Files.newInputStream(thread.resolve("comm"))) {
            return new String(name.readNBytes(NAME_BYTES), StandardCharsets.UTF_8);
        } catch (IOException e) {
            return ""; // it has ended since it was listed
        }
    }

    /** What a thread has asked for; 0 if the system does not tell. */
    long sliceNanos(long thread) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment attr = arena.allocate(ATTR_BYTES, Long.BYTES);
            return call(getCall, thread, attr, ATTR_BYTES) == 0 ? attr.get(ValueLayout.JAVA_LONG, SLICE) : 0;
        }
    }

    private boolean change(long thread, MemorySegment attr, boolean compiler) {
        if (call(getCall, thread, attr, ATTR_BYTES) != 0) {
            return false;
        }
        if (compiler) {
            attr.set(ValueLayout.JAVA_INT, NICE, Math.max(COMPILER_NICE, attr.get(ValueLayout.JAVA_INT, NICE)));
        } else {
            attr.set(ValueLayout.JAVA_LONG, SLICE, SLICE_NANOS);
        }
        return call(setCall, thread, attr, 0) == 0;
    }

    private long call(long number, long thread, MemorySegment attr, long size) {
        try {
            return (long) syscall.invokeExact(number, thread, attr, size, 0L);
        } catch (Throwable e) {
            throw new IllegalStateException("syscall " + number, e);
        }
    }
}
