/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.memory;

import java.util.Locale;

/** What a {@link ResourcePool} limits. The JVM cannot exchange one kind for another. */
public enum Resource {
    HEAP(32),
    /** Network buffers, the state of the native TLS library, and the key index. */
    OFF_HEAP(32),
    /** Only connections take descriptors, so they need little headroom. */
    DESCRIPTORS(96);

    /** The limit is divided into this many units, of which each {@link Priority} leaves a few free. */
    final int units;

    Resource(int units) {
        this.units = units;
    }

    /** Returns the name in metrics and logs. */
    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
