/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.testing;

import dev.nightjar.wire.transport.PortConfig;
import dev.nightjar.wire.transport.PortConfig.Tuning;
import dev.nightjar.wire.transport.ResponseLimiter;
import java.time.Duration;

/** Creates {@link PortConfig.Tuning}s that differ from the defaults. */
public final class Tunings {
    private static final Tuning DEFAULTS = Tuning.defaults();

    private Tunings() {}

    public static Tuning handshakes(Duration timeout, int maxPending) {
        return new Tuning(timeout, maxPending, DEFAULTS.headerTimeout(), DEFAULTS.responses(), DEFAULTS.maxRstFrames());
    }

    public static Tuning headerTimeout(Duration timeout) {
        return with(timeout, DEFAULTS.responses(), DEFAULTS.maxRstFrames());
    }

    public static Tuning responses(ResponseLimiter.Limits limits) {
        return with(DEFAULTS.headerTimeout(), limits, DEFAULTS.maxRstFrames());
    }

    public static Tuning maxRstFrames(int frames) {
        return with(DEFAULTS.headerTimeout(), DEFAULTS.responses(), frames);
    }

    private static Tuning with(Duration headerTimeout, ResponseLimiter.Limits responses, int maxRstFrames) {
        return new Tuning(
                DEFAULTS.handshakeTimeout(), DEFAULTS.maxPendingHandshakes(), headerTimeout, responses, maxRstFrames);
    }
}
