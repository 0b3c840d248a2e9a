/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import com.code_intelligence.jazzer.api.HookType;
import com.code_intelligence.jazzer.api.MethodHook;
import java.lang.invoke.MethodHandle;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Counts the direct memory that Netty allocates, which {@code ThreadMXBean} does not see. Jazzer inserts the calls.
 * With the unpooled allocator, every buffer is counted.
 */
public final class DirectMemoryHook {
    /** The classes whose calls are intercepted. */
    static final String CALLERS =
            "io.netty.buffer.UnpooledDirectByteBuf:io.netty.buffer.UnpooledUnsafeNoCleanerDirectByteBuf";

    private static final String NETTY = "io.netty.util.internal.PlatformDependent";
    private static final AtomicLong ALLOCATED = new AtomicLong();

    private DirectMemoryHook() {}

    static long allocatedBytes() {
        return ALLOCATED.get();
    }

    @MethodHook(type = HookType.BEFORE, targetClassName = NETTY, targetMethod = "allocateDirect")
    public static void allocate(MethodHandle method, Object receiver, Object[] arguments, int hookId) {
        ALLOCATED.addAndGet((Integer) arguments[0]);
    }

    @MethodHook(type = HookType.BEFORE, targetClassName = NETTY, targetMethod = "reallocateDirect")
    public static void reallocate(MethodHandle method, Object receiver, Object[] arguments, int hookId) {
        ALLOCATED.addAndGet((Integer) arguments[1]);
    }
}
