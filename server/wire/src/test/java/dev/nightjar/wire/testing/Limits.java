/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.testing;

import dev.nightjar.wire.WireLimits;
import java.time.Duration;
import java.util.function.Consumer;

/** Builds {@link WireLimits} that differ from the defaults. */
public final class Limits {

    private int maxMessageBytes = WireLimits.defaults().maxMessageBytes();
    private int maxHeaderListBytes = WireLimits.defaults().maxHeaderListBytes();
    private long maxConcurrentStreams = WireLimits.defaults().maxConcurrentStreams();
    private Duration keepaliveMinTime = WireLimits.defaults().keepaliveMinTime();
    private Duration keepaliveInterval = WireLimits.defaults().keepaliveInterval();
    private Duration keepaliveTimeout = WireLimits.defaults().keepaliveTimeout();
    private int streamQueueBytes = WireLimits.defaults().streamQueueBytes();

    private Limits() {}

    public static WireLimits with(Consumer<Limits> changes) {
        var limits = new Limits();
        changes.accept(limits);
        return new WireLimits(
                limits.maxMessageBytes,
                limits.maxHeaderListBytes,
                limits.maxConcurrentStreams,
                limits.keepaliveMinTime,
                limits.keepaliveInterval,
                limits.keepaliveTimeout,
                limits.streamQueueBytes);
    }

    public void maxMessageBytes(int value) {
        maxMessageBytes = value;
    }

    public void maxHeaderListBytes(int value) {
        maxHeaderListBytes = value;
    }

    public void maxConcurrentStreams(long value) {
        maxConcurrentStreams = value;
    }

    public void keepaliveMinTime(Duration value) {
        keepaliveMinTime = value;
    }

    public void keepalive(Duration interval, Duration timeout) {
        keepaliveInterval = interval;
        keepaliveTimeout = timeout;
    }

    public void streamQueueBytes(int value) {
        streamQueueBytes = value;
    }
}
