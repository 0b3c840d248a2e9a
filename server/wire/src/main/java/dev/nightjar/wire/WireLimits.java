/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import java.time.Duration;

/**
 * The configurable limits of a port.
 *
 * @param maxMessageBytes maximum size of a request message after decompression
 * @param maxHeaderListBytes maximum total size of the request headers
 * @param maxConcurrentStreams maximum number of concurrent calls per connection
 * @param keepaliveMinTime minimum interval between client pings
 * @param keepaliveInterval idle time after which the server sends a ping; zero disables pings
 * @param keepaliveTimeout how long the server waits for the acknowledgement of a ping
 * @param streamQueueBytes queued response bytes at which a call becomes unwritable
 */
public record WireLimits(
        int maxMessageBytes,
        int maxHeaderListBytes,
        long maxConcurrentStreams,
        Duration keepaliveMinTime,
        Duration keepaliveInterval,
        Duration keepaliveTimeout,
        int streamQueueBytes) {

    /**
     * Several times the size of the largest known tokens. Kept low because each connection can hold an incomplete
     * header list, which is copied repeatedly if it arrives in many fragments.
     */
    private static final int MAX_HEADER_LIST_BYTES = 64 * 1024;

    private static final int STREAM_QUEUE_BYTES = 1024 * 1024;

    /** Returns the defaults, which match etcd's where it has the same limit. */
    public static WireLimits defaults() {
        return new WireLimits(
                2 * 1024 * 1024,
                MAX_HEADER_LIST_BYTES,
                0xffff_ffffL,
                Duration.ofSeconds(5),
                Duration.ofHours(2),
                Duration.ofSeconds(20),
                STREAM_QUEUE_BYTES);
    }
}
