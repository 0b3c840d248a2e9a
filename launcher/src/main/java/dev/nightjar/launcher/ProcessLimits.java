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

    static final long LEAST_DESCRIPTORS = 1024;

    /** Matches the minimum heap size that the start script sets. */
    static final long LEAST_HEAP_BYTES = 128L << 20;

    private boolean told;

    /** Checks the limits; called once after startup. */
    static void look() {
        if (ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean system) {
            lookAt(system.getMaxFileDescriptorCount(), Runtime.getRuntime().maxMemory());
        }
    }

    static void lookAt(long descriptors, long heapBytes) {
        if (descriptors < LEAST_DESCRIPTORS) {
            LOG.atWarn()
                    .addKeyValue("limit", descriptors)
                    .addKeyValue("recommended-limit", LEAST_DESCRIPTORS)
                    .addKeyValue(
                            "hint", "each connection uses one; raise the limit with ulimit -n or systemd's LimitNOFILE")
                    .log("file descriptor limit is low");
        }
        if (heapBytes < LEAST_HEAP_BYTES) {
            LOG.atWarn()
                    .addKeyValue("heap-bytes", heapBytes)
                    .addKeyValue("recommended-heap-bytes", LEAST_HEAP_BYTES)
                    .addKeyValue("hint", "add memory to the machine or container, or raise -Xmx")
                    .log("maximum heap size is low");
        }
    }

    /** Checks the number of open file descriptors; called periodically. */
    void watch() {
        if (ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean system) {
            watch(system.getOpenFileDescriptorCount(), system.getMaxFileDescriptorCount());
        }
    }

    /** Warns each time the usage rises to 80% of the limit. */
    void watch(long used, long limit) {
        boolean many = used >= limit / 5 * 4;
        if (many && !told) {
            LOG.atWarn().addKeyValue("used", used).addKeyValue("limit", limit).log("80% of file descriptors are used");
        }
        told = many;
    }
}
