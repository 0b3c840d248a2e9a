/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import com.sun.management.UnixOperatingSystemMXBean;
import java.lang.management.ManagementFactory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Warns when the system gives the process less than a server needs. Used by the main thread. */
final class ProcessLimits {
    private static final Logger LOG = LoggerFactory.getLogger(ProcessLimits.class);

    /** Each client takes one, and the server itself some. */
    static final long LEAST_DESCRIPTORS = 1024;

    /** The start script asks for as much. */
    static final long LEAST_HEAP_BYTES = 128L << 20;

    private boolean told;

    /** Looks at the limits once, after the start. */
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
                            "hint",
                            "each client takes one; raise it with ulimit -n, or LimitNOFILE in a unit of systemd")
                    .log("the limit of file descriptors is low");
        }
        if (heapBytes < LEAST_HEAP_BYTES) {
            LOG.atWarn()
                    .addKeyValue("heap-bytes", heapBytes)
                    .addKeyValue("recommended-heap-bytes", LEAST_HEAP_BYTES)
                    .addKeyValue("hint", "give the machine or the container more memory, or Java more of it by -Xmx")
                    .log("there is little memory");
        }
    }

    /** Looks how many file descriptors are open; to be called again and again. */
    void watch() {
        if (ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean system) {
            watch(system.getOpenFileDescriptorCount(), system.getMaxFileDescriptorCount());
        }
    }

    /** Warns once when four fifths are reached, and again only if it was better in between. */
    void watch(long used, long limit) {
        boolean many = used >= limit / 5 * 4;
        if (many && !told) {
            LOG.atWarn().addKeyValue("used", used).addKeyValue("limit", limit).log("80% of file descriptors are used");
        }
        told = many;
    }
}
