/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import com.sun.management.UnixOperatingSystemMXBean;
import java.lang.management.ManagementFactory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Warns about low file descriptor and heap limits. Not thread-safe; confined to the main thread. */
final class ProcessLimits {
    private static final Logger LOG = LoggerFactory.getLogger(ProcessLimits.class);

    static final long MIN_DESCRIPTORS = 1024;

    /** Matches the minimum heap size that the start script sets. */
    static final long MIN_HEAP_BYTES = 128L << 20;

    private boolean warned;

    /** Checks the limits; called once after startup. */
    static void checkLimits() {
        if (ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean system) {
            checkLimits(system.getMaxFileDescriptorCount(), Runtime.getRuntime().maxMemory());
        }
    }

    static void checkLimits(long descriptors, long heapBytes) {
        if (descriptors < MIN_DESCRIPTORS) {
            LOG.atWarn()
                    .addKeyValue("limit", descriptors)
                    .addKeyValue("recommended-limit", MIN_DESCRIPTORS)
                    .addKeyValue(
                            "hint", "each connection uses one; raise the limit with ulimit -n or systemd's LimitNOFILE")
                    .log("file descriptor limit is low");
        }
        if (heapBytes < MIN_HEAP_BYTES) {
            LOG.atWarn()
                    .addKeyValue("heap-bytes", heapBytes)
                    .addKeyValue("recommended-heap-bytes", MIN_HEAP_BYTES)
                    .addKeyValue("hint", "add memory to the machine or container, or raise -Xmx")
                    .log("maximum heap size is low");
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
