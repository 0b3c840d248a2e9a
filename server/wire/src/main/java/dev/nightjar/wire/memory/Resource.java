/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.memory;

import java.util.Locale;

/** What a {@link ResourcePool} limits. The JVM cannot exchange one kind for another. */
public enum Resource {
    HEAP(32, Long.MAX_VALUE),
    /** Network buffers, the state of the native TLS library, and the key index. */
    OFF_HEAP(32, Long.MAX_VALUE),
    /** Only connections take descriptors, so they need little headroom. */
    DESCRIPTORS(96, 64);

    private final int units;
    private final long maxUnit;

    Resource(int units, long maxUnit) {
        this.units = units;
        this.maxUnit = maxUnit;
    }

    /** Returns the size of the units into which a limit is divided. Each {@link Priority} leaves a few free. */
    long unit(long limit) {
        return Math.clamp(limit / units, 1, maxUnit);
    }

    /** Returns the name in metrics and logs. */
    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
