/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import com.sun.management.UnixOperatingSystemMXBean;
import dev.nightjar.config.ResourceBudget;
import java.lang.management.ManagementFactory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Warns about file descriptor and memory limits that are too low. Not thread-safe; confined to the main thread. */
final class ProcessLimits {
    private static final Logger LOG = LoggerFactory.getLogger(ProcessLimits.class);

    static final long MIN_DESCRIPTORS = 1024;

    /** The heap of an idle server. */
    private static final long BASE_HEAP_BYTES = 12 << 20;

    /**
     * How often a request is on a leader's heap under load: queued, in the log, sent to each follower and in the
     * history.
     */
    private static final int REQUEST_COPIES = 24;

    /** The memory of the JVM itself, with its smallest compiler configuration. */
    private static final long MIN_JVM_BYTES = 60 << 20;

    private boolean warned;

    /** Checks the limits; called once after startup. */
    static void checkLimits(long maxRequestBytes) {
        if (ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean system) {
            checkDescriptorLimit(system.getMaxFileDescriptorCount());
            checkMemory(system.getTotalMemorySize(), ResourceBudget.maxHeapBytes(), maxRequestBytes);
        }
    }

    static void checkDescriptorLimit(long descriptors) {
        if (descriptors < MIN_DESCRIPTORS) {
            LOG.atWarn()
                    .addKeyValue("limit", descriptors)
                    .addKeyValue("recommended-limit", MIN_DESCRIPTORS)
                    .addKeyValue(
                            "hint",
                            "each connection uses a file descriptor; raise the limit with ulimit -n or systemd's LimitNOFILE")
                    .log("file descriptor limit is low");
        }
    }

    /** @param memoryBytes the memory of the machine, or the limit of the container */
    static void checkMemory(long memoryBytes, long heapBytes, long maxRequestBytes) {
        long recommendedHeapBytes = BASE_HEAP_BYTES + REQUEST_COPIES * maxRequestBytes;
        if (heapBytes < recommendedHeapBytes) {
            LOG.atWarn()
                    .addKeyValue("heap-bytes", heapBytes)
                    .addKeyValue("recommended-heap-bytes", recommendedHeapBytes)
                    .addKeyValue("hint", "raise the memory limit or -Xmx, or lower --max-request-bytes")
                    .log("maximum heap size is too low for requests of the maximum size");
        }
        if (heapBytes + MIN_JVM_BYTES > memoryBytes) {
            LOG.atWarn()
                    .addKeyValue("heap-bytes", heapBytes)
                    .addKeyValue("memory-limit-bytes", memoryBytes)
                    .addKeyValue("hint", "the kernel may kill the process; lower or remove -Xmx")
                    .log("maximum heap size is too large for the memory limit");
        }
    }

    /** Checks the number of open file descriptors; called periodically. */
    void checkDescriptorUsage() {
        if (ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean system) {
            checkDescriptorUsage(system.getOpenFileDescriptorCount(), system.getMaxFileDescriptorCount());
        }
    }

    /** Warns each time the usage rises to 80% of the limit. */
    void checkDescriptorUsage(long used, long limit) {
        boolean high = used >= limit / 5 * 4;
        if (high && !warned) {
            LOG.atWarn().addKeyValue("used", used).addKeyValue("limit", limit).log("80% of file descriptors are used");
        }
        warned = high;
    }
}
