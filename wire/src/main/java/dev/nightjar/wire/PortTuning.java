/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import java.time.Duration;

/**
 * Guards that no flag sets; a test may lower them to reach them.
 *
 * @param newcomers how long a client may take to show what it speaks, and how many may do so at a time
 * @param headerTimeout how long a client may take for the rest of HTTP/2's preface, for an HTTP/1.1 request, and
 *     between two of them
 * @param answers how much memory answers may take
 * @param rstFrames resets that a client may send within {@link #RST_WINDOW_SECONDS}
 */
public record PortTuning(
        PendingHandshakes.Limits newcomers, Duration headerTimeout, AnswerLimits answers, int rstFrames) {

    /** Window of the reset guard. */
    static final int RST_WINDOW_SECONDS = 30;

    /** Slow enough for any honest client, and as long as etcd waits for a header. */
    private static final Duration HEADER_TIMEOUT = Duration.ofMinutes(5);

    /** Clients that cancel many short watches send many resets; a flood sends thousands a second. */
    private static final int RST_FRAMES = 50_000;

    public static PortTuning defaults() {
        return new PortTuning(PendingHandshakes.Limits.defaults(), HEADER_TIMEOUT, AnswerLimits.defaults(), RST_FRAMES);
    }
}
