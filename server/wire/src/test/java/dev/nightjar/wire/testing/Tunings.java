/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.testing;

import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.transport.PortConfig;
import dev.nightjar.wire.transport.PortConfig.Tuning;
import java.time.Duration;

/** Creates {@link PortConfig.Tuning}s that differ from the defaults. */
public final class Tunings {
    public static final Tuning DEFAULTS = Tuning.of(Long.MAX_VALUE);

    private Tunings() {}

    public static Tuning handshakeTimeout(Duration timeout) {
        return new Tuning(timeout, DEFAULTS.headerTimeout(), DEFAULTS.maxLargeResponseBytes(), DEFAULTS.maxRstFrames());
    }

    public static Tuning headerTimeout(Duration timeout) {
        return new Tuning(
                DEFAULTS.handshakeTimeout(), timeout, DEFAULTS.maxLargeResponseBytes(), DEFAULTS.maxRstFrames());
    }

    public static Tuning maxLargeResponseBytes(long bytes) {
        return new Tuning(DEFAULTS.handshakeTimeout(), DEFAULTS.headerTimeout(), bytes, DEFAULTS.maxRstFrames());
    }

    public static Tuning maxRstFrames(int frames) {
        return new Tuning(
                DEFAULTS.handshakeTimeout(), DEFAULTS.headerTimeout(), DEFAULTS.maxLargeResponseBytes(), frames);
    }

    /** Returns a pool that limits only the number of connections. */
    public static ResourcePool descriptors(int limit) {
        ResourcePool pool = ResourcePool.unlimited();
        pool.setLimit(Resource.DESCRIPTORS, limit);
        return pool;
    }
}
